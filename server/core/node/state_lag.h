// Whether a member has what its leader has. It is in step once it has applied all that the leader had
// committed when the member asked after having found it; a change of leader, or the loss of it, ends that.
//
// Thread safety: none; belongs to the core loop.
#ifndef CAIRN_SERVER_CORE_NODE_STATE_LAG_H_
#define CAIRN_SERVER_CORE_NODE_STATE_LAG_H_

#include <optional>

#include "raft/types.h"

namespace cairn::server {

class StateLag {
 public:
  // Another leader, or another term of it; or none is known.
  void LeaderChanged(bool has_leader) {
    has_leader_ = has_leader;
    target_.reset();
    in_step_ = false;
  }
  // By another member's, which may be older than what this one had.
  void StateReplaced() {
    in_step_ = once_in_step_ = false;
    target_.reset();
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

  bool in_step() const { return in_step_; }
  // Since its start, or since its state was replaced.
  bool once_in_step() const { return once_in_step_; }

 private:
  bool has_leader_ = false;
  bool in_step_ = false;
  bool once_in_step_ = false;
  std::optional<raft::LogIndex> target_;          // to be applied
  std::optional<raft::LogIndex> once_confirmed_;  // the first since the start
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_STATE_LAG_H_
