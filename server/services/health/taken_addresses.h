// Ends the hold of a failed instance when a newer instance of its namespace has its address and port. Callers
// would otherwise be sent to another service.
//
// Services may share a port, so only an instance that came after the last sign of life takes an address.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_HEALTH_TAKEN_ADDRESSES_H_
#define CAIRN_SERVER_SERVICES_HEALTH_TAKEN_ADDRESSES_H_

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "absl/container/btree_set.h"
#include "absl/container/flat_hash_map.h"
#include "common/lifetime.h"
#include "server/services/registry/registry_service.h"

namespace cairn::server {

class TakenAddresses {
 public:
  TakenAddresses(MemberKernel& kernel, RegistryService& registry) : kernel_(kernel), registry_(registry) {}

  void OnChanged(const InstanceChanged& change);
  void OnRebuilt();
  // Call this every second.
  void Tick();

  // Returns true if the address was taken during this silence. The coming failure is then not held.
  bool NoteIfTaken(const v1::Instance& instance, absl::Duration silent_for);

 private:
  using Place = uint64_t;  // a hash of the namespace, the address, the port and its transport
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

#endif  // CAIRN_SERVER_SERVICES_HEALTH_TAKEN_ADDRESSES_H_
