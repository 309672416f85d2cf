#include "server/loop/pause_watch.h"

#include <sys/timerfd.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <ctime>
#include <fstream>
#include <string>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"

namespace cairn::server {
namespace {

constexpr absl::Duration kBetweenBusyLooks = absl::Milliseconds(20);
constexpr absl::Duration kBetweenIdleLooks = absl::Milliseconds(100);
constexpr absl::Duration kReportedDelay = absl::Milliseconds(80);
constexpr int kBusyShare = 50;  // A loop is idle if it uses less than one part in so many of its time.

absl::Duration TimeOfClock(clockid_t clock) {
  timespec time = {};
  clock_gettime(clock, &time);
  return absl::DurationFromTimespec(time);
}

}  // namespace

// It uses no processor time while the loop is punctual, because each look moves its alarm.
class PauseWatch::Witness {
 public:
  Witness() : thread_([this] { Run(); }) {}
  ~Witness() {
    ends_ = true;
    WakeAfter(absl::Microseconds(100));
    thread_.join();
    close(alarm_);
  }

  void WakeAfter(absl::Duration delay) const {
    const itimerspec when = {.it_interval = {}, .it_value = absl::ToTimespec(delay)};
    timerfd_settime(alarm_, 0, &when, nullptr);
  }

  // For a pause in which the loop has used little processor time.
  PauseCause CauseOf(absl::Duration due, absl::Duration now) const {
    const absl::Duration woke_at = absl::Nanoseconds(woke_at_ns_.load());
    if (woke_at < due || woke_at > now - (now - due) / 4) return PauseCause::kStoppedProcess;
    return loop_was_ready_ ? PauseCause::kNoProcessor : PauseCause::kBlockedLoop;
  }

 private:
  void Run() {
    uint64_t expirations = 0;
    while ((read(alarm_, &expirations, sizeof expirations) > 0 || errno == EINTR) && !ends_) {
      std::string line;
      std::getline(std::ifstream(status_file_), line);
      // The state follows the thread's name, which is in parentheses.
      loop_was_ready_ = line.find(") R ") != std::string::npos;
      woke_at_ns_ = absl::ToInt64Nanoseconds(TimeOfClock(CLOCK_MONOTONIC));
    }
  }

  const std::string status_file_ = absl::StrCat("/proc/self/task/", gettid(), "/stat");
  const int alarm_ = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
  std::atomic<bool> ends_ = false;
  std::atomic<bool> loop_was_ready_ = false;
  std::atomic<int64_t> woke_at_ns_ = 0;
  std::thread thread_;
};

PauseWatch::PauseWatch(Loop& loop, OnPause on_pause)
    : loop_(loop), on_pause_(std::move(on_pause)), witness_(std::make_unique<Witness>()) {
  // The rest of the member's start is no pause.
  timer_ = loop_.After(kBetweenIdleLooks, [this] { Look(); });
}

PauseWatch::~PauseWatch() = default;

void PauseWatch::Look() {
  const absl::Duration now = loop_.Now();
  const absl::Duration before = std::exchange(processor_time_, TimeOfClock(CLOCK_THREAD_CPUTIME_ID));
  const absl::Duration used = processor_time_ - before;
  if (const absl::Duration delay = now - due_; delay >= kReportedDelay)
    on_pause_(used >= delay / 2 ? PauseCause::kBusyLoop : witness_->CauseOf(due_, now), delay);
  const bool is_busy = used * kBusyShare >= now - std::exchange(looked_at_, now);
  due_ = now + (is_busy ? kBetweenBusyLooks : kBetweenIdleLooks);
  witness_->WakeAfter(due_ - now + kReportedDelay / 2);
  timer_ = loop_.After(due_ - now, [this] { Look(); });
}

}  // namespace cairn::server
