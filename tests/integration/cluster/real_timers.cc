// Preloaded before libfaketime: timers are the kernel's own. libfaketime 0.9.10 takes every absolute time of
// a timerfd for the time of day, also where the timer runs on the monotonic clock. Asio sets "1 ns after
// boot" for a timer that is due at once, and with a clock put back by a year that becomes next year.
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <unistd.h>

extern "C" int timerfd_settime(int timer, int flags, const itimerspec* wanted, itimerspec* before) noexcept {
  return static_cast<int>(syscall(SYS_timerfd_settime, timer, flags, wanted, before));
}
