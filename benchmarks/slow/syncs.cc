// slow-syncs MICROSECONDS|/FILE PROGRAM ARGUMENT...
//
// A file gives the microseconds for each sync anew, so that a program can start on a fast disk.
// Runs the program as a child, and delays each of its fsync and fdatasync calls. It uses seccomp's
// notifications, because a Go program ignores LD_PRELOAD, and ptrace would also stop the program at every
// signal.
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <thread>

namespace {

// The number of threads that delay syncs. Further syncs wait for a free thread.
constexpr int kSyncsAtOnce = 4;

// The exit status if the kernel or a container does not allow the filter.
constexpr int kUnsupported = 77;

[[noreturn]] void Fail(const char* what, int status = 1) {
  std::perror(what);
  std::_Exit(status);
}

// The filter also holds for children. This process itself never syncs.
int ListenForSyncs() {
  sock_filter code[] = {
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fsync, 2, 0),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fdatasync, 1, 0),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
  };
  const sock_fprog filter = {std::size(code), code};
  if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) Fail("slow-syncs: prctl");
  // Without the second flag, a signal would start the delay again.
  const long listener =
      syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER,
              SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV, &filter);
  if (listener < 0) Fail("slow-syncs: seccomp with notifications, which needs Linux 5.19", kUnsupported);
  return static_cast<int>(listener);
}

std::chrono::microseconds DelayOf(const char* argument) {
  long delay = std::strtol(argument, nullptr, 10);
  if (argument[0] == '/') std::ifstream(argument) >> delay;
  return std::chrono::microseconds(delay);
}

[[noreturn]] void DelaySyncs(int listener, const char* delay) {
  for (;;) {
    seccomp_notif call{};
    if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call) != 0) {
      if (errno == EINTR || errno == ENOENT) continue;
      Fail("slow-syncs: receiving a call");
    }
    std::this_thread::sleep_for(DelayOf(delay));
    seccomp_notif_resp answer{};
    answer.id = call.id;
    answer.flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE;
    ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &answer);  // It fails only if the caller has ended.
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 3) {
    std::fputs("usage: slow-syncs MICROSECONDS|/FILE PROGRAM ARGUMENT...\n", stderr);
    return 2;
  }
  const int listener = ListenForSyncs();
  const pid_t child = fork();
  if (child < 0) Fail("slow-syncs: fork");
  if (child == 0) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    execvp(argv[2], argv + 2);
    Fail(argv[2]);
  }
  for (int i = 0; i < kSyncsAtOnce; ++i) std::thread(DelaySyncs, listener, argv[1]).detach();
  int status = 0;
  if (waitpid(child, &status, 0) != child) Fail("slow-syncs: waitpid");
  std::_Exit(WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
}
