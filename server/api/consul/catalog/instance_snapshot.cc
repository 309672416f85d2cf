#include "server/api/consul/catalog/instance_snapshot.h"

#include <utility>

#include "absl/strings/match.h"

namespace cairn::server {

InstanceSnapshot::InstanceSnapshot(std::vector<CatalogInstancePtr> instances)
    : instances_(std::move(instances)) {
  for (const CatalogInstancePtr& stored : instances_) {
    const v1::Instance& one = stored->whole();
    by_service_.try_emplace({one.namespace_(), one.service(), one.id()}, &one);
    by_node_.try_emplace({one.namespace_(), NodeNameOf(one), one.service(), one.id()}, &one);
  }
}

void InstanceSnapshot::Visit(const RegistryScope& scope,
                             const std::function<bool(const v1::Instance&)>& visit) const {
  if (scope.ignores_case && !scope.service.empty()) {
    // Only a read of that service asks this way, so the snapshot holds little else.
    for (const auto& [key, one] : by_service_) {
      const bool is_in_scope =
          one->namespace_() == scope.name_space && absl::EqualsIgnoreCase(one->service(), scope.service);
      if (is_in_scope && !visit(*one)) return;
    }
    return;
  }
  for (auto at = by_service_.lower_bound({scope.name_space, scope.service, {}}); at != by_service_.end();
       ++at) {
    const v1::Instance& one = *at->second;
    const bool is_in_scope =
        scope.name_space.empty() ||
        (one.namespace_() == scope.name_space && (scope.service.empty() || one.service() == scope.service));
    if (!is_in_scope || !visit(one)) return;
  }
}

void InstanceSnapshot::VisitNode(const std::string& name_space, const std::string& node,
                                 const std::function<bool(const v1::Instance&)>& visit) const {
  for (auto at = by_node_.lower_bound({name_space, node, {}, {}}); at != by_node_.end(); ++at) {
    const v1::Instance& one = *at->second;
    if (one.namespace_() != name_space || NodeNameOf(one) != node || !visit(one)) return;
  }
}

}  // namespace cairn::server
