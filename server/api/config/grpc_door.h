// cairn.v1.Config (proto/cairn/v1/config.proto) over gRPC. Learners serve it too, as far as they can: stale
// reads and watches.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_CONFIG_GRPC_DOOR_H_
#define CAIRN_SERVER_API_CONFIG_GRPC_DOOR_H_

#include <memory>

#include "server/core/kernel/leader_needs.h"
#include "server/services/config/config.h"
#include "server/wire/rpc/server.h"

namespace cairn::server {

// `config` outlives the server's handlers and every call under way. `needs`: of watches that ask for a
// leader.
void RegisterConfigDoor(rpc::Server& server, Config& config, const std::shared_ptr<LeaderNeeds>& needs);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONFIG_GRPC_DOOR_H_
