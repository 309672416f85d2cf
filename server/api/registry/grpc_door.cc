#include "server/api/registry/grpc_door.h"

#include <memory>

#include "proto/cairn/v1/registry.pb.h"
#include "server/api/shared/service_door.h"

namespace cairn::server {

void RegisterRegistryDoor(rpc::Server& server, Registry& registry,
                          const std::shared_ptr<LeaderNeeds>& needs) {
  AddMethod(server, registry, "/cairn.v1.Registry/Register", &Registry::Register);
  AddMethod(server, registry, "/cairn.v1.Registry/Heartbeat", &Registry::Heartbeat);
  AddMethod(server, registry, "/cairn.v1.Registry/Deregister", &Registry::Deregister);
  AddMethod(server, registry, "/cairn.v1.Registry/Drain", &Registry::Drain);
  AddMethod(server, registry, "/cairn.v1.Registry/SetStatus", &Registry::SetStatus);
  AddMethod(server, registry, "/cairn.v1.Registry/Discover", &Registry::DiscoverEncoded);
  AddMethod(server, registry, "/cairn.v1.Registry/Pick", &Registry::Pick);
  AddMethod(server, registry, "/cairn.v1.Registry/ListServices", &Registry::ListServices);
  AddMethod(server, registry, "/cairn.v1.Registry/Subscribers", &Registry::Subscribers);
  AddWatch<cairn::v1::WatchRequest>(server, registry, "/cairn.v1.Registry/Watch", needs);
}

}  // namespace cairn::server
