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

// Of the calls that take batches.
inline constexpr size_t kMaxRegistryBodyBytes = 2 << 20;
inline constexpr char kRegistryHint[] = "docs/openapi/registry.yaml describes what is wanted";

// `registry` and `worker` outlive the router.
void RegisterRegistryRoutes(HttpRouter& router, Registry& registry, JsonWorkers workers);

// `Past` is ServiceHistory, or a test's stand-in.
template <typename Past>
void RegisterHistoryRoutes(HttpRouter& router, Past& history, JsonWorkers workers) {
  MessageRoutes<Past> routes(router, history, workers, "/v1/registry/", kRegistryHint);
  routes.Read("history", Rule::kServiceList, &Past::History);
  routes.Read("inspect", Rule::kServiceRead, &Past::Inspect);
}

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_REGISTRY_REGISTRY_ROUTES_H_
