#include "server/core/node/spare_followers.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace cairn::server {
namespace {

// How much later a spare follower may apply an entry, and so tell its watchers.
constexpr absl::Duration kLongestLag = absl::Milliseconds(2);
constexpr absl::Duration kLongestSlack = absl::Microseconds(500);
// More than this leaves at once, because a larger message saves little.
constexpr size_t kMostHeldBytes = 64 << 10;

// State hashes and the like may wait with the entries.
bool HasNoCalls(const PeerBatch& batch) {
  return batch.refused.empty() && batch.lease_calls.empty() && batch.lease_answers.empty() &&
         batch.snapshots.empty() && batch.member_check_answers.empty() && batch.queries.empty() &&
         batch.query_answers.empty();
}

}  // namespace

void SpareFollowers::OnAppended(std::span<const raft::NodeId> origins) {
  const absl::Duration now = loop_.Now();
  appended_ = raft_.last_index();
  synced_at_.reset();
  committed_ = false;
  for (raft::NodeId origin : origins) {
    if (origin == self()) continue;
    Follower& follower = followers_[origin];
    follower.needs_entry = follower.needs_commit = appended_;
  }
  holding_ = now - std::exchange(appended_at_, now) < kLongestLag + slack_ && ChooseQuorum();
  timer_.Cancel();
}

bool SpareFollowers::ChooseQuorum() {
  const raft::Configuration& configuration = raft_.configuration();
  if (configuration.joint() || raft_.configuration_pending()) return false;
  // A follower that is slow, distant or gone has not acknowledged all that it was sent.
  std::vector<Follower*> prompt;
  for (const raft::PeerStatus& peer : raft_.peers()) {
    Follower& follower = followers_[peer.id];
    if (!peer.learner && peer.replicating && peer.match >= follower.sent) prompt.push_back(&follower);
  }
  const size_t needed = configuration.voters.size() / 2;
  if (prompt.size() < needed) return false;
  // The origins get the entry anyway. Next come the followers that have waited longest.
  std::ranges::stable_sort(prompt, {}, [this](const Follower* follower) {
    return std::pair(follower->needs_entry != appended_, follower->sent);
  });
  for (size_t i = 0; i < needed; ++i) prompt[i]->needs_entry = appended_;
  return true;
}

void SpareFollowers::Drive() {
  if (!appended_ || committed_ || log_writer_.persisted() < appended_) return;
  const absl::Duration now = loop_.Now();
  if (!synced_at_) synced_at_ = now;
  if (raft_.commit() < appended_) return;
  committed_ = true;
  slack_ = std::min(now - *synced_at_, kLongestSlack);
}

bool SpareFollowers::MayHold(const Follower& follower, const PeerBatch& outbox) const {
  // A later entry is Raft's own, such as a change of the configuration.
  if (!holding_ || raft_.last_index() != appended_ || raft_.transferring()) return false;
  if (follower.sent < follower.needs_entry || follower.told_commit < follower.needs_commit) return false;
  if (outbox.raft.empty() || !HasNoCalls(outbox)) return false;
  size_t bytes = 0;
  for (const raft::Message& message : outbox.raft) {
    if (message.type != raft::MessageType::kAppend) return false;
    for (const raft::Entry& entry : message.entries) bytes += entry.size_bytes();
  }
  return bytes <= kMostHeldBytes;
}

bool SpareFollowers::Holds(raft::NodeId id, const PeerBatch& outbox) {
  if (!appended_) return false;
  Follower& follower = followers_[id];
  if (MayHold(follower, outbox)) {
    const bool has_commit = outbox.raft.back().commit > follower.told_commit;
    const absl::Duration hold = has_commit ? kLongestLag : kLongestLag + slack_;
    follower.due = std::min(follower.due, loop_.Now() + hold);
    if (timer_.WaitsUntil(follower.due)) return true;
  }
  follower.due = absl::InfiniteDuration();
  for (const raft::Message& message : outbox.raft) {
    if (message.type != raft::MessageType::kAppend) continue;
    follower.sent = message.index + message.entries.size();
    follower.told_commit = message.commit;
  }
  return false;
}

void SpareFollowers::Reset() {
  followers_.clear();
  appended_ = raft::LogIndex();
  holding_ = false;
  timer_.Cancel();
}

}  // namespace cairn::server
