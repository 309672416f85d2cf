#include "server/core/node/stall_watch.h"

#include <utility>

namespace cairn::server {
namespace {

// In election timeouts. A shorter stall ends by itself too often to be worth a line in the log.
constexpr int kStandingStillAfter = 3;

}  // namespace

void StallWatch::Tick(absl::Duration now) {
  using enum raft::Condition;
  const absl::Duration timeout = options_.election_timeout;
  const absl::Duration sync_time = log_writer_.SyncTime(now);
  // A follower reports a refusing state sooner than a leader resigns for one. If all states refuse writes at
  // once, the leader then knows that nobody is better off.
  const bool is_stalled = sync_time >= timeout || applier_.Stalls(timeout / 4, now);
  raft_.SetCondition(integrity_.quarantined() ? kQuarantined : is_stalled ? kStalled : kFit);
  const absl::Duration limit = kStandingStillAfter * timeout;
  const bool stands_still = sync_time >= limit || applier_.Stalls(limit, now);
  if (std::exchange(stands_still_, stands_still) != stands_still)
    observer_.OnStandingStill(self(), stands_still);
  ResignIfWorseOff(now);
  WatchFollowers(now);
}

void StallWatch::ResignIfWorseOff(absl::Duration now) {
  if (!is_leader() || raft_.transferring()) return;
  if (integrity_.quarantined()) return leadership_.ResignToBetter(raft::Condition::kQuarantined, {});
  const absl::Duration limit = options_.election_timeout / 2;
  // A stalled leader still serves its followers' writes. A successor that must first catch up would stop
  // them.
  if (log_writer_.Stalls(limit) || applier_.Stalls(limit, now))
    leadership_.ResignToBetter(raft::Condition::kStalled, raft_.commit());
}

void StallWatch::WatchFollowers(absl::Duration now) {
  std::map<raft::NodeId, Suspect> before = std::exchange(suspects_, {});
  for (const raft::PeerStatus& peer : raft_.peers()) {
    if (!peers_.IsUp(peer.id) || !peers_.MayExchange(peer.id)) continue;
    Suspect suspect = before.try_emplace(peer.id, Suspect{now}).first->second;
    if (peer.active && peer.condition != raft::Condition::kStalled) {
      if (suspect.is_reported) observer_.OnStandingStill(peer.id, false);
      continue;
    }
    // The follower has been stalled or silent for an election timeout before it becomes a suspect.
    const bool is_due = now - suspect.since >= (kStandingStillAfter - 1) * options_.election_timeout;
    if (is_due && !std::exchange(suspect.is_reported, true)) observer_.OnStandingStill(peer.id, true);
    suspects_[peer.id] = suspect;
  }
}

}  // namespace cairn::server
