// Knows how instances have used each address and port of a namespace. It tells a newcomer that has taken the
// port of a dead instance from services that share one.
//
// Thread safety: the core loop's thread. All times are the loop's.
#ifndef CAIRN_SERVER_SERVICES_HEALTH_PORT_USERS_H_
#define CAIRN_SERVER_SERVICES_HEALTH_PORT_USERS_H_

#include <cstdint>

#include "absl/container/flat_hash_map.h"
#include "absl/time/time.h"
#include "server/services/registry/catalog.h"

namespace cairn::server {

class PortUsers {
 public:
  void OnChanged(const InstanceChanged& change, absl::Duration now);
  void OnRebuilt(const Catalog& catalog);

  // True if another instance has come to the instance's first port after `last_life`, and no two were healthy
  // there before the instance was found gone.
  bool HasNewcomer(const v1::Instance& instance, absl::Duration last_life, absl::Duration gone_at) const;
  // The same for a member that has not run the check before the failure. It must have seen the failure.
  bool HasNewcomerSinceFailure(const v1::Instance& instance) const;
  // For an instance whose address is taken: true if any other instance still has its first port.
  bool IsInUse(const v1::Instance& instance) const { return UseOfFirstPort(instance) != nullptr; }

 private:
  // Instances whose address is taken do not count.
  struct Use {
    int32_t instances = 0;
    int32_t healthy = 0;
    absl::Duration arrived_at = -absl::InfiniteDuration();  // of the latest instance
    absl::Duration shared_at = absl::InfiniteDuration();    // when two were first healthy together
    absl::Duration failed_at = absl::InfiniteDuration();    // of a healthy one that has not registered since
  };

  const Use* UseOfFirstPort(const v1::Instance& instance) const;

  absl::flat_hash_map<uint64_t, Use> uses_;  // by PlacesOf()
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_HEALTH_PORT_USERS_H_
