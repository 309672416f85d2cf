// /v1/registry/…: the registry's API (proto/cairn/v1/registry.proto) over HTTP and JSON. Of each call a POST
// takes the request message; those that read can also be asked by GET with a query.
// docs/openapi/registry.yaml describes every path.
//
//   POST      register heartbeat deregister drain set-status
//   POST, GET discover pick services subscribers
//   GET       watch: server-sent events (watch_events.h)
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_REGISTRY_REGISTRY_ROUTES_H_
#define CAIRN_SERVER_API_REGISTRY_REGISTRY_ROUTES_H_

#include <cstddef>

#include "server/services/registry/registry.h"
#include "server/wire/http/http_router.h"
#include "server/wire/http/message_routes.h"

namespace cairn::server {

class ServiceHistory;

// Of the calls that take batches.
inline constexpr size_t kMaxRegistryBodyBytes = 2 << 20;

// `registry` and `worker` outlive the router.
void RegisterRegistryRoutes(HttpRouter& router, Registry& registry, JsonWorkers workers);
void RegisterHistoryRoutes(HttpRouter& router, ServiceHistory& history, JsonWorkers workers);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_REGISTRY_REGISTRY_ROUTES_H_
