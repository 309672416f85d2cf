// The checks of whole nodes: as in Consul they count for every service there.
//
// Thread safety: none; made for one answer, from what the registry has then.
#ifndef CAIRN_SERVER_API_CONSUL_CATALOG_NODE_CHECKS_H_
#define CAIRN_SERVER_API_CONSUL_CATALOG_NODE_CHECKS_H_

#include <map>
#include <string>
#include <vector>

#include "server/api/consul/shared/consul_instance.h"
#include "server/services/registry/registry.h"

namespace cairn::server {

class NodeChecks {
 public:
  // The registry outlives it.
  explicit NodeChecks(const InstanceSource& registry) : registry_(registry) {}

  struct Found {
    std::vector<ConsulJson> checks;
    bool passes = true;  // all of them
  };
  const Found& Of(const std::string& node);
  // As Of(node).passes, but most nodes need no JSON for it.
  bool Passes(const std::string& node);

 private:
  const InstanceSource& registry_;
  std::map<std::string, Found> found_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_CATALOG_NODE_CHECKS_H_
