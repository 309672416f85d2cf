// Connects the lessor, which knows the times of heartbeats, with the registry, which knows whose they are.
// All times are the leader's counted time.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_LOOP_EXPIRY_JUDGE_H_
#define CAIRN_SERVER_LOOP_EXPIRY_JUDGE_H_

#include <cstddef>
#include <optional>

#include "absl/time/time.h"
#include "storage/ports/types.h"

namespace cairn::server {

// A time is infinitely long ago if this leader has not seen the event.
struct SignsOfLife {
  absl::Duration granted_at = -absl::InfiniteDuration();
  absl::Duration seen_at = -absl::InfiniteDuration();      // the grant, or the last heartbeat
  absl::Duration returned_at = -absl::InfiniteDuration();  // the last heartbeat that ended a silence
  absl::Duration interval = {};                            // between two heartbeats
};

class HeartbeatClock {
 public:
  struct Times : SignsOfLife {
    absl::Duration ttl;
    absl::Duration deadline;
  };

  virtual ~HeartbeatClock() = default;
  virtual absl::Duration counted() const = 0;
  // Returns nothing for a lease that is gone, and on a member that does not lead.
  virtual std::optional<Times> TimesOf(storage::LeaseId id) const = 0;
  // Ends the wait of a due lease. The lessor then asks the judge again.
  virtual void Reconsider(storage::LeaseId id) = 0;
};

// The lessor asks about each due lease of heartbeats.
class ExpiryJudge {
 public:
  virtual ~ExpiryJudge() = default;
  // True if the silence must be the instance's own fault. Its lease then expires, even in a silent fleet.
  virtual bool IsDead(storage::LeaseId id) = 0;
  // Follows IsDead(), unless the fleet waits. True delays the expiry until Reconsider(), or the longest
  // delay.
  virtual bool WaitsForSiblings(storage::LeaseId id) = 0;
  // How many instances wait, although a few of their siblings are alive.
  virtual size_t awaited() const = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_LOOP_EXPIRY_JUDGE_H_
