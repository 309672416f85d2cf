#include "server/api/consul/catalog/node_checks.h"

#include "server/api/consul/catalog/shown_checks.h"

namespace cairn::server {

const std::vector<ConsulJson>& NodeChecks::Of(const std::string& node) {
  const auto [place, is_new] = found_.try_emplace(node);
  std::vector<ConsulJson>& checks = place->second;
  if (!is_new) return checks;
  registry_.Visit({kConsulNodes, node}, [&checks](const cairn::v1::Instance& instance) {
    checks = ShownChecks(instance);
    return false;
  });
  return checks;
}

}  // namespace cairn::server
