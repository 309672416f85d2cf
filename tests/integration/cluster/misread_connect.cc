// A preloaded library that imitates a fault of gRPC 1.51 on a busy machine.
//
// The pending connect() with the number MISREAD_CONNECT reports MISREAD_ERRNO, as if another call had
// overwritten errno. The next MISREAD_STALLS readings of the time of day then stall their threads.
#include <dlfcn.h>
#include <poll.h>
#include <sys/socket.h>

#include <atomic>
#include <bit>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <string>

namespace {

constexpr int kStallMs = 300;  // gRPC tries to connect again after about 100 ms.

std::atomic<int> pending_connects = 0;
std::atomic<int> stalls_left = 0;

int NumberInVariable(const char* name) {
  const char* text = std::getenv(name);
  return text == nullptr ? 0 : std::stoi(text);
}

}  // namespace

extern "C" int connect(int fd, const sockaddr* addr, socklen_t len) {
  const int result = std::bit_cast<decltype(&connect)>(dlsym(RTLD_NEXT, "connect"))(fd, addr, len);
  if (result == 0 || errno != EINPROGRESS) return result;
  if (++pending_connects != NumberInVariable("MISREAD_CONNECT")) return result;
  (void)std::fputs("connect() is misread\n", stderr);
  stalls_left = NumberInVariable("MISREAD_STALLS");
  errno = NumberInVariable("MISREAD_ERRNO");
  return result;
}

std::chrono::system_clock::time_point std::chrono::system_clock::now() noexcept {
  timespec read{};
  clock_gettime(CLOCK_REALTIME, &read);
  if (stalls_left-- > 0) poll(nullptr, 0, kStallMs);
  return time_point(seconds(read.tv_sec) + nanoseconds(read.tv_nsec));
}
