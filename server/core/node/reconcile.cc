#include "server/core/node/reconcile.h"

#include <algorithm>
#include <set>

#include "common/port_key.h"

namespace cairn::server {
namespace {

const raft::PeerStatus* FindPeer(const ClusterView& view, raft::NodeId id) {
  for (const raft::PeerStatus& peer : view.peers) {
    if (peer.id == id) return &peer;
  }
  return nullptr;
}

// It takes less than an election timeout to what the leader has (thesis §4.2.1). How many entries it lacks
// says nothing: under load many are always on their way to a member that is far off.
bool IsCaughtUp(const ClusterView& view, raft::NodeId id) {
  const raft::PeerStatus* peer = FindPeer(view, id);
  if (peer == nullptr || !peer->active || peer->snapshot) return false;
  // After a new connection it is not sent anything, and so not heard to accept anything, before the next
  // entry. One that has them all need not wait for that.
  if (!peer->replicating) return view.shown.count(id) > 0 && peer->match == view.last_index;
  return peer->match >= view.last_index_before;
}

bool IsNearlyCaughtUp(const ClusterView& view, raft::NodeId id) {
  const raft::PeerStatus* peer = FindPeer(view, id);
  return peer != nullptr && peer->active && !peer->snapshot &&
         peer->match.value() >= view.last_index.value() / 10 * 9;
}

// Raft counts one as active for up to an election timeout after its end; its connection is gone at once.
bool HasActiveQuorum(const ClusterView& view, const std::vector<raft::NodeId>& voters,
                     const std::set<raft::NodeId>& stopping = {}) {
  const auto active = std::count_if(voters.begin(), voters.end(), [&](raft::NodeId id) {
    if (stopping.contains(id)) return false;
    if (id == view.self) return true;
    const raft::PeerStatus* peer = FindPeer(view, id);
    return peer != nullptr && peer->active && view.shown.count(id) > 0;
  });
  return active >= static_cast<std::ptrdiff_t>(voters.size() / 2 + 1);
}

bool SharePort(const internal::MemberRecord& one, const internal::MemberRecord& other) {
  return std::ranges::find_first_of(one.peer_urls(), other.peer_urls(), {}, PortKey, PortKey) !=
         one.peer_urls().end();
}

// Returns the voters that must stop before their replacements can start.
std::set<raft::NodeId> ReplacedInPlace(const std::vector<internal::MemberRecord>& members) {
  std::set<raft::NodeId> replaced;
  for (const internal::MemberRecord& member : members) {
    const auto old = std::ranges::find(members, member.replaces(), &internal::MemberRecord::member_id);
    if (old != members.end() && SharePort(member, *old)) replaced.emplace(old->member_id());
  }
  return replaced;
}

// Returns the table after the change, as far as ReplacedInPlace() reads it.
std::vector<internal::MemberRecord> TableAfter(const ClusterView& view,
                                               std::vector<internal::MemberRecord> members,
                                               const internal::MemberChange& change) {
  const bool replaces = change.kind() == internal::MemberChange::REPLACE;
  const auto member = std::ranges::find(members, replaces ? change.replaces() : change.member_id(),
                                        &internal::MemberRecord::member_id);
  if (member == members.end()) return members;
  if (change.kind() == internal::MemberChange::REMOVE) {
    members.erase(member);
  } else if (replaces && view.configuration.IsVoter(raft::NodeId(change.replaces()))) {
    members.emplace_back().set_replaces(change.replaces());
    members.back().set_member_id(change.member_id());
    *members.back().mutable_peer_urls() = change.peer_urls();
  } else if (replaces || change.kind() == internal::MemberChange::UPDATE) {
    *member->mutable_peer_urls() = change.peer_urls();
  }
  return members;
}

// A voter that must give its address to its replacement cannot vote for that replacement. `voters` are those
// after the change. Changes that were approved at the same time count too, because their callers will act on
// them.
bool NeedsVoterReplacedInPlace(const ClusterView& view, const internal::MemberChange& change,
                               std::vector<raft::NodeId> voters) {
  std::vector<internal::MemberRecord> before = view.members;
  for (const internal::MemberChange& approved : view.approved) {
    if (approved.kind() == change.kind() && approved.member_id() == change.member_id()) continue;
    before = TableAfter(view, std::move(before), approved);
    if (approved.kind() == internal::MemberChange::REMOVE)
      std::erase(voters, raft::NodeId(approved.member_id()));
  }
  const std::set<raft::NodeId> stopping = ReplacedInPlace(TableAfter(view, before, change));
  const bool removes_voter = change.kind() == internal::MemberChange::REMOVE &&
                             view.configuration.IsVoter(raft::NodeId(change.member_id()));
  const bool loses_vote = removes_voter || !std::ranges::includes(ReplacedInPlace(before), stopping);
  return loses_vote && !stopping.empty() && !HasActiveQuorum(view, voters, stopping);
}

void AddChange(internal::MemberChange::Kind kind, uint64_t id, internal::CommandBatch* context) {
  internal::MemberChange* change = context->add_commands()->mutable_member_change();
  change->set_kind(kind);
  change->set_member_id(id);
}

}  // namespace

std::optional<DesiredChange> DesiredConfiguration(const ClusterView& view) {
  const raft::Configuration& current = view.configuration;
  DesiredChange desired;
  std::vector<raft::NodeId> replaced;
  for (const internal::MemberRecord& member : view.members) {
    if (member.removed()) continue;
    const raft::NodeId id(member.member_id());
    uint64_t incarnation = current.IncarnationOf(id);
    const bool recorded = incarnation != 0;
    if (!recorded) {
      const auto shown = view.shown.find(id);
      if (shown != view.shown.end()) incarnation = shown->second;
      if (incarnation != 0) {
        internal::MemberStarted* started = desired.context.add_commands()->mutable_member_started();
        started->set_member_id(id.value());
        started->set_incarnation(incarnation);
      }
    }
    if (incarnation != 0) desired.configuration.incarnations.push_back({id, incarnation});
    const bool may_vote = !member.learner() || member.auto_promote();
    if (current.IsVoter(id)) {
      desired.configuration.voters.push_back(id);
    } else if (recorded && may_vote && IsCaughtUp(view, id)) {
      desired.configuration.voters.push_back(id);
      if (member.learner()) AddChange(internal::MemberChange::PROMOTE, id.value(), &desired.context);
      if (member.replaces() != 0) replaced.emplace_back(member.replaces());
    } else {
      desired.configuration.learners.push_back(id);
    }
  }
  for (raft::NodeId id : replaced) {
    AddChange(internal::MemberChange::REMOVE, id.value(), &desired.context);
    std::erase(desired.configuration.voters, id);
    std::erase(desired.configuration.learners, id);
    std::erase_if(desired.configuration.incarnations, [id](const auto& i) { return i.id == id; });
  }
  // A table without voters would be no cluster: the store does not let it come about.
  if (desired.configuration.voters.empty() || desired.configuration == current) return std::nullopt;
  // Removals that were allowed one by one may together leave a majority of dead voters. Once that has begun
  // nothing can be committed any more, not even the way back.
  if (desired.configuration.voters != current.voters &&
      !HasActiveQuorum(view, desired.configuration.voters)) {
    return std::nullopt;
  }
  return desired;
}

ClientError CheckReachable(const ClusterView& view, const internal::MemberChange& change) {
  const raft::NodeId id(change.member_id());
  std::vector<raft::NodeId> voters = view.configuration.voters;
  // Whatever is to be changed takes a quorum of those that vote now …
  if (!HasActiveQuorum(view, voters)) return ClientError::kUnhealthy;
  if (change.kind() == internal::MemberChange::PROMOTE) {
    if (!IsNearlyCaughtUp(view, id)) return ClientError::kLearnerNotReady;
    if (std::find(voters.begin(), voters.end(), id) == voters.end()) voters.push_back(id);
  } else if (change.kind() == internal::MemberChange::REMOVE) {
    std::erase(voters, id);
  }
  // Raft's configuration may not have followed the table yet.
  for (const internal::MemberRecord& member : view.members) {
    if (member.removed()) std::erase(voters, raft::NodeId(member.member_id()));
  }
  if (NeedsVoterReplacedInPlace(view, change, voters)) return ClientError::kUnhealthy;
  // … and of those that will. (Who is added begins without a vote.)
  return HasActiveQuorum(view, voters) || voters.empty() ? ClientError::kOk : ClientError::kUnhealthy;
}

}  // namespace cairn::server
