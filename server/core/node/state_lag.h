// Whether a member has what its leader has. It is in step once it has applied all that the leader had
// committed when the member asked after having found it; a change of leader, or the loss of it, ends that.
//
// Thread safety: none; belongs to the core loop.
#ifndef CAIRN_SERVER_CORE_NODE_STATE_LAG_H_
#define CAIRN_SERVER_CORE_NODE_STATE_LAG_H_

#include <algorithm>
#include <optional>

#include "absl/time/time.h"
#include "raft/types.h"

namespace cairn::server {

class StateLag {
 public:
  explicit StateLag(absl::Duration now) : in_step_until_(now) {}

  // Another leader, or another term of it; or none is known.
  void LeaderChanged(bool has_leader, absl::Duration now) {
    has_leader_ = has_leader;
    target_.reset();
    if (in_step_) in_step_until_ = now;
    in_step_ = false;
  }
  // By another member's, which may be older than what this one had.
  void StateReplaced(absl::Duration now) {
    if (in_step_) in_step_until_ = now;
    in_step_ = once_in_step_ = false;
    once_confirmed_.reset();
  }

  // How far the leader is has to be asked: by a read that is confirmed.
  bool wants_target() const { return has_leader_ && !in_step_ && !target_.has_value(); }
  // The leader had committed so much.
  void Confirmed(raft::LogIndex index) {
    if (!once_confirmed_.has_value()) once_confirmed_ = index;
    if (wants_target()) target_ = index;
  }
  void Applied(raft::LogIndex index) {
    // Committed is committed: no later leader takes that goal away.
    if (once_confirmed_.has_value() && index >= *once_confirmed_) once_in_step_ = true;
    if (!target_.has_value() || index < *target_) return;
    target_.reset();
    in_step_ = once_in_step_ = true;
  }

  // Of the state: 0 while in step, else the time since it last was, or since the start.
  absl::Duration Age(absl::Duration now) const {
    return in_step_ ? absl::ZeroDuration() : std::max(now - in_step_until_, absl::Nanoseconds(1));
  }
  // Since its start, or since its state was replaced.
  bool once_in_step() const { return once_in_step_; }

 private:
  bool has_leader_ = false;
  bool in_step_ = false;
  bool once_in_step_ = false;
  absl::Duration in_step_until_;                  // while it is not
  std::optional<raft::LogIndex> target_;          // to be applied
  std::optional<raft::LogIndex> once_confirmed_;  // the first since the start
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_STATE_LAG_H_
