// Members that come and go: founding, the leader's changes of the configuration, who may be talked to.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "common/format_id.h"
#include "raft/conf_change.h"
#include "server/core/node/node.h"

namespace cairn::server {
namespace {

// Between two reports of who is waited for.
constexpr absl::Duration kFoundingReported = absl::Seconds(5);

}  // namespace

// --- Founding ---

void Node::BeginFounding() {
  if (!options_.found_cluster || HasConfiguration() || raft_->last_index() != raft::LogIndex(0)) return;
  std::vector<raft::NodeId> initial;
  for (const MemberInfo& member : options_.members) initial.push_back(member.id);
  founding_.emplace(options_.self, options_.incarnation, initial);
  founding_reported_at_ = loop_.Now() - kFoundingReported + absl::Seconds(1);
  TryToFound();
}

void Node::TryToFound() {
  if (!founding_.has_value()) return;
  if (!HasConfiguration()) {
    const std::optional<std::vector<raft::Incarnation>> agreed = founding_->Agreed();
    if (!agreed.has_value()) return;
    raft_->Bootstrap(MakeFirstEntry(options_.cluster_id, options_.members, *agreed));
    CampaignSoon();
  }
  founding_.reset();
  ScheduleDrive();
}

void Node::TellFounding() {
  if (!founding_.has_value()) return;
  for (const MemberInfo& member : options_.members) {
    if (member.id == options_.self || !is_up(member.id)) continue;
    PeerBatch& outbox = OutboxOf(member.id);
    outbox.founding = founding_->Say();
    outbox.founded = false;
  }
}

void Node::OnFoundingHeard(raft::NodeId from, const std::vector<raft::Incarnation>& said, bool founded) {
  if (founding_.has_value()) {
    founding_->OnHeard(from, said, founded);
    return TryToFound();
  }
  if (founded || persisted_ == raft::LogIndex(0)) return;
  // It missed the end of the founding. Later on the leader, or a snapshot, tells it everything.
  const absl::StatusOr<std::vector<raft::Entry>> first =
      log_.Entries(raft::LogIndex(1), raft::LogIndex(2), 1);
  if (!first.ok() || first->front().type != raft::EntryType::kConfChange) return;
  const absl::StatusOr<raft::ConfChange> change = raft::DecodeConfChange(*first->front().data);
  if (!change.ok()) return;
  OutboxOf(from).founding = change->configuration.incarnations;
  OutboxOf(from).founded = true;
}

void Node::ReportFounding() {
  if (!founding_.has_value() || loop_.Now() - founding_reported_at_ < kFoundingReported) return;
  founding_reported_at_ = loop_.Now();
  observer_.OnFounding(founding_->Missing(), founding_->problem());
}

// --- Who the others are ---

bool Node::MayExchange(raft::NodeId peer) const {
  const raft::Configuration& configuration = raft_->configuration();
  // One that is not in this member's configuration may be a leader that was added while this one was behind.
  if (!configuration.Contains(peer)) return true;
  const auto met = peers_met_.find(peer);
  if (met != peers_met_.end() && met->second.outdated) return false;
  const uint64_t recorded = configuration.IncarnationOf(peer);
  // The leader waits until it is recorded. On others only this configuration may be old: who joins replays
  // what came before its leader was recorded, and must hear that leader to get on. Nobody but a leader counts
  // its answers.
  if (recorded == 0) return !is_leader();
  return met == peers_met_.end() || met->second.shown.incarnation == recorded;
}

void Node::MembersChanged() {
  members_ = store_->Members();
  self_is_learner_ = false;
  bool removed = false;
  bool known = false;
  for (const internal::MemberRecord& member : members_) {
    if (member.member_id() != options_.self.value()) continue;
    known = true;
    removed = member.removed();
    self_is_learner_ = member.learner();
  }
  if (!known) {
    for (const MemberInfo& member : options_.members) {
      if (member.id == options_.self) self_is_learner_ = member.is_learner;
    }
  }
  peer_starts_.SetRecorded(members_);
  for (auto& [id, met] : peers_met_) met.outdated = met.outdated || !peer_starts_.Judge(id, met.shown).ok();
  SetPeers();
  if (removed && HasLeft(options_.self)) left_ = true;
  if (store_->level() > reported_level_) {
    reported_level_ = store_->level();
    observer_.OnLevelRaised(reported_level_);
  }
}

bool Node::HasLeft(raft::NodeId member) const {
  return !raft_->configuration().Contains(member) && !store_->configuration().Contains(member);
}

void Node::SetPeers() {
  std::vector<PeerAddress> peers;
  std::vector<raft::NodeId> removed;
  for (const internal::MemberRecord& member : members_) {
    const raft::NodeId id(member.member_id());
    if (member.removed() && HasLeft(id)) {
      removed.push_back(id);
    } else {
      peers.push_back({id,
                       member.name(),
                       {member.peer_urls().begin(), member.peer_urls().end()},
                       raft_->configuration().IncarnationOf(id)});
    }
  }
  if (members_.empty()) {
    for (const MemberInfo& member : options_.members) {
      peers.push_back(
          {member.id, member.name, member.peer_urls, raft_->configuration().IncarnationOf(member.id)});
    }
  }
  net_.SetPeers(std::move(peers), std::move(removed));
}

void Node::OnRemoved(raft::NodeId by) {
  if (stopped_ || left_reported_) return;
  left_reported_ = true;
  member_changes_.OnRemoved(options_.self);
  observer_.OnRemoved(by);
}

// Whoever is told so ends: it may have founded a cluster of its own on an empty disk, and serve that. So only
// what is committed counts, and only if a majority has stood behind this member since it started: a disk that
// is left over from a former cluster stops nobody.
absl::Status Node::JudgeDirectory(raft::NodeId peer, uint64_t incarnation) const {
  const uint64_t recorded = store_->configuration().IncarnationOf(peer);
  const bool being_removed = raft_->configuration().IncarnationOf(peer) != recorded;
  if (recorded == 0 || recorded == incarnation || being_removed || !led_until_) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat(
      "member ", FormatId(peer.value()), " comes with another data directory (", FormatId(incarnation),
      ", recorded is ", FormatId(recorded),
      "): its disk is not mounted, or it was emptied; give it its old data directory back, or put "
      "a new member in its place: cairn member replace ",
      FormatId(peer.value()),
      ", then start that on an empty directory with --initial-cluster-state=existing"));
}

absl::Status Node::JudgePeer(raft::NodeId peer, const PeerStart& shown) {
  absl::Status judged = JudgeDirectory(peer, shown.incarnation);
  // What is committed counts, also while the engine refuses to write it: members_ comes behind that.
  peer_starts_.SetRecorded(store_->Members());
  if (judged.ok()) judged = peer_starts_.Judge(peer, shown);
  if (judged.ok()) {
    judged = JudgeBuild(peer, shown.build, store_->level(), options_.build.version);
    if (!judged.ok() && !is_up(peer)) upgrades_.OnBuildSeen(peer, shown.build);
  }
  if (judged.ok()) peer_starts_.OnAccepted(peer, shown);
  if (judged.ok() || stopped_) return judged;
  refused_[peer] = std::string(judged.message());
  // Those that begin later are to know it, too. Again at its next call, if that is lost.
  if (std::optional<internal::MemberSeen> seen = peer_starts_.ToRecord(peer, /*promise=*/true)) {
    ProposeSeen(*std::move(seen));
  }
  return judged;
}

void Node::OnOutdated(raft::NodeId by, const std::string& why) {
  if (stopped_) return;
  observer_.OnOutdated(by, why);
  Stop();
}

void Node::LeaveIfRemoved() {
  // A leader sees its own leaving through, and hands over.
  if (left_ && !is_leader()) OnRemoved(options_.self);
}

std::vector<MemberInfo> Node::Members() const {
  if (members_.empty()) return options_.members;
  std::vector<MemberInfo> members;
  for (const internal::MemberRecord& record : members_) {
    if (record.removed()) continue;
    MemberInfo& member = members.emplace_back();
    member.id = raft::NodeId(record.member_id());
    member.name = record.name();
    member.peer_urls.assign(record.peer_urls().begin(), record.peer_urls().end());
    member.client_urls.assign(record.client_urls().begin(), record.client_urls().end());
    member.is_learner = record.learner();
    member.auto_promote = record.auto_promote();
    // While the configuration is joint, who is about to begin does not count yet: the change is under way.
    const raft::Configuration& configuration = store_->configuration();
    const std::vector<raft::NodeId>& voters =
        configuration.joint() ? configuration.voters_outgoing : configuration.voters;
    member.votes = std::find(voters.begin(), voters.end(), member.id) != voters.end();
    member.started = store_->configuration().IncarnationOf(member.id) != 0;
    member.replaces = raft::NodeId(record.replaces());
    const auto refused = refused_.find(member.id);
    const auto met = peers_met_.find(member.id);
    // Else it was a copy that was started beside it.
    const bool is_away = met == peers_met_.end() || !met->second.up || met->second.outdated;
    if (refused != refused_.end() && is_away) member.problem = refused->second;
  }
  return members;
}

// --- Changes ---

void Node::RecordSeen() {
  if (!is_leader() || store_->applied_term() != raft_->term()) return;
  for (const internal::MemberRecord& member : members_) {
    const raft::NodeId id(member.member_id());
    if (id != options_.self && !is_up(id)) continue;
    if (std::optional<internal::MemberSeen> seen = peer_starts_.ToRecord(id, /*promise=*/false)) {
      ProposeSeen(*std::move(seen));
    }
  }
}

void Node::ProposeSeen(internal::MemberSeen seen) {
  // One that is under way is not repeated; one that was lost is, after a while.
  absl::Duration& proposed = seen_proposed_[raft::NodeId(seen.member_id())];
  const absl::Duration now = loop_.Now();
  if (proposed != absl::ZeroDuration() && now - proposed < options_.election_timeout) return;
  proposed = now;
  internal::Command command;
  *command.mutable_member_seen() = std::move(seen);
  proposals_.Add(command, [](storage::Result&&) {}, now);
  ScheduleDrive();
}

ClusterView Node::View() const {
  return {options_.self,       raft_->configuration(), members_, raft_->peers(),
          raft_->last_index(), last_indexes_.front(),  Shown()};
}

std::map<raft::NodeId, uint64_t> Node::Shown() const {
  std::map<raft::NodeId, uint64_t> shown;
  for (const auto& [id, met] : peers_met_) {
    if (met.up && !met.outdated) shown[id] = met.shown.incarnation;
  }
  return shown;
}

void Node::Reconcile() {
  if (!is_leader() || raft_->transferring() || raft_->configuration_pending() ||
      raft_->configuration().joint()) {
    return;
  }
  // Before that the table may lack what the configuration has already followed: one is known to be committed
  // before this member, whose disk may be slow, has applied it.
  if (store_->applied_term() != raft_->term() || store_->configuration() != raft_->configuration()) return;
  // Nor may a change of members stand in the log that the table has not followed yet: the configuration would
  // come of a table that is over (one whom a member was about to replace would be gone with its replacement).
  if (member_change_term_ == raft_->term() && store_->applied_index() < member_change_) return;
  const std::optional<DesiredChange> desired = DesiredConfiguration(View());
  if (!desired.has_value()) return RaiseLevelIfDue();
  // Refused or lost: the next tick looks at it again.
  if (raft_->ProposeConfChange(desired->configuration, desired->context.SerializeAsString()) ==
      raft::ProposeResult::kAccepted) {
    ScheduleDrive();
  }
}

void Node::ChangeMembers(internal::MemberChange change, ErrorDone done) {
  if (stopped_) return done(ClientError::kStopped);
  if (is_learner()) return done(ClientError::kNotSupportedForLearner);
  member_changes_.Add(std::move(change), std::move(done), loop_.Now());
  ScheduleDrive();
}

void Node::RouteMemberChecks() {
  const raft::NodeId leader = raft_->leader();
  if (leader == raft::NodeId() || (leader != options_.self && !is_up(leader))) return;
  std::vector<MemberCheck> checks = member_changes_.TakeUnsent(loop_.Now());
  if (leader != options_.self) {
    std::vector<MemberCheck>& outbox = OutboxOf(leader).member_checks;
    outbox.insert(outbox.end(), std::make_move_iterator(checks.begin()),
                  std::make_move_iterator(checks.end()));
    return;
  }
  for (const MemberCheck& check : checks) OnMemberCheckAnswer({check.call_id, CheckAtLeader(check.change)});
}

ClientError Node::CheckAtLeader(const internal::MemberChange& change) const {
  if (!is_leader() || store_->applied_term() != raft_->term()) return ClientError::kNotLeader;
  const ClientError error = store_->Check(change);
  return error == ClientError::kOk ? CheckReachable(View(), change) : error;
}

void Node::OnMemberCheckAnswer(const MemberCheckAnswer& answer) {
  std::optional<internal::MemberChange> change = member_changes_.OnAnswer(answer);
  if (!change.has_value()) return;
  internal::Command command;
  *command.mutable_member_change() = *std::move(change);
  Propose(std::move(command), [this, call_id = answer.call_id, alive = alive_](storage::Result&& result) {
    if (*alive) member_changes_.OnProposed(call_id, result.error, store_->configuration());
  });
}

}  // namespace cairn::server
