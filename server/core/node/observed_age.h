// How old an observer's data may be. A confirmed ReadIndex round names all that was committed before the
// round began. Once the observer has applied that much, its data is no older than the round.
//
// Thread safety: none; belongs to the core loop.
#ifndef CAIRN_SERVER_CORE_NODE_OBSERVED_AGE_H_
#define CAIRN_SERVER_CORE_NODE_OBSERVED_AGE_H_

#include <algorithm>
#include <cstddef>
#include <deque>
#include <optional>

#include "absl/time/time.h"
#include "raft/types.h"

namespace cairn::server {

class ObservedAge {
 public:
  static constexpr absl::Duration kRoundInterval = absl::Seconds(1);

  // `age` is that of the stored state, if it is known.
  ObservedAge(absl::Duration now, std::optional<absl::Duration> age)
      : started_at_(now), was_complete_(age.has_value()), fresh_at_(now - age.value_or(kUnknownAge)) {}

  // True if readers are to wait until the observer has caught up. After a restart, that may take long on a
  // slow link, and old data is then better than none.
  bool HoldsReadersBack(absl::Duration now) const {
    return !is_confirmed_ && (!was_complete_ || now - started_at_ < kLongestHold);
  }

  // True if no round has been confirmed lately.
  bool WantsRound(absl::Duration now) const { return now - last_round_ >= kRoundInterval; }

  void Confirmed(absl::Duration began, raft::LogIndex index) {
    if (!WantsRound(began)) return;
    last_round_ = began;
    // Without the newest round, the age is too high and never too low.
    if (unapplied_.size() == kMaxRounds) unapplied_.pop_back();
    unapplied_.push_back({began, index});
  }

  void Applied(raft::LogIndex index) {
    for (; !unapplied_.empty() && unapplied_.front().index <= index; unapplied_.pop_front()) {
      fresh_at_ = unapplied_.front().began;
      is_confirmed_ = true;
    }
  }

  // Returns 0 while the observer keeps up, which means an age below `tolerance`.
  absl::Duration Age(absl::Duration now, absl::Duration tolerance) const {
    const absl::Duration age = now - fresh_at_;
    return is_confirmed_ && age < tolerance ? absl::ZeroDuration() : std::max(age, absl::Nanoseconds(1));
  }
  // Nothing until a round of this process has been applied.
  std::optional<absl::Duration> fresh_at() const {
    return is_confirmed_ ? std::optional(fresh_at_) : std::nullopt;
  }

 private:
  static constexpr size_t kMaxRounds = 3600;
  static constexpr absl::Duration kLongestHold = absl::Seconds(10);
  static constexpr absl::Duration kUnknownAge = absl::Hours(365 * 24);

  struct Round {
    absl::Duration began;
    raft::LogIndex index;
  };

  const absl::Duration started_at_;
  const bool was_complete_;
  absl::Duration fresh_at_;
  bool is_confirmed_ = false;
  absl::Duration last_round_ = -absl::InfiniteDuration();
  std::deque<Round> unapplied_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_OBSERVED_AGE_H_
