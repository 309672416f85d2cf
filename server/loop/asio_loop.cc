#include "server/loop/asio_loop.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <chrono>
#include <utility>

namespace cairn::server {
namespace {

class LoopTimer final : public Timer, public TimerEntry {
 public:
  explicit LoopTimer(absl::AnyInvocable<void()> fn) : fn_(std::move(fn)) {}
  // The callback may destroy this timer.
  void OnTimer() override { std::exchange(fn_, nullptr)(); }

 private:
  absl::AnyInvocable<void()> fn_;
};

}  // namespace

AsioLoop::AsioLoop(int offload_threads)
    : keep_running_(boost::asio::make_work_guard(io_)), workers_(offload_threads) {}

AsioLoop::~AsioLoop() { Quiesce(); }

absl::Duration AsioLoop::Now() const {
  return absl::FromChrono(std::chrono::steady_clock::now().time_since_epoch());
}

std::unique_ptr<Timer> AsioLoop::After(absl::Duration delay, absl::AnyInvocable<void()> fn) {
  auto timer = std::make_unique<LoopTimer>(std::move(fn));
  // The conversion saturates, so a timer with an infinite delay never fires.
  const absl::Duration when = Now() + std::max(delay, absl::ZeroDuration());
  timers_->Set(*timer, TimerQueue::Time(absl::ToChronoNanoseconds(when)));
  return timer;
}

void AsioLoop::Post(absl::AnyInvocable<void()> fn) {
  bool first;
  {
    std::lock_guard lock(mutex_);
    if (quiet_) return;
    first = posted_.empty();
    posted_.push_back(std::move(fn));
  }
  if (first) boost::asio::post(io_, [this] { RunPosted(); });
}

void AsioLoop::Offload(absl::AnyInvocable<void()> work, absl::AnyInvocable<void()> done) {
  workers_.Post([this, work = std::move(work), done = std::move(done)]() mutable {
    work();
    Post(std::move(done));
  });
}

void AsioLoop::Run() { io_.run(); }

void AsioLoop::Stop() { io_.stop(); }

void AsioLoop::Quiesce() {
  workers_.Stop();
  std::vector<absl::AnyInvocable<void()>> dropped;
  {
    std::lock_guard lock(mutex_);
    quiet_ = true;
    dropped.swap(posted_);
  }
  // Destroyed here, outside the lock: what they hold may post once more.
}

void AsioLoop::RunPosted() {
  {
    std::lock_guard lock(mutex_);
    running_.swap(posted_);
  }
  for (absl::AnyInvocable<void()>& fn : running_) {
    fn();
    fn = nullptr;  // what it holds is released in its own turn, not after the whole batch
  }
  running_.clear();
}

}  // namespace cairn::server
