// Is this member well? As etcd answers it, for load balancers, Kubernetes and people:
//
//   /health   {"health":"true","reason":""}, or 503 with the reason: an alarm (but those named by ?exclude=),
//             no leader, a read that fails. ?serializable=true asks about this member alone.
//   /livez    Is the process of use? If not, a restart may help. Check: serializable_read.
//   /readyz   Should clients be sent here? Checks: data_corruption, serializable_read, linearizable_read,
//             non_learner, peer_connections.
//
// CORRUPT counts only when it stops the whole cluster: a member whose data differs fails by its own reads,
// and the others are well.
//
// /livez and /readyz answer "ok", or 503 with a line for each check; ?verbose shows the lines always,
// ?exclude=CHECK leaves one out, /readyz/CHECK asks for one alone.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_METRICS_HEALTH_H_
#define CAIRN_SERVER_API_METRICS_HEALTH_H_

#include <cstdint>
#include <memory>

#include "server/core/kernel/kernel.h"
#include "server/wire/http/http_router.h"

namespace cairn::server {

struct HealthStats {
  uint64_t healthy = 0;  // answers of /health
  uint64_t unhealthy = 0;
};

// `kernel` outlives the router. The answer counts as long as the router lives.
std::shared_ptr<const HealthStats> RegisterHealth(HttpRouter& router, Kernel& kernel);

// /version: the API's, and this program's.
void RegisterVersion(HttpRouter& router);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_METRICS_HEALTH_H_
