// Decides when the expiries of instances wait, because most instances with one TTL have fallen silent.
// A broken proxy or network is then more likely than the death of all of them.
//
//          an instance is due,                 one TTL after most are back,
//          and most are silent                 or after the longest wait
//   normal ──────────────────▶ waiting ──────────────────────────────────▶ spent
//     ▲                                                                      │
//     └─────────────────────── at most half are silent ──────────────────────┘
//
// Each TTL has its own state. All times are the lessor's counted time.
//
// Thread safety: none.
#ifndef CAIRN_SERVER_SERVICES_LISTING_MASS_SILENCE_H_
#define CAIRN_SERVER_SERVICES_LISTING_MASS_SILENCE_H_

#include <cstddef>
#include <optional>

#include "absl/container/btree_map.h"
#include "absl/container/flat_hash_map.h"
#include "absl/time/time.h"
#include "server/services/listing/limits.h"

namespace cairn::server {

class MassSilence {
 public:
  struct Count {
    size_t instances = 0;
    size_t silent = 0;
    // When the first instance of an outage is due, all others have been silent for two thirds of their TTL.
    void Add(absl::Duration time_left, absl::Duration ttl) {
      ++instances;
      if (ttl - time_left >= listing_limits::LateAfter(ttl)) ++silent;
    }
    bool is_mostly_silent() const { return 2 * silent > instances; }
  };
  using Counts = absl::flat_hash_map<absl::Duration, Count>;  // by TTL

  explicit MassSilence(absl::Duration longest_wait) : longest_wait_(longest_wait) {}

  // Returns true if a wait has ended.
  bool Update(Counts counts, absl::Duration now);
  // An instance is due, which may begin a wait. Returns WaitEnds().
  absl::Duration OnDue(absl::Duration ttl, absl::Duration now);

  // The latest end of the wait, or listing_limits::kNever if instances with this TTL do not wait.
  absl::Duration WaitEnds(absl::Duration ttl) const;
  // False while some TTL is not in the normal state. Update() must then be called regularly.
  bool is_normal() const { return states_.empty(); }
  // The silent instances whose expiry waits.
  size_t awaited() const;

 private:
  struct State {
    absl::Duration latest_end;
    std::optional<absl::Duration> back_since = {};
    bool is_spent = false;
  };

  Count CountOf(absl::Duration ttl) const;
  bool MostAreSilent(absl::Duration ttl) const { return CountOf(ttl).is_mostly_silent(); }

  absl::Duration longest_wait_;
  Counts counts_;
  Count total_;
  absl::btree_map<absl::Duration, State> states_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_LISTING_MASS_SILENCE_H_
