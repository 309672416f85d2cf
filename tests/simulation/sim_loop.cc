#include "tests/simulation/sim_loop.h"

#include <algorithm>
#include <utility>

namespace cairn::sim {
namespace {

struct Waiting {
  absl::AnyInvocable<void()> fn;
  bool cancelled = false;
};

class SimTimer final : public server::Timer {
 public:
  explicit SimTimer(std::shared_ptr<Waiting> waiting) : waiting_(std::move(waiting)) {}
  ~SimTimer() override { waiting_->cancelled = true; }

 private:
  std::shared_ptr<Waiting> waiting_;
};

}  // namespace

std::unique_ptr<server::Timer> SimLoop::After(absl::Duration delay, absl::AnyInvocable<void()> fn) {
  auto waiting = std::make_shared<Waiting>(Waiting{std::move(fn)});
  Schedule(rate_ == 1 ? delay : delay / rate_, [waiting] {
    if (!waiting->cancelled) waiting->fn();
  });
  return std::make_unique<SimTimer>(std::move(waiting));
}

void SimLoop::Offload(absl::AnyInvocable<void()> work, absl::AnyInvocable<void()> done) {
  Schedule(dice_.Between(kMinOffload, kMaxOffload),
           [work = std::move(work), done = std::move(done)]() mutable {
             work();
             done();
           });
}

absl::Duration SimLoop::Now() const {
  absl::Duration now = std::max(scheduler_.now(), life_->busy_until);
  if (!is_never_busy && dice_.Chance(scheduler_.now() < life_->began + kFirst ? kBusyAtFirst : kBusy)) {
    now += dice_.Between(absl::ZeroDuration(), kMaxBusy);
    life_->busy_until = now;
  }
  return rate_ == 1 ? now : now * rate_;
}

void SimLoop::Life::Run(absl::AnyInvocable<void()> fn) {
  if (dead) return;
  if (!paused && waiting.empty() && busy_until <= scheduler.now()) {
    ran = true;
    return fn();
  }
  waiting.push_back(std::move(fn));
  WakeWhenFree();
}

void SimLoop::Life::WakeWhenFree() {
  if (paused || wake_scheduled) return;
  wake_scheduled = true;
  scheduler.After(busy_until - scheduler.now(), [life = shared_from_this()] {
    life->wake_scheduled = false;
    life->RunWaiting();
  });
}

void SimLoop::Life::RunWaiting() {
  while (!dead && !paused && !waiting.empty() && busy_until <= scheduler.now()) {
    ran = true;
    absl::AnyInvocable<void()> fn = std::move(waiting.front());
    waiting.pop_front();
    fn();
  }
  if (!dead && !waiting.empty()) WakeWhenFree();
}

void SimLoop::Resume() {
  life_->paused = false;
  life_->WakeWhenFree();
}

}  // namespace cairn::sim
