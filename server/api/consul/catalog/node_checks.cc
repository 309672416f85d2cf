#include "server/api/consul/catalog/node_checks.h"

#include <algorithm>

#include "server/api/consul/catalog/shown_checks.h"
#include "server/api/consul/shared/consul_checks.h"

namespace cairn::server {

bool NodeChecks::Passes(const std::string& node) {
  bool may_fail = false;
  registry_.Visit({kConsulNodes, node}, [&may_fail](const cairn::v1::Instance& instance) {
    may_fail = MayHaveFailingCheck(instance);
    return false;
  });
  return !may_fail || Of(node).passes;
}

const NodeChecks::Found& NodeChecks::Of(const std::string& node) {
  const auto [place, is_new] = found_.try_emplace(node);
  Found& found = place->second;
  if (!is_new) return found;
  registry_.Visit({kConsulNodes, node}, [&found](const cairn::v1::Instance& instance) {
    found.checks = ShownChecks(instance);
    return false;
  });
  found.passes = std::all_of(found.checks.begin(), found.checks.end(),
                             [](const ConsulJson& check) { return check["Status"] == "passing"; });
  return found;
}

}  // namespace cairn::server
