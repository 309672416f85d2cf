// Membership: founding, joint consensus (Raft paper §6; thesis §4.3), leaders that are no voters (§4.2.2).
#include <algorithm>
#include <utility>

#include "common/check.h"
#include "raft/conf_change.h"
#include "raft/raft.h"

namespace cairn::raft {
namespace {

// The two halves of a joint configuration on the way from `old` to `target`.
Configuration Joint(const Configuration& old, const Configuration& target) {
  Configuration joint = target;
  joint.voters_outgoing = old.voters;
  for (const Incarnation& incarnation : old.incarnations) {
    if (old.IsVoter(incarnation.id) && !target.Contains(incarnation.id)) {
      joint.incarnations.push_back(incarnation);
    }
  }
  std::sort(joint.incarnations.begin(), joint.incarnations.end(),
            [](const Incarnation& a, const Incarnation& b) { return a.id < b.id; });
  return joint;
}

Configuration WithoutOutgoing(Configuration joint) {
  joint.voters_outgoing.clear();
  std::erase_if(joint.incarnations,
                [&joint](const Incarnation& incarnation) { return !joint.Contains(incarnation.id); });
  return joint;
}

}  // namespace

void Raft::Bootstrap(Payload first_conf_change) {
  if (log_.last_index() > LogIndex(0)) return;  // a leader that was quicker has sent the same entry
  if (term_ == Term(0)) BecomeFollower(Term(1), NodeId(0));
  log_.Append({Term(1), LogIndex(1), EntryType::kConfChange, std::move(first_conf_change)});
  // As if a leader of term 1 had it committed: nobody votes without it, so every leader will have it.
  log_.CommitTo(LogIndex(1));
  AdoptConfiguration();
}

ProposeResult Raft::ProposeConfChange(const Configuration& target, std::string context) {
  const absl::Status valid = CheckConfiguration(target);
  CAIRN_CHECK(valid.ok() && !target.joint()) << "not to be proposed: " << valid.ToString();
  if (role_ != Role::kLeader) return ProposeResult::kNotLeader;
  if (transferring()) return ProposeResult::kTransferring;
  // No commit in this term: another leader's change may be committed without our knowledge (the bug of the
  // single-server changes, found in 2015).
  if (log_.commit() < first_of_term_ || configuration_pending() || configuration().joint()) {
    return ProposeResult::kConfChangePending;
  }
  const bool same_voters = target.voters == configuration().voters;
  AppendConfChange({same_voters ? target : Joint(configuration(), target), std::move(context)});
  return ProposeResult::kAccepted;
}

bool Raft::configuration_pending() const { return log_.configurations().newest_index() > log_.commit(); }

void Raft::AppendConfChange(const ConfChange& change) {
  AppendOwn(EntryType::kConfChange, EncodeConfChange(change));
  AdoptConfiguration();
}

// Leader, whenever something was committed: the second step of a change of voters.
void Raft::ContinueConfChange() {
  if (configuration_pending()) return;
  if (configuration().joint()) {
    AppendConfChange({WithoutOutgoing(configuration()), {}});
  } else if (LeftForGood() && !transferring()) {
    LeaveOffice();
  }
}

// The log may have another newest configuration than a moment ago: it is in force at once, committed or not.
void Raft::AdoptConfiguration() {
  if (adopted_version_ == log_.configurations().version()) return;
  adopted_version_ = log_.configurations().version();
  quorum_ = Quorum(configuration());
  configuration_changed_ = true;
  if (role_ != Role::kLeader) return;
  UpdatePeers(log_.last_index());  // newcomers are sent the entry that tells of them
  if (!quorum_.IsVoter(transfer_target_)) transfer_target_ = NodeId(0);
  AnswerConfirmedReads();  // those that answered may be enough now, and nobody else might
}

// `next`: the first entry to send to those who were no peers.
void Raft::UpdatePeers(LogIndex next) {
  const auto new_progress = [this, next] {
    return Progress(next, now_, Inflights(options_.max_inflight_appends, options_.max_inflight_bytes));
  };
  for (Peer& peer : peers_) {
    peer.learner = !quorum_.IsVoter(peer.id);
    const bool member = configuration().Contains(peer.id);
    if (!member && !peer.parting()) {
      peer.dropped_by = log_.configurations().newest_index();
      peer.dropped_tick = now_;
    } else if (member && peer.parting()) {
      // It may come back with another disk: nothing known of it counts any more.
      peer.dropped_by = LogIndex(0);
      peer.progress = new_progress();
    }
  }
  const auto add = [&](const std::vector<NodeId>& ids) {
    for (NodeId id : ids) {
      if (id == options_.self || FindPeer(id) != nullptr) continue;
      peers_.push_back({id, !quorum_.IsVoter(id), new_progress()});
    }
  };
  add(configuration().voters);
  add(configuration().voters_outgoing);
  add(configuration().learners);
}

// Those that left were told that their leaving is committed, or do not listen.
void Raft::DropPartedPeers() {
  std::erase_if(peers_, [this](const Peer& peer) {
    if (!peer.parting()) return false;
    const bool told =
        peer.progress.match() >= peer.dropped_by && peer.progress.told_commit() >= peer.dropped_by;
    return told || now_ - peer.dropped_tick >= static_cast<uint64_t>(options_.election_ticks);
  });
}

// Thesis §4.2.2: a leader that has committed a configuration without itself.
void Raft::LeaveOffice() {
  const Peer* best = nullptr;
  for (const Peer& peer : peers_) {
    if (!quorum_.IsVoter(peer.id)) continue;
    if (best == nullptr ||
        std::pair(Heard(peer), peer.progress.match()) > std::pair(Heard(*best), best->progress.match())) {
      best = &peer;
    }
  }
  CAIRN_CHECK(best != nullptr) << "no voters to leave the office to";
  TransferLeadership(best->id);
}

// The others know this member by another data directory: it has lost what it voted and acknowledged, though
// it may have been sent the log since, to learn that it is removed. As a candidate it could win a term that
// it has led before.
bool Raft::HasForgotten() const {
  const uint64_t recorded = log_.configurations().IncarnationOf(options_.self);
  return options_.incarnation != 0 && recorded != 0 && recorded != options_.incarnation;
}

// A member without a vote is of no use as a candidate: unless a configuration in which it has none may yet be
// rolled back. Then its log may be the longest, so that nobody could be elected without it (thesis §4.2.2).
bool Raft::MayCampaign() const {
  return role_ != Role::kLeader && !disk_busy_ && quorum_.CanDecide() && !HasForgotten() &&
         log_.configurations().MayBeVoter(options_.self);
}

}  // namespace cairn::raft
