// The rights on Consul's services and nodes.
//
// A service is a service of namespace "default". A node's record is the service of the node's name in
// namespace kConsulNodes. A caller also sees the record of each node on which it sees a service, because the
// node's address and checks belong to the health of that service.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_CONSUL_SHARED_INSTANCE_RIGHTS_H_
#define CAIRN_SERVER_API_CONSUL_SHARED_INSTANCE_RIGHTS_H_

#include <cstdint>
#include <string_view>
#include <vector>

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
bool IsShown(const InstanceSource& registry, const cairn::v1::Instance& instance,
             absl::FunctionRef<bool(const storage::Need&)> allows);
bool IsShown(const InstanceSource& registry, const cairn::v1::Instance& instance, const Visible& visible);

// Services of different users can have the same service ID or check id on one node.
enum class SharedId : uint8_t { kService, kCheck };

// Puts the instance first that a caller means by such an id. Instances that the caller may write come before
// others, and older ones before newer ones. A later registration therefore never diverts a request.
void SortHolders(SharedId kind, absl::FunctionRef<bool(const storage::Need&)> allows,
                 std::vector<cairn::v1::Instance>* holders);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_SHARED_INSTANCE_RIGHTS_H_
