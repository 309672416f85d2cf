#include "server/core/node/leadership.h"

#include <algorithm>
#include <utility>

namespace cairn::server {

void Leadership::Tick(absl::Duration now) {
  if (raft_.leader() && TermIsApplied()) led_until_ = now;
  EndMoves([now](const Move& move) { return move.deadline <= now; }, ClientError::kTimeout);
  if (hand_over_deadline_ <= now) EndHandOver();
}

void Leadership::Stop() {
  campaign_timer_.reset();
  EndMoves([](const Move&) { return true; }, ClientError::kStopped);
  EndHandOver();
}

void Leadership::CampaignSoon() {
  if (raft_.configuration().voters == std::vector<raft::NodeId>{self()}) return raft_.Campaign();
  // Silence means that the whole cluster has just started. If a leader exists, the pre-vote does no harm.
  CampaignAfter(2 * options_.heartbeat_interval, 4 * options_.heartbeat_interval, self());
}

void Leadership::OnPeerDown(raft::NodeId peer) {
  if (peer == raft_.leader()) {
    raft_.LeaderUnreachable();
    // The leader's process is probably dead. The random delay keeps the followers from splitting the vote.
    CampaignAfter(absl::ZeroDuration(), options_.failover_delay, peer);
  }
  if (hand_over_done_ && !peers_.BestSuccessor()) EndHandOver();
}

void Leadership::DropRivals(std::vector<raft::Message>& messages) const {
  if (raft_.role() != raft::Role::kCandidate || campaign_timer_ == nullptr) return;
  const std::vector<raft::NodeId> awaited = raft_.awaited_votes();
  // Until its own vote is synced, Raft refuses pre-votes by itself.
  if (std::ranges::count(awaited, self()) != 0) return;
  if (std::ranges::none_of(awaited, [this](raft::NodeId id) { return peers_.IsUp(id); })) return;
  // A member that has not answered may have missed the request, so it is no rival.
  std::erase_if(messages, [this, &awaited](const raft::Message& one) {
    return one.type == raft::MessageType::kPreVote && one.term > raft_.term() &&
           std::ranges::count(awaited, one.from) == 0;
  });
}

void Leadership::CampaignAfter(absl::Duration low, absl::Duration high, raft::NodeId lost) {
  const auto range_us = static_cast<uint64_t>(absl::ToInt64Microseconds(high - low));
  const auto random_us = static_cast<int64_t>(context_.random.Next() % (range_us + 1));
  campaign_timer_ = loop_.After(low + absl::Microseconds(random_us), [this, lost] {
    if ((raft_.leader() && raft_.leader() != lost) || peers_.IsUp(lost)) return campaign_timer_.reset();
    // Never interrupt an election in which a live member has yet to vote. On slow disks, none would end.
    const bool undecided =
        std::ranges::any_of(raft_.awaited_votes(), [this](raft::NodeId id) { return peers_.IsSelfOrUp(id); });
    // Leave the election to a live member that this one has backed. It may be syncing its vote, and it
    // repeats its campaign if it loses. Raft's timeout ends this wait.
    const bool yields = peers_.IsUp(raft_.backed());
    if (!is_leader() && !undecided && !yields) raft_.Campaign();
    // Members refuse their vote until they notice the loss of the leader.
    CampaignAfter(2 * options_.heartbeat_interval, 4 * options_.heartbeat_interval, raft::NodeId());
    context_.ScheduleDrive();
  });
}

void Leadership::NoteLeader() {
  const raft::NodeId leader = raft_.leader();
  const raft::NodeId before = std::exchange(known_, leader);
  known_term_ = raft_.term();
  if (leader) {
    campaign_timer_.reset();
    ++changes_;
  } else if (before) {
    lost_at_ = loop_.Now();
  }
  if (leader || before) observer_.OnLeader(leader, raft_.term());
  EndMoves([leader](const Move& move) { return move.to == leader; }, ClientError::kOk);
  if (leader && !is_leader()) EndHandOver();
}

bool Leadership::Resign() {
  const raft::NodeId successor = peers_.BestSuccessor();
  if (successor) raft_.TransferLeadership(successor);
  return bool(successor);
}

void Leadership::ResignToBetter(raft::Condition own, raft::LogIndex has) {
  if (const raft::NodeId successor = peers_.SuccessorBetterThan(own, has))
    raft_.TransferLeadership(successor);
}

void Leadership::HandOver(absl::AnyInvocable<void()> done) {
  if (context_.stopped || !Resign()) return done();
  hand_over_done_ = std::move(done);
  hand_over_deadline_ = loop_.Now() + options_.election_timeout;
  context_.ScheduleDrive();
}

void Leadership::EndHandOver() {
  if (hand_over_done_) std::exchange(hand_over_done_, nullptr)();
}

void Leadership::MoveLeader(raft::NodeId to, Kernel::ErrorDone done) {
  if (context_.stopped) return done(ClientError::kStopped);
  if (!is_leader()) return done(ClientError::kNotLeader);
  if (std::ranges::count(raft_.configuration().voters, to) == 0)
    return done(ClientError::kBadLeaderTransferee);
  if (to == self()) return done(ClientError::kOk);
  if (moves_.size() >= options_.max_waiting) return done(ClientError::kTooManyRequests);
  moves_.push_back({to, loop_.Now() + options_.election_timeout * 3, std::move(done)});
  raft_.TransferLeadership(to);
  context_.ScheduleDrive();
}

void Leadership::EndMoves(const std::function<bool(const Move&)>& which, ClientError error) {
  std::vector<Move> ended;
  for (Move& move : std::exchange(moves_, {})) (which(move) ? ended : moves_).push_back(std::move(move));
  for (Move& move : ended) move.done(error);
}

absl::Duration Leadership::TimeWithoutLeader() const {
  // Callers take 0 to mean that a leader exists.
  return known_ ? absl::ZeroDuration() : std::max(loop_.Now() - lost_at_, absl::Nanoseconds(1));
}

}  // namespace cairn::server
