// The node's part in upgrades: raising the feature level, and keeping older builds away from the raise.
//
// An older build must never store or apply a raise that it does not know. Three rules ensure this:
//
// - The log store stamps the data directory in the batch that holds the raise. An older program refuses the
// stamp.
// - A member whose log has a raise answers older members, but never leads them and never asks for their
// votes. The
//   connection stays open, because an older leader may still replace an uncommitted raise.
// - A member that has applied the raise refuses older members.
#include <algorithm>
#include <utility>

#include "server/core/node/node.h"

namespace cairn::server {
namespace {

// The time for which FinishUpgrade() waits for another change of the configuration to end.
constexpr absl::Duration kFinishRequestLasts = absl::Seconds(3);

bool IsSentByLeadersOrCandidates(const raft::Message& message) {
  switch (message.type) {
    case raft::MessageType::kAppend:
    case raft::MessageType::kHeartbeat:
    case raft::MessageType::kPreVote:
    case raft::MessageType::kVote:
    case raft::MessageType::kTimeoutNow:
      return true;
    default:
      return false;
  }
}

}  // namespace

UpgradeTracker::View Node::UpgradeView() const {
  UpgradeTracker::View view;
  view.level = store_->level();
  view.directory_level = directory_level_.level();
  view.states_differ = StatesDiffer();
  const std::map<raft::NodeId, uint64_t> connected = Shown();
  for (const internal::MemberRecord& record : members_) {
    if (record.removed()) continue;
    UpgradeMember& member = view.members.emplace_back();
    member.id = raft::NodeId(record.member_id());
    member.name = record.name();
    member.started = raft_->configuration().IncarnationOf(member.id) != 0;
    member.connected = member.id == options_.self || connected.contains(member.id);
  }
  return view;
}

bool Node::StatesDiffer() const {
  if (!quarantine_.empty() || hashes_.verdict() != StateHashes::Verdict::kSound ||
      !hashes_.diverged().empty()) {
    return true;
  }
  const std::vector<etcdserverpb::AlarmMember> alarms = store_->Alarms();
  return std::any_of(alarms.begin(), alarms.end(), [](const etcdserverpb::AlarmMember& alarm) {
    return alarm.alarm() == etcdserverpb::CORRUPT;
  });
}

UpgradeStatus Node::GetUpgrade() const { return upgrades_.Describe(UpgradeView()); }

void Node::FinishUpgrade() {
  if (stopped_ || !is_leader()) return;
  const UpgradeStatus::State state = GetUpgrade().state;
  if (state != UpgradeStatus::State::kWaiting && state != UpgradeStatus::State::kManual) return;
  upgrades_.RequestFinish(kFinishRequestLasts);
  Reconcile();
}

void Node::RaiseLevelIfDue() {
  if (directory_level_.level() >= options_.build.newest_level) return;
  const std::optional<storage::Level> level = upgrades_.DueLevel(UpgradeView());
  if (!level.has_value()) return;
  // The next tick tries again if Raft refuses or loses the proposal.
  const raft::Configuration unchanged = raft_->configuration();
  if (raft_->ProposeConfChange(unchanged, EncodeRaise(*level)) == raft::ProposeResult::kAccepted)
    ScheduleDrive();
}

void Node::WithholdRaise(raft::NodeId peer, PeerBatch* batch) {
  if (!upgrades_.Lacks(peer, directory_level_.level())) return;
  // Requests must pass, because a snapshot from an older leader may be the only way to replace the raise.
  std::erase_if(batch->snapshots, [](const SnapshotMessage& message) {
    return message.kind == SnapshotMessage::Kind::kOffer || message.kind == SnapshotMessage::Kind::kPart;
  });
  if (std::erase_if(batch->raft, IsSentByLeadersOrCandidates) > 0) raft_->PeerUnreachable(peer);
}

bool Node::NeedsHigherLevel(const internal::Command& command) {
  const storage::Level level = store_->level();
  if (level == storage::kNewestLevel) return false;
  // Reflection costs memory, so only a cluster below the newest level builds this table.
  if (!command_levels_.has_value()) command_levels_.emplace(*internal::Command::descriptor());
  return command_levels_->Of(command) > level;
}

}  // namespace cairn::server
