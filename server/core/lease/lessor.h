// Counts the time of leases. Which leases exist is replicated state (storage::Store); how much of their time
// has passed is counted here, by the leader alone, and only while a quorum goes on confirming it.
//
//   counted time   stands still      runs               stands still        runs
//                  ───────────┬──────●─────●─────●──────────────────●───────●──▶ loop time
//                       BecomeLeader  confirmations ●   a gap (pause, partition)
//
// A lease's deadline is a point on the *counted* time: granted or renewed at T, it is due at T + TTL. A
// confirmation says "still leader of this term at the moment the round began", so between two of them nobody
// else led; where they are further apart than an election timeout (this member was paused or cut off, and its
// clients could not reach it), the gap counts for nothing. Expiry is thus proposed only after a confirmation
// that began past the deadline: a deposed or paused leader can neither renew nor expire.
//
// What is left of a lease survives a change of leader by checkpoints through the log: the log holds the full
// TTL of a lease that is renewed in time, and a remainder of one that is not. A remainder in the log never
// promises less than any client was told: it is rounded up, and a renewal of a lease with a shorter remainder
// in the log (or on its way there) is answered only after an entry has cleared it (Renewal::needs_clear).
//
// The store's own leases (of instances of the registry) get their whole TTL from a new leader when there was
// none for longer than that TTL: whoever renews them could reach nobody meanwhile, and may need as long to
// come back.
//
// An ExpiryPolicy can delay the expiry of a lease that an instance's heartbeats renew. The deadline does not
// move, and the checkpoints go on below zero, so a series of new leaders cannot keep a dead instance.
//
// Thread safety: core loop only. Deterministic: same calls, same answers; Loop is used for Now() alone.
// Survives a crash: nothing; a new leader starts from the store's leases.
#ifndef CAIRN_SERVER_CORE_LEASE_LESSOR_H_
#define CAIRN_SERVER_CORE_LEASE_LESSOR_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/container/node_hash_map.h"
#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "raft/types.h"
#include "server/core/lease/expiry_policy.h"
#include "storage/mvcc/store.h"
#include "storage/ports/types.h"

namespace cairn::server {

class Loop;

class Lessor {
 public:
  struct Options {
    // Confirmations further apart than this leave the time between them uncounted.
    absl::Duration election_timeout = absl::Seconds(1);
    // The remainder of a lease that goes unrenewed is written to the log first after 2/5 of its TTL (clients
    // renew after a third), then again and again after a quarter of what is left; each step is kept within
    // these two.
    absl::Duration min_checkpoint_step = absl::Seconds(2);
    absl::Duration max_checkpoint_step = absl::Seconds(60);
    // Most leases in one LeaseExpire or LeaseCheckpoint.
    size_t max_leases_per_command = 1000;
    // Asked when a lease is due. The lease gets this much more time, once after each renewal. May be null.
    std::function<absl::Duration(storage::LeaseId)> grace = nullptr;
  };

  struct Renewal {
    int64_t ttl_s = 0;         // the granted TTL; 0 = no such lease, or its expiry has been proposed
    bool needs_clear = false;  // answer only after LeaseCheckpoint{id, 0} has been applied
  };

  struct Time {
    int64_t ttl_s = -1;  // whole seconds left, rounded down; -1 = no such lease
    int64_t granted_ttl_s = 0;
  };

  struct Remaining {
    storage::LeaseId id;
    int64_t remaining_ttl_s = 0;  // Never 0. A negative number is the delay so far.
  };

  Lessor(Loop& loop, const Options& options);

  Lessor(const Lessor&) = delete;
  Lessor& operator=(const Lessor&) = delete;

  // --- What happens to this member ---

  // After each apply, leader or not.
  void OnLeaseChanges(std::span<const storage::LeaseChange> changes);

  // This member leads and its term's first entry has been applied: count on from what the log says of each
  // lease. `without_leader`: for how long before that no leader had a quorum, as far as is known here.
  void BecomeLeader(raft::Term term, std::span<const storage::LeaseInfo> leases,
                    absl::Duration without_leader);

  // Forgets everything, marks of proposed expiries included.
  void StepDown();

  // A quorum has confirmed this leader in a round that began at `at` (Loop::Now() then). Rounds follow each
  // other: the next begins only when this one is over.
  void QuorumConfirmed(absl::Duration at);

  bool leading() const { return leading_; }
  raft::Term term() const { return term_; }  // of BecomeLeader; 0 while not leading

  // --- What the leader does; only while leading() ---

  // Finds out which of the newest leases belong to heartbeats. Called at each tick.
  void ClassifySome();

  // Leases that are due and not yet given out, at most max_leases_per_command: call again while there are
  // any. They are marked: no longer renewed, and given out once. They go when LeaseExpire{term()} is applied.
  std::vector<storage::LeaseId> TakeExpired();
  // The proposal of `ids` was refused at once (a full queue): they are due again.
  void ExpiryRefused(std::span<const storage::LeaseId> ids);

  // Remainders to be written with LeaseCheckpoint{term()}, at most max_leases_per_command: call again while
  // there are any.
  std::vector<Remaining> TakeCheckpoints();
  // The proposal was refused at once: they are tried again a step later.
  void CheckpointRefused(std::span<const Remaining> leases);

  // To be called after a quorum confirmation begun when the keep-alive had arrived.
  Renewal Renew(storage::LeaseId id);

  Time TimeToLive(storage::LeaseId id) const;

  size_t lease_count() const { return leases_.size(); }
  size_t awaited() const { return policy_ == nullptr ? 0 : policy_->awaited(); }

  // --- For the policy ---

  // `policy` is borrowed. Without one, every lease expires on time.
  void SetPolicy(ExpiryPolicy* policy);
  ExpiryPolicy* policy() { return policy_; }
  absl::Duration counted() const { return counted_; }
  // Returns nothing for a lease that is gone, and on a member that does not lead.
  std::optional<LeaseTimes> TimesOf(storage::LeaseId id) const;
  // Visits the leases that are known to belong to heartbeats, in no order. `visit` may call Reconsider().
  void VisitHeartbeats(absl::FunctionRef<void(storage::LeaseId, const LeaseTimes&)> visit) const;
  // Ends the wait of a due lease. The lessor then asks the policy again.
  void Reconsider(storage::LeaseId id);

 private:
  // A point on the counted time; the origin is BecomeLeader.
  using Point = absl::Duration;
  using Schedule = absl::btree_set<std::pair<Point, storage::LeaseId>>;

  struct Lease {
    int64_t granted_ttl_s = 0;
    Point deadline;
    Point checkpoint_due;
    // Where it stands in the schedules: never after the points above, unless its expiry is delayed. A renewal
    // moves the points only; the place is mended when its turn comes, so that a renewal costs no more than a
    // look-up.
    Point expiry_place;
    Point checkpoint_place;
    SignsOfLife life;
    std::optional<bool> is_heartbeat;  // empty until the lease is classified
    bool expiring = false;             // given out by TakeExpired
    bool had_grace = false;            // since the last renewal
    bool shorter_in_log = false;       // the last checkpoint applied left less than the full TTL
    uint32_t checkpoints_pending = 0;  // remainders given out and not applied yet
  };

  static LeaseTimes TimesOfLease(const Lease& lease);
  bool IsHeartbeat(storage::LeaseId id, Lease& lease) const;
  // A new leader has not classified all leases yet, and nearly all internal ones belong to heartbeats.
  bool MayBeHeartbeat(storage::LeaseId id, const Lease& lease) const;
  // Returns the time until which a due lease waits. That time may have passed.
  Point DelayedUntil(storage::LeaseId id, Lease& lease);
  void PlaceExpiry(storage::LeaseId id, Lease& lease, Point place);

  // The counted time if this moment were confirmed: no later confirmation makes the present an earlier point.
  Point Present() const;
  void Add(storage::LeaseId id, int64_t granted_ttl_s, int64_t remaining_ttl_s);
  void Remove(storage::LeaseId id);
  // `unit` kept within the two limits of the options.
  absl::Duration CheckpointStep(absl::Duration unit) const;

  Loop& loop_;
  const Options options_;
  ExpiryPolicy* policy_ = nullptr;

  bool leading_ = false;
  raft::Term term_;
  Point counted_;                                        // confirmed so far
  absl::Duration anchor_;                                // the loop time at which counted_ was reached
  absl::node_hash_map<storage::LeaseId, Lease> leases_;  // Empty slots of a flat map would be large.
  Schedule by_expiry_;                                   // every lease that is not expiring
  Schedule by_checkpoint_;                               // every lease that is not expiring
  std::deque<storage::LeaseId> unclassified_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_LEASE_LESSOR_H_
