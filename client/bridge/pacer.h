// Spaces requests once a server has refused one for its rate. The server's other clients share that limit, so
// the pace doubles only after a long time without a refusal.
//
// Thread safety: safe.
#ifndef CAIRN_CLIENT_BRIDGE_PACER_H_
#define CAIRN_CLIENT_BRIDGE_PACER_H_

#include <algorithm>
#include <chrono>
#include <mutex>

#include "absl/base/thread_annotations.h"

namespace cairn::client::bridge {

class Pacer {
 public:
  using Clock = std::chrono::steady_clock;

  // Returns the time at which the caller may send its request.
  Clock::time_point Reserve(Clock::time_point now) {
    const std::lock_guard lock(mutex_);
    for (; gap_ > Clock::duration() && now - changed_at_ >= kCalmTime; changed_at_ += kCalmTime)
      gap_ = gap_ > kShortestGap ? gap_ / 2 : Clock::duration();
    const Clock::time_point slot = std::max(now, next_);
    next_ = slot + gap_;
    return slot;
  }

  // Requests that were under way together slow the pace only once.
  void SlowDown(Clock::time_point reserved_at, Clock::time_point now) {
    const std::lock_guard lock(mutex_);
    if (reserved_at < changed_at_) return;
    gap_ = std::clamp(2 * gap_, kShortestGap, kLongestGap);
    changed_at_ = now;
    next_ = std::max(next_, now + gap_);
  }

  bool has_met_limit() const {
    const std::lock_guard lock(mutex_);
    return changed_at_ != Clock::time_point::min();
  }

 private:
  static constexpr Clock::duration kShortestGap = std::chrono::milliseconds(10);
  static constexpr Clock::duration kLongestGap = std::chrono::seconds(1),
                                   kCalmTime = std::chrono::seconds(15);

  mutable std::mutex mutex_;
  Clock::duration gap_ ABSL_GUARDED_BY(mutex_) = {};
  Clock::time_point changed_at_ ABSL_GUARDED_BY(mutex_) = Clock::time_point::min();
  Clock::time_point next_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace cairn::client::bridge

#endif  // CAIRN_CLIENT_BRIDGE_PACER_H_
