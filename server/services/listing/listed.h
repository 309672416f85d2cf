// Small questions about an instance of the catalog.
#ifndef CAIRN_SERVER_SERVICES_LISTING_LISTED_H_
#define CAIRN_SERVER_SERVICES_LISTING_LISTED_H_

#include <algorithm>
#include <cstdint>

#include "absl/container/inlined_vector.h"
#include "proto/internal/registry.pb.h"
#include "server/services/registry/catalog.h"
#include "storage/tables/registry/instance_record.h"

namespace cairn::server {

inline bool IsListed(const CatalogInstance& instance) { return storage::IsHealthy(instance.shown.state()); }
inline bool IsListedOnMerit(const CatalogInstance& instance) {
  return IsListed(instance) && !instance.shown.held();
}

inline uint32_t HealthyOnMerit(const CatalogService& service) {
  return static_cast<uint32_t>(service.healthy - std::min(service.healthy, service.held));
}

// A lease that has run out appears as 0.
inline absl::InlinedVector<int64_t, 2> HeartbeatLeasesOf(const CatalogInstance& instance) {
  absl::InlinedVector<int64_t, 2> leases;
  if (instance.lease != 0) leases.push_back(instance.shown.expired() ? 0 : instance.lease);
  for (const CatalogTtlCheck& check : instance.ttl_checks) leases.push_back(check.lease);
  return leases;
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

#endif  // CAIRN_SERVER_SERVICES_LISTING_LISTED_H_
