#include "server/api/registry/registry_routes.h"

#include "server/api/registry/registry_events.h"
#include "server/wire/http/message_routes.h"

namespace cairn::server {

void RegisterRegistryRoutes(HttpRouter& router, Registry& registry) {
  MessageRoutes<Registry> routes(router, registry, "/v1/registry/",
                                 "docs/openapi/registry.yaml describes what is wanted");
  routes.Change("register", &Registry::Register, kMaxRegistryBodyBytes);
  routes.Change("heartbeat", &Registry::Heartbeat, kMaxRegistryBodyBytes);
  routes.Change("deregister", &Registry::Deregister, kMaxRegistryBodyBytes);
  routes.Change("drain", &Registry::Drain);
  routes.Change("set-status", &Registry::SetStatus);
  routes.Read("discover", &Registry::Discover);
  routes.Read("pick", &Registry::Pick);
  routes.Read("services", &Registry::ListServices);
  routes.Read("subscribers", &Registry::Subscribers);
  router.Add("GET", "/v1/registry/watch", RegistryEvents(registry));
}

}  // namespace cairn::server
