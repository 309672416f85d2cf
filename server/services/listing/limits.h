// The thresholds that decide how long a silent instance stays listed. docs/reference/registry.md states the
// rules.
#ifndef CAIRN_SERVER_SERVICES_LISTING_LIMITS_H_
#define CAIRN_SERVER_SERVICES_LISTING_LIMITS_H_

#include <algorithm>
#include <cstddef>

#include "absl/time/time.h"

namespace cairn::server::listing_limits {

inline constexpr absl::Duration kNever = -absl::InfiniteDuration();

// In a smaller service, any failure would be a mass failure.
inline constexpr size_t kFewestToHold = 3;
// Fewer instances can easily die together, for example with their host.
inline constexpr size_t kFewestInMassFailure = 20;
// This many late instances show that clients are queueing for the members.
inline constexpr size_t kCrowd = 100;
// Instances of one program register within this time of each other.
inline constexpr absl::Duration kRegisteredTogether = absl::Seconds(1);
// A proposed hold reaches the store within this time.
inline constexpr absl::Duration kTimeToProposeHold = absl::Seconds(2);

// The silence after which an instance is late. Clients renew after a third of their TTL, so a live one is
// never silent for 3/5 of it. A client that is known to be slower gets 10% more than its own `interval`.
inline absl::Duration LateAfter(absl::Duration ttl, absl::Duration interval = absl::ZeroDuration()) {
  return std::clamp(interval * 11 / 10, ttl * 3 / 5, ttl);
}

// True if a heartbeat after this gap returns from an outage. A slow client gets 25% here, because its jitter
// would otherwise make each heartbeat a return, and it could never show that its network works.
inline bool EndsSilence(absl::Duration gap, absl::Duration ttl, absl::Duration interval) {
  return gap >= ttl || gap > std::max(LateAfter(ttl), interval * 5 / 4);
}

// The lessor writes the first checkpoint of a silent lease after this time.
inline absl::Duration FirstCheckpointAfter(absl::Duration ttl) { return ttl * 2 / 5; }

// How many live siblings show that a silent instance is dead. One is enough, unless over 90% of the listed
// instances would leave in a mass failure. The few that bypass a broken proxy could not bear all traffic.
inline size_t LiveSiblingsNeeded(size_t listed) {
  return listed <= kFewestInMassFailure ? 1 : std::min(listed - kFewestInMassFailure + 1, (listed + 9) / 10);
}

}  // namespace cairn::server::listing_limits

#endif  // CAIRN_SERVER_SERVICES_LISTING_LIMITS_H_
