// The rights on Consul's services and nodes.
//
// A service is a service of namespace "default". A node's record is the service of the node's name in
// namespace kConsulNodes. A caller also sees the record of each node on which it sees a service, because the
// node's address and checks belong to the health of that service.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_CONSUL_INSTANCE_RIGHTS_H_
#define CAIRN_SERVER_API_CONSUL_INSTANCE_RIGHTS_H_

#include <string_view>

#include "absl/functional/function_ref.h"
#include "proto/cairn/v1/registry.pb.h"
#include "server/core/kernel/visible.h"
#include "server/services/registry/registry.h"
#include "storage/auth/needs.h"

namespace cairn::server {

// The results point into the arguments.
storage::Need NeedToWrite(const cairn::v1::Instance& instance);
storage::Need NeedToWriteNode(std::string_view node);

// True if the caller may see this service or node record. `allows` answers for that caller.
bool IsShown(const Registry& registry, const cairn::v1::Instance& instance,
             absl::FunctionRef<bool(const storage::Need&)> allows);
bool IsShown(const Registry& registry, const cairn::v1::Instance& instance, const Visible& visible);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_INSTANCE_RIGHTS_H_
