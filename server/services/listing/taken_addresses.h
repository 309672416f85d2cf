// Ends the hold of a failed instance when a newer instance of its namespace has its address and port. Callers
// would otherwise be sent to another service.
//
// Services may share a port, so only an instance that came after the last sign of life takes an address.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_LISTING_TAKEN_ADDRESSES_H_
#define CAIRN_SERVER_SERVICES_LISTING_TAKEN_ADDRESSES_H_

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>

#include "absl/container/btree_set.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "common/lifetime.h"
#include "server/services/registry/registry_service.h"

namespace cairn::server {

// One hash of the namespace, the address, the number and the transport for each port of the instance.
using Places = absl::InlinedVector<uint64_t, 2>;
Places PlacesOf(const v1::Instance& instance);

class TakenAddresses {
 public:
  TakenAddresses(MemberKernel& kernel, RegistryService& registry) : kernel_(kernel), registry_(registry) {}

  void OnChanged(const InstanceChanged& change);
  void OnRebuilt();
  // Call this every second.
  void Tick();

  // True if the address was taken during this silence.
  bool IsTaken(const v1::Instance& instance, absl::Duration silent_for) const;
  // The coming failure of the instance is not held.
  void PreventHold(const v1::Instance& instance);

 private:
  using Place = uint64_t;
  struct Arrival {
    absl::Duration at;
    Place own;  // a hash of the place and the name of its instance
  };
  struct Taken {
    internal::InstanceKey key;
    absl::Duration until;
    bool is_known_to_all;  // Only the leader acts then.
  };

  void Remember(Place place, Place own);
  void Note(const std::string& record_key, bool is_known_to_all);
  void ProposeSoon();
  void Propose();

  MemberKernel& kernel_;
  RegistryService& registry_;
  absl::flat_hash_map<Place, Arrival> taken_at_;  // also has `own` of failed instances that were removed
  std::deque<std::pair<Place, absl::Duration>> arrivals_;  // the oldest first
  absl::btree_set<std::pair<Place, std::string>> failed_;  // with the keys of their records
  std::map<std::string, Taken> taken_;
  std::unique_ptr<Timer> soon_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_LISTING_TAKEN_ADDRESSES_H_
