// The core loop of one life of a simulated member. After Kill() nothing of it runs any more; while the
// process is paused (SIGSTOP), what falls due waits and then runs in order. Work takes time: now and then the
// clock moves on between two looks at it, so that slices end, and what falls due meanwhile waits as well.
#ifndef CAIRN_TESTS_SIMULATION_SIM_LOOP_H_
#define CAIRN_TESTS_SIMULATION_SIM_LOOP_H_

#include <algorithm>
#include <deque>
#include <memory>
#include <utility>

#include "server/loop/ports.h"
#include "tests/simulation/scheduler.h"

namespace cairn::sim {

class SimLoop final : public server::Loop {
 public:
  // Work that may block takes between these.
  static constexpr absl::Duration kMinOffload = absl::Microseconds(20);
  static constexpr absl::Duration kMaxOffload = absl::Milliseconds(5);

  // `rate`: how fast this member's clock runs; 1 is right.
  // Otherwise each reading of the clock draws a number, so one more reading changes the whole run.
  static inline bool is_never_busy = false;

  SimLoop(Scheduler& scheduler, Dice& dice, double rate = 1)
      : scheduler_(scheduler), dice_(dice), rate_(rate), life_(std::make_shared<Life>(scheduler)) {}
  ~SimLoop() override { Kill(); }

  absl::Duration Now() const override;
  std::unique_ptr<server::Timer> After(absl::Duration delay, absl::AnyInvocable<void()> fn) override;
  void Post(absl::AnyInvocable<void()> fn) override { Schedule(absl::ZeroDuration(), std::move(fn)); }
  void Offload(absl::AnyInvocable<void()> work, absl::AnyInvocable<void()> done) override;

  // When, in true time, what runs now is done.
  absl::Duration BusyUntil() const { return std::max(scheduler_.now(), life_->busy_until); }

  // Runs `fn` after `delay` of true time if this life still lasts then.
  void Schedule(absl::Duration delay, absl::AnyInvocable<void()> fn) {
    scheduler_.After(delay, life_, std::move(fn));
  }
  // Runs `fn` now, or when this life has time for it. Not from within this loop.
  void Run(absl::AnyInvocable<void()> fn) { life_->Run(std::move(fn)); }
  // Whether anything has run since this was last asked.
  bool TakeRan() { return std::exchange(life_->ran, false); }

  void Kill() { life_->dead = true; }
  void Pause() { life_->paused = true; }
  void Resume();
  bool paused() const { return life_->paused; }

 private:
  // One look at the clock in so many finds that work took up to so long; more of them after the start, when
  // nothing is in the caches.
  static constexpr double kBusy = 0.002;
  static constexpr double kBusyAtFirst = 0.04;
  static constexpr absl::Duration kFirst = absl::Milliseconds(100);
  static constexpr absl::Duration kMaxBusy = absl::Milliseconds(6);

  struct Life final : EventRunner, std::enable_shared_from_this<Life> {
    explicit Life(Scheduler& scheduler) : scheduler(scheduler), began(scheduler.now()) {}
    void Run(absl::AnyInvocable<void()> fn) override;
    void RunWaiting();
    void WakeWhenFree();

    Scheduler& scheduler;
    const absl::Duration began;
    bool dead = false;
    bool paused = false;
    bool ran = true;  // its start counts
    absl::Duration busy_until;
    bool wake_scheduled = false;  // at the end of the busy time
    std::deque<absl::AnyInvocable<void()>> waiting;
  };

  Scheduler& scheduler_;
  Dice& dice_;
  const double rate_;
  std::shared_ptr<Life> life_;  // shared with the events that are scheduled
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_SIM_LOOP_H_
