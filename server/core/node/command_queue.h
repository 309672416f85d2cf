// Takes commands to the log or to the leader, and answers their callers. It refuses what this member cannot
// take or has no room for. WriteChecks makes the other checks. Below the floor, all commands wait.
#ifndef CAIRN_SERVER_CORE_NODE_COMMAND_QUEUE_H_
#define CAIRN_SERVER_CORE_NODE_COMMAND_QUEUE_H_

#include <deque>
#include <memory>
#include <vector>

#include "server/core/kernel/member_kernel.h"
#include "server/core/node/entry_pacer.h"
#include "server/core/node/log_writer.h"
#include "server/core/node/proposals.h"
#include "server/core/node/spare_followers.h"
#include "storage/tables/shared/table_rules.h"

namespace cairn::server {

class CommandQueue : NodePart {
 public:
  // Which commands the integrity of the states allows.
  enum class Gate : uint8_t { kOpen, kWritesStopped, kQuarantined };
  struct Write {
    const Caller& caller;
    internal::Command& command;
    const storage::TableCommand* table = nullptr;
    uint64_t rewritten_bytes = 0;  // as in storage::WriteWork
    bool is_repair = false;
    std::string bytes = {};  // Refusal() serializes an accepted command into this field.
    bool is_urgent = false;  // Refusal() sets this too.
  };

  CommandQueue(NodeContext& context, Peers& peers, const LogWriter& log_writer,
               const UpgradeTracker& upgrades, uint64_t first_request_id);

  void SetLearner(bool learner) { learner_ = learner; }
  void SetGate(Gate gate) { gate_ = gate; }
  Gate gate() const { return gate_; }

  // Returns why this member takes no such command: it stops, is damaged, or is a learner. `table` is the
  // parsed command if it belongs to a table.
  ClientError MemberRefusal(const internal::Command& command, const storage::TableCommand* table) const;
  // Takes a write that has passed the checks. Its log entry names the caller, so that Apply checks the rights
  // again.
  void Add(Write&& write, Kernel::Done& done);
  // Proposes a command that belongs to no table and takes no space.
  void Propose(internal::Command command, Kernel::Done done, const Caller& caller = MemberKernel::own());
  // Proposes a command that repairs the cluster, which only the limits of the queue can refuse.
  void ProposeRepair(internal::Command command, Kernel::Done done) {
    Add({.caller = MemberKernel::own(), .command = command, .is_repair = true}, done);
  }
  // Appends a command of the leader to the log in this very term. Returns false if that is not possible now.
  bool AppendNow(internal::Command command);
  void OnForwarded(raft::NodeId from, raft::Term term, std::vector<raft::Payload> batches);
  // Fails all commands of a batch that has not entered any log.
  void Refuse(raft::NodeId origin, const raft::Payload& batch, ClientError error);

  // Moves queued commands into the log, or into the outbox for the leader.
  void Drive();
  void OnLeadershipChanged();
  // Answers the callers of a batch whose apply `took` so long, and ended `now`. Returns true if the store
  // has applied the first entry of a term.
  bool OnApplied(std::vector<storage::CommandResult> results, absl::Duration took, absl::Duration now);
  void AnswerCompactions();
  void OnStateReplaced();
  void OnQuarantined();
  void Stop();

  // True if this leader has appended a change of members that is not applied yet.
  bool MemberChangeIsPending() const;
  SpareFollowers& spare_followers() { return spare_followers_; }
  Proposals& proposals() { return proposals_; }
  const Proposals& proposals() const { return proposals_; }

 private:
  struct Forwarded {
    raft::NodeId from;
    raft::Payload commands;
  };
  // A caller that waits until the compacted history is removed.
  struct Compaction {
    storage::Revision revision;
    Kernel::Done done;
    storage::Result result;
  };

  void AddSource(const Caller& caller, internal::Command& command) const;
  std::string Serialize(const Caller& caller, internal::Command& command);
  ClientError Refusal(Write& write);
  ClientError RefusalOfForwarded(raft::Term term, const std::string& batch) const;
  bool GateAllows(const internal::Command& command) const;
  void AppendQueued();
  void ForwardQueued();
  void RefuseAllForwarded(ClientError error);

  Peers& peers_;
  const LogWriter& log_writer_;
  const UpgradeTracker& upgrades_;
  bool learner_ = false;
  Gate gate_ = Gate::kOpen;

  Proposals proposals_;
  internal::Actor actor_;  // Each command borrows it, which saves two allocations.
  std::deque<Forwarded> forwarded_;
  size_t forwarded_bytes_ = 0;
  std::vector<Compaction> compactions_;
  // The last batch that was applied: its time, and the number of this member's commands in it.
  absl::Duration apply_time_;
  int64_t answered_ = 1;
  raft::Term applied_term_ = store().applied_term();

  EntryPacer pacer_{context_, log_writer_};
  SpareFollowers spare_followers_{context_, log_writer_};

  // The newest entry with a change of members that this leader has appended.
  raft::LogIndex member_change_;
  raft::Term member_change_term_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_COMMAND_QUEUE_H_
