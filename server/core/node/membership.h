// Founds a cluster, follows the member table, and makes Raft's configuration and the feature level follow it.
#ifndef CAIRN_SERVER_CORE_NODE_MEMBERSHIP_H_
#define CAIRN_SERVER_CORE_NODE_MEMBERSHIP_H_

#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "server/core/kernel/upgrades.h"
#include "server/core/node/address_doubt.h"
#include "server/core/node/founding.h"
#include "server/core/node/integrity.h"
#include "server/core/node/member_changes.h"
#include "server/core/node/reconcile.h"

namespace cairn::server {

class Membership final : public Upgrades, NodePart {
 public:
  Membership(NodeContext& context, Peers& peers, const LogWriter& log_writer, Leadership& leadership,
             CommandQueue& commands, const Integrity& integrity, UpgradeTracker& upgrades,
             uint64_t first_call_id);

  void BeginFounding();
  // Must be called before the tick appends entries.
  void BeginTick(absl::Duration now);
  void Tick();
  void OnFoundingHeard(raft::NodeId from, const std::vector<raft::Incarnation>& said, bool founded);
  absl::Status JudgePeer(raft::NodeId peer, const PeerStart& shown);
  void OnPeerUp(raft::NodeId peer, const PeerStart& shown);
  void OnPeerDown(raft::NodeId peer);
  void OnRemoved(raft::NodeId by);
  // Reads the member table from the store again.
  void Reload();
  // Writes this member's name and client URLs into the table, unless it has them.
  void Publish();
  // Tells the network who the peers are.
  void SetPeers();
  // Proposes the next change of the configuration or of the level, if this member leads and a change is due.
  void Reconcile();

  // As Kernel::ChangeMembers().
  void Change(const Caller& caller, internal::MemberChange change, Kernel::ErrorDone done);
  // Asks the leader whether it would accept the changes that wait.
  void Drive();
  ClientError CheckAtLeader(const internal::MemberChange& change);
  void OnCheckAnswer(const MemberCheckAnswer& answer);
  MemberChanges& changes() { return changes_; }

  std::vector<MemberInfo> Members() const;
  bool is_published() const { return published_; }
  // True while linearizable reads should wait for Publish(). That wait is bounded, because a cluster that
  // takes no writes must still serve reads.
  bool AwaitsPublication() const {
    return !published_ && publication_due_.has_value() && loop_.Now() < *publication_due_;
  }
  MemberRole role() const { return role_; }
  UpgradeStatus GetUpgrade() const override { return upgrades_.Describe(UpgradeView()); }
  void FinishUpgrade() override;

 private:
  bool HasConfiguration() const { return !raft_.configuration().voters.empty(); }
  void TryToFound();
  void TellFounding();
  bool HasLeft(raft::NodeId member) const;
  void RecordStarts();
  void Record(raft::NodeId member, bool promise);
  ClusterView View() const;
  UpgradeTracker::View UpgradeView() const;
  void RaiseLevelIfDue();

  Peers& peers_;
  const LogWriter& log_writer_;
  Leadership& leadership_;
  CommandQueue& commands_;
  const Integrity& integrity_;
  UpgradeTracker& upgrades_;
  std::optional<Founding> founding_;  // until the log has its first entry
  absl::Duration founding_reported_at_;
  std::vector<internal::MemberRecord> members_;
  storage::Level reported_level_ = store().level();
  MemberRole role_ = MemberRole::kVoter;
  bool publishing_ = false;
  bool is_listed_ = false;  // The table has this member.
  bool published_ = false;  // It also has the member's present name and client URLs.
  bool publication_reported_ = false;
  std::optional<absl::Duration> publication_due_;  // set by the first attempt
  bool left_ = false;                              // The removal of this member is applied.
  bool left_reported_ = false;
  std::deque<raft::LogIndex> last_indexes_ = {log_.LastIndex()};  // at each tick of the last election timeout
  std::map<raft::NodeId, absl::Duration> recorded_at_;
  // The changes that this member has allowed as the leader, until the table shows them or their calls expire.
  struct Approval {
    internal::MemberChange change;
    absl::Duration expires;
  };
  std::vector<Approval> approvals_;
  MemberChanges changes_;
  AddressDoubt address_doubt_{context_, peers_};
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_MEMBERSHIP_H_
