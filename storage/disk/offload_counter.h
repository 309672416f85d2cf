// Counts what was given to another thread and has not come back, so that what it uses is not closed before.
//
// Thread safety: the core loop's; the work itself runs where OffloadFn runs it.
#ifndef CAIRN_STORAGE_DISK_OFFLOAD_COUNTER_H_
#define CAIRN_STORAGE_DISK_OFFLOAD_COUNTER_H_

#include <cstdint>
#include <memory>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "storage/mvcc/store.h"

namespace cairn::storage {

class OffloadCounter {
 public:
  // Offloads as `offload` does, and counts.
  OffloadFn Counting(OffloadFn offload) const {
    return [state = state_, offload = std::move(offload)](absl::AnyInvocable<void()> work,
                                                          absl::AnyInvocable<void()> done) {
      ++state->under_way;
      offload(std::move(work), [state, done = std::move(done)]() mutable {
        done();
        done = nullptr;
        if (--state->under_way == 0 && state->when_idle) std::exchange(state->when_idle, nullptr)();
      });
    };
  }

  // Calls `then` as soon as nothing is under way, at once if nothing is. At most one waits.
  void WhenIdle(absl::AnyInvocable<void()> then) const {
    if (state_->under_way == 0) {
      then();
    } else {
      state_->when_idle = std::move(then);
    }
  }

 private:
  struct State {
    uint64_t under_way = 0;
    absl::AnyInvocable<void()> when_idle;
  };
  const std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_DISK_OFFLOAD_COUNTER_H_
