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

  const std::vector<ConsulJson>& Of(const std::string& node);

 private:
  const InstanceSource& registry_;
  std::map<std::string, std::vector<ConsulJson>> found_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_CATALOG_NODE_CHECKS_H_
