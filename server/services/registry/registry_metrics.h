// The registry's series of /metrics.
#ifndef CAIRN_SERVER_SERVICES_REGISTRY_REGISTRY_METRICS_H_
#define CAIRN_SERVER_SERVICES_REGISTRY_REGISTRY_METRICS_H_

#include "server/services/registry/registry_service.h"
#include "server/telemetry/families.h"

namespace cairn::server {

void AddRegistryMetrics(const RegistryStats& stats, MetricFamilies* out);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_REGISTRY_REGISTRY_METRICS_H_
