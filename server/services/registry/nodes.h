// The nodes of Consul's catalog, as the registry stores them. Consul's API and DNS both read them.
//
// A node exists while it has a service or a record. Its record is an instance of namespace kConsulNodes.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_REGISTRY_NODES_H_
#define CAIRN_SERVER_SERVICES_REGISTRY_NODES_H_

#include <optional>
#include <string>
#include <vector>

#include "common/instance/conventions.h"
#include "proto/cairn/v1/registry.pb.h"
#include "server/services/registry/registry.h"
#include "storage/ports/need.h"

namespace cairn::server {

// Metadata key for the address of an instance's node. It is absent if the node is named after its address.
inline constexpr const char* kNodeAddressKey = meaning::kConsulNodeAddressKey;

// The address that this service or node record gives for its node.
std::string NodeAddressOf(const cairn::v1::Instance& instance);

// True if the service is fit to describe a node without a record. An instance of another API can name a node
// without knowing its address, and must not hide the address that the node's other services give.
bool DescribesNode(const cairn::v1::Instance& service);

// True if the registration gives an address for a node, so that NeedsOfNodeAddress() can apply.
bool GivesNodeAddress(const cairn::v1::Instance& instance);
// What the registration needs beside the right on its own service. It is empty unless the instance gives a
// new address to a node that has no registered record. Otherwise it has write on each other service of the
// node, for which write on the node is an alternative. The results point into the registry.
std::vector<storage::Need> NeedsOfNodeAddress(const Registry& registry, const cairn::v1::Instance& instance);

// The IP address or host name of the node with exactly this name, or nullopt if there is no such node.
// The lookup uses this member's copy of the registry, and reads only that node's instances.
std::optional<std::string> FindNodeAddress(const Registry& registry, const std::string& node);

// Returns the name under which the node is stored. Consul ignores the case, so a name that no node has
// exactly stands for a node record in another case.
std::string StoredNodeName(const Registry& registry, const std::string& node);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_REGISTRY_NODES_H_
