// What catalog/register stores about a node, and how nodes are shown.
//
// The details are metadata of the node's record (server/services/registry/nodes.h). docs/formats.md lists the
// keys. A node without a record is described by one of its services.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_CONSUL_SHARED_NODE_RECORD_H_
#define CAIRN_SERVER_API_CONSUL_SHARED_NODE_RECORD_H_

#include <map>
#include <string>

#include "proto/cairn/v1/registry.pb.h"
#include "server/api/consul/shared/consul_instance.h"
#include "server/services/registry/registry.h"
#include "server/wire/http/http_message.h"

namespace cairn::server {

struct NodeDetails {
  std::string id;  // empty: derived from the node's name
  std::map<std::string, std::string> meta;
  std::map<std::string, std::string> tagged_addresses;

  bool IsEmpty() const { return id.empty() && meta.empty() && tagged_addresses.empty(); }
};

// A version 8 UUID. Clients store it, so the derivation must never change.
std::string UuidOfName(const std::string& name);

// Replaces the address and the details in a node's record. An empty id keeps the stored one.
void SetNodeDetails(const std::string& address, const NodeDetails& details, cairn::v1::Instance* record);
// True if catalog/register wrote the record. Such a record stays until the node is deregistered.
bool IsRegisteredNode(const cairn::v1::Instance& record);
// True if a node other than `node` was registered with this id.
bool IsNodeIdTaken(const InstanceSource& registry, const std::string& node, const std::string& id);

// The node's registered id, or else a UUID derived from its name. Clients key their state by it.
std::string NodeIdOf(const InstanceSource& registry, const std::string& node);

// The node of a service or of a node record.
ConsulJson NodeJson(const InstanceSource& registry, const std::string& datacenter,
                    const cairn::v1::Instance& instance);
// True if that node has the pair of each ?node-meta=KEY:VALUE.
bool HasNodeMeta(const InstanceSource& registry, const cairn::v1::Instance& instance,
                 const HttpRequest& request);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_SHARED_NODE_RECORD_H_
