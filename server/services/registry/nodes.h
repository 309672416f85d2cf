// The nodes of Consul's catalog, as the registry stores them. Consul's API and DNS both read them.
//
// A node exists while it has a service or a record. Its record is an instance of namespace kConsulNodes.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_REGISTRY_NODES_H_
#define CAIRN_SERVER_SERVICES_REGISTRY_NODES_H_

#include <optional>
#include <string>

#include "proto/cairn/v1/registry.pb.h"
#include "server/services/registry/registry.h"

namespace cairn::server {

// Metadata key for the address of an instance's node. It is absent if the node is named after its address.
inline constexpr char kNodeAddressKey[] = "consul-node-address";

// The address that this service or node record gives for its node.
std::string NodeAddressOf(const cairn::v1::Instance& instance);

// The IP address or host name of the node with exactly this name, or nullopt if there is no such node.
// The lookup uses this member's copy of the registry, and reads only that node's instances.
std::optional<std::string> FindNodeAddress(const Registry& registry, const std::string& node);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_REGISTRY_NODES_H_
