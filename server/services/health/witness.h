// A live sibling is a witness: it shows that members can see life, so a silent instance is really dead.
// ttl_witnesses.h and check_witnesses.h look for witnesses.
#ifndef CAIRN_SERVER_SERVICES_HEALTH_WITNESS_H_
#define CAIRN_SERVER_SERVICES_HEALTH_WITNESS_H_

#include <algorithm>
#include <cstddef>
#include <string>

#include "proto/internal/registry.pb.h"
#include "server/services/registry/catalog.h"
#include "storage/tables/registry/instance_record.h"

namespace cairn::server {

// In a smaller service, any failure would be a mass failure.
inline constexpr size_t kFewestToHold = 3;

// One witness is enough, unless over nine tenths of the listed instances, and at least 20, would leave. The
// few that bypass a broken proxy could not bear all traffic.
inline size_t WitnessesNeeded(size_t listed) {
  return listed <= 20 ? 1 : std::min(listed - 19, (listed + 9) / 10);
}

inline bool IsListed(const CatalogInstance& instance) { return storage::IsHealthy(instance.shown.state()); }
inline bool IsListedOnMerit(const CatalogInstance& instance) {
  return IsListed(instance) && !instance.shown.held();
}

inline ServiceName ServiceNameOf(const v1::Instance& instance) {
  return {instance.namespace_(), instance.service()};
}

inline internal::InstanceKey KeyOfGeneration(const v1::Instance& instance) {
  internal::InstanceKey key;
  key.set_namespace_(instance.namespace_());
  key.set_service(instance.service());
  key.set_id(instance.id());
  key.set_generation(instance.generation());
  return key;
}

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_HEALTH_WITNESS_H_
