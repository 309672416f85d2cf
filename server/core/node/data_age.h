// How old a member's data may be. A confirmed ReadIndex round names all that was committed before the round
// began. Once the member has applied that much, its data is no older than the round.
//
// Thread safety: none; belongs to the core loop.
#ifndef CAIRN_SERVER_CORE_NODE_DATA_AGE_H_
#define CAIRN_SERVER_CORE_NODE_DATA_AGE_H_

#include <algorithm>
#include <cstddef>
#include <deque>
#include <optional>

#include "absl/time/time.h"
#include "raft/types.h"

namespace cairn::server {

class DataAge {
 public:
  static constexpr absl::Duration kRoundInterval = absl::Seconds(1);

  // `age` is that of the stored state, if it is known.
  DataAge(absl::Duration now, std::optional<absl::Duration> age)
      : started_at_(now), was_complete_(age.has_value()), fresh_at_(now - age.value_or(kUnknownAge)) {}

  // True if an observer's readers are to wait until it has caught up. After a restart, that may take long on
  // a slow link, and old data is then better than none.
  bool HoldsReadersBack(absl::Duration now) const {
    return !is_confirmed_ && (!was_complete_ || now - started_at_ < kLongestHold);
  }

  // True if no round has been confirmed lately.
  bool WantsRound(absl::Duration now) const { return now - last_round_ >= kRoundInterval; }

  void Confirmed(absl::Duration began, raft::LogIndex index) {
    if (!unapplied_.empty() && !WantsRound(began)) return;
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

  // The data has every write that was committed longer ago than this. Never 0.
  absl::Duration Bound(absl::Duration now) const { return std::max(now - fresh_at_, absl::Nanoseconds(1)); }
  // Returns 0 while the member keeps up, which means a bound below `tolerance`.
  absl::Duration Age(absl::Duration now, absl::Duration tolerance) const {
    return is_confirmed_ && Bound(now) < tolerance ? absl::ZeroDuration() : Bound(now);
  }
  // True once a round of this process has been applied.
  bool is_confirmed() const { return is_confirmed_; }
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

#endif  // CAIRN_SERVER_CORE_NODE_DATA_AGE_H_
