// Decides whether an instance whose TTL has run out leaves the list of healthy instances now, and says why.
// All times are the leader's counted time.
//
// Thread safety: pure functions.
#ifndef CAIRN_SERVER_SERVICES_LISTING_EXPIRY_VERDICT_H_
#define CAIRN_SERVER_SERVICES_LISTING_EXPIRY_VERDICT_H_

#include <cstddef>
#include <cstdint>

#include "absl/time/time.h"
#include "server/core/lease/expiry_policy.h"
#include "server/services/listing/limits.h"

namespace cairn::server {

// What the listed instances of one service show.
struct ServiceLife {
  absl::Duration any_seen_at = listing_limits::kNever;
  absl::Duration enough_seen_at = listing_limits::kNever;  // LiveSiblingsNeeded() have been seen since then.
  SignsOfLife newest = {};                                 // of the instance that has registered last
  absl::Duration all_due_at = listing_limits::kNever;
  absl::Duration period = {};  // the longest TTL
  size_t instances = 0;
  size_t listed = 0;
};

struct ExpiryFacts {
  absl::Duration now;
  LeaseTimes own;
  absl::Duration longest_delay;
  bool has_session = false;  // A lock depends on the instance.
  absl::Duration fresh_ttl_ends = listing_limits::kNever;
  bool address_is_taken = false;
  ServiceLife service = {};
  absl::Duration fleet_wait_ends = listing_limits::kNever;
  bool store_can_hold = false;
  bool hold_is_ready = false;  // The store expects the failures of this service.
};

// In the order of the rules.
enum class ExpiryReason : uint8_t {
  kDelayIsOver = 1,
  kSessionNeedsExactTime,
  kMemberWasLost,
  kAddressIsTaken,
  kReplaced,
  kSiblingsLive,
  kFleetIsSilent,
  kTooFewLive,
  kCannotBeHeld,
  kHoldIsReady,
  kSiblingsAreNotDue,
  kNeedsHold,
};

struct ExpiryVerdict {
  ExpiryReason reason;
  bool waits = false;
  absl::Duration until = listing_limits::kNever;  // The wait ends then at the latest.
};

ExpiryVerdict JudgeExpiry(const ExpiryFacts& facts);

// When the instance has shown life for the last time. A new leader can only estimate it.
absl::Duration LastLifeOf(const LeaseTimes& own);
// When its missed heartbeat was surely due. Earlier life of a sibling proves nothing, because an outage may
// have begun after it.
absl::Duration MissedAt(const LeaseTimes& own);

struct ReasonText {
  const char* rule;  // the name of a wait in the API; empty for a reason to leave
  const char* sentence;
};
ReasonText TextOf(ExpiryReason reason);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_LISTING_EXPIRY_VERDICT_H_
