// A preloaded library that imitates a fault of gRPC 1.51 on a busy machine.
//
// The pending connect() with the number MISREAD_CONNECT reports ENOENT, as if another call had overwritten
// errno. Its thread then stalls after each of its next readings of the time of day.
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

constexpr int kStalls = 20;
constexpr int kStallMs = 300;  // gRPC tries to connect again after about 100 ms.

std::atomic<int> pending_connects = 0;
std::atomic<int> stalls_left = 0;

}  // namespace

extern "C" int connect(int fd, const sockaddr* addr, socklen_t len) {
  const int result = std::bit_cast<decltype(&connect)>(dlsym(RTLD_NEXT, "connect"))(fd, addr, len);
  if (result == 0 || errno != EINPROGRESS) return result;
  const char* chosen = std::getenv("MISREAD_CONNECT");
  if (chosen == nullptr || std::to_string(++pending_connects) != chosen) return result;
  (void)std::fputs("connect() is misread\n", stderr);
  stalls_left = kStalls;
  errno = ENOENT;
  return result;
}

std::chrono::system_clock::time_point std::chrono::system_clock::now() noexcept {
  timespec read{};
  clock_gettime(CLOCK_REALTIME, &read);
  if (stalls_left-- > 0) poll(nullptr, 0, kStallMs);
  return time_point(seconds(read.tv_sec) + nanoseconds(read.tv_nsec));
}
