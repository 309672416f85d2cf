// The other members as this member meets them: which are connected, which may be listened to, and what
// waits to be sent to each.
//
// An older build must never store or apply a raise of the feature level that it does not know:
// - The batch that holds the raise also stamps the data directory. An older program refuses the stamp.
// - A member with a raise in its log answers older members, but never leads them or asks for their votes. The
//   connection stays open, because an older leader may still replace an uncommitted raise.
// - A member that has applied the raise refuses older members.
#ifndef CAIRN_SERVER_CORE_NODE_PEERS_H_
#define CAIRN_SERVER_CORE_NODE_PEERS_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "server/core/node/node_part.h"
#include "server/core/node/peer_starts.h"
#include "server/core/node/upgrade_tracker.h"

namespace cairn::server {

class Peers : NodePart {
 public:
  Peers(NodeContext& context, UpgradeTracker& builds);

  // Returns why the connection is refused. `had_quorum` says whether this process has seen a working leader.
  absl::Status Judge(raft::NodeId peer, const PeerStart& shown, bool had_quorum);
  void OnUp(raft::NodeId peer, const PeerStart& shown);
  void OnDown(raft::NodeId peer) { met_[peer].up = false; }
  void OnMembersChanged(const std::vector<internal::MemberRecord>& members);
  // Passes the messages of `from` to Raft.
  void Receive(raft::NodeId from, std::vector<raft::Message> messages);

  bool IsUp(raft::NodeId peer) const;
  bool IsSelfOrUp(raft::NodeId member) const { return member == self() || IsUp(member); }
  std::vector<raft::NodeId> Connected() const;
  // The data directories of the connected peers that are not outdated.
  std::map<raft::NodeId, uint64_t> Directories() const;
  // False if the peer does not run on the recorded data directory. Raft then neither hears nor reaches it.
  bool MayExchange(raft::NodeId peer) const;
  // Why the peer was refused. Empty if it has been accepted since.
  std::string ProblemOf(raft::NodeId peer) const;
  // Of the connected voters whose logs reach `has`, the one in the best condition with the longest log.
  // Returns 0 if there is none.
  raft::NodeId BestSuccessor(raft::LogIndex has = {}) const { return Best(std::nullopt, has); }
  // The same, among those that have reported a better condition than `own`.
  raft::NodeId SuccessorBetterThan(raft::Condition own, raft::LogIndex has) const { return Best(own, has); }
  const PeerStarts& starts() const { return starts_; }

  PeerBatch& OutboxOf(raft::NodeId peer) { return outbox_[peer]; }
  std::map<raft::NodeId, PeerBatch>& outbox() { return outbox_; }
  // Puts messages into the outbox, and passes those for this member to Raft.
  void Route(std::vector<raft::Message> messages);
  // Removes from `batch` whatever the peer must not get. `level` is the level of this data directory.
  void Withhold(raft::NodeId peer, storage::Level level, PeerBatch* batch);

 private:
  struct Met {
    PeerStart shown;  // on the last connection
    bool up = false;
    bool outdated = false;  // The peer runs on an older copy of its data directory.
  };

  raft::NodeId Best(std::optional<raft::Condition> better_than, raft::LogIndex has) const;
  absl::Status JudgeDirectory(raft::NodeId peer, uint64_t incarnation) const;

  UpgradeTracker& builds_;
  PeerStarts starts_;  // includes this member
  std::map<raft::NodeId, Met> met_;
  std::map<raft::NodeId, std::string> refused_;
  std::map<raft::NodeId, PeerBatch> outbox_;  // ordered, so that the simulator can replay a run
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_PEERS_H_
