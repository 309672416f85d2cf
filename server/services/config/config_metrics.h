// Dynamic configuration in /metrics. docs/reference/metrics.md lists the series.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_CONFIG_METRICS_H_
#define CAIRN_SERVER_SERVICES_CONFIG_CONFIG_METRICS_H_

#include "server/services/config/watches.h"
#include "server/telemetry/families.h"

namespace cairn::server {

// Since the process began.
struct ConfigStats {
  uint64_t gets = 0;
  uint64_t publications = 0;
  uint64_t refused_publications = 0;  // a conflict, a document, a schema
  uint64_t guard_aborts = 0;          // proposed by this member
  size_t namespaces = 0;
  size_t rollouts = 0;  // that run
  size_t protections = 0;
  int64_t last_emergency_ms = 0;
  RolloutTroubles rollout_troubles;
  size_t missing_secret_keys = 0;  // that releases in use need
  bool ready = false;
  ConfigWatchStats watches;
  v1::ConfigClientCounts clients;  // of all namespaces, without reasons
};

void AddConfigMetrics(const ConfigStats& stats, MetricFamilies* out);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_CONFIG_METRICS_H_
