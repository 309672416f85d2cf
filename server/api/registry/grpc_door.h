// cairn.v1.Registry (proto/cairn/v1/registry.proto) over gRPC. Learners serve it too, as far as they can:
// stale reads and watches.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_REGISTRY_GRPC_DOOR_H_
#define CAIRN_SERVER_API_REGISTRY_GRPC_DOOR_H_

#include <memory>

#include "server/core/kernel/leader_needs.h"
#include "server/services/registry/registry.h"
#include "server/wire/rpc/server.h"

namespace cairn::server {

// `registry` outlives the server's handlers and every call under way. `needs`: of watches that ask for a
// leader.
void RegisterRegistryDoor(rpc::Server& server, Registry& registry, const std::shared_ptr<LeaderNeeds>& needs);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_REGISTRY_GRPC_DOOR_H_
