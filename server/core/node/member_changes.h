// Changes of members that callers asked for, on their way: the leader is asked whether it would accept one
// just now, then it is proposed like any command, then Raft's configuration has to follow.
//
//   unsent ─▶ asked ─▶ proposed ─▶ following ─▶ done
//     ▲─────────┘ no answer, or no leader any more: asking again does no harm
//
// A proposal whose answer is lost is `uncertain` until the member table shows the change. A removal itself
// breaks the connection to the leader, if the leader or this member is the one that leaves.
//
// Thread safety: none; belongs to the core loop.
// Invariants:    every `done` is called exactly once.
#ifndef CAIRN_SERVER_CORE_NODE_MEMBER_CHANGES_H_
#define CAIRN_SERVER_CORE_NODE_MEMBER_CHANGES_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "server/core/kernel/kernel.h"
#include "server/loop/ports.h"

namespace cairn::server {

// Whether a serialized CommandBatch holds a change of members. Reads no more of a command than its kind.
bool HoldsMemberChange(const std::string& batch);
// True if the table has the effect of the change.
bool TableShows(const std::vector<internal::MemberRecord>& members, const internal::MemberChange& change);

class MemberChanges {
 public:
  struct Limits {
    size_t max_waiting = 100;
    absl::Duration time_limit = absl::Seconds(7);
    absl::Duration resend_after = absl::Seconds(1);
  };

  MemberChanges(uint64_t first_call_id, const Limits& limits) : limits_(limits), next_id_(first_call_id) {}

  // At the limit `done` is called at once with kTooManyRequests.
  void Add(const Caller& caller, internal::MemberChange change, Kernel::ErrorDone done, absl::Duration now);

  bool has_unsent() const;
  // The questions to be sent (again) now.
  std::vector<MemberCheck> TakeUnsent(absl::Duration now);
  // The leader changed or the connection to it broke: what was asked is unsent again.
  void ResendAll();

  // The leader's answer. Gives the change to propose now, if it is one that waits for that.
  std::optional<internal::MemberChange> OnAnswer(const MemberCheckAnswer& answer);
  Caller CallerOf(uint64_t call_id) const { return calls_.at(call_id).caller; }
  // What became of the proposal.
  void OnProposed(uint64_t call_id, ClientError error, const raft::Configuration& configuration);
  // The member table has changed. OnConfiguration() must follow.
  void OnTable(const std::vector<internal::MemberRecord>& members);
  // Raft's configuration as the state has it is another one.
  void OnConfiguration(const raft::Configuration& configuration);
  // The member itself is told that it is none any more, which is all that it hears of its removal: nobody
  // sends it the configuration without it.
  void OnRemoved(raft::NodeId self);

  // Time passes: questions long without an answer are unsent again, calls past their limit fail.
  void Tick(absl::Duration now);

  void FailAll(ClientError error);

 private:
  enum class Step : uint8_t { kUnsent, kAsked, kProposed, kUncertain, kFollowing };
  struct Call {
    Caller caller;
    internal::MemberChange change;
    Step step = Step::kUnsent;
    absl::Duration asked_at;
    absl::Duration deadline;
    Kernel::ErrorDone done;
  };

  // Answers those that `which` picks.
  void Finish(const std::function<bool(const Call&)>& which, ClientError error);

  const Limits limits_;
  uint64_t next_id_;
  std::map<uint64_t, Call> calls_;  // by id
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_MEMBER_CHANGES_H_
