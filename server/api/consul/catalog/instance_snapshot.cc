#include "server/api/consul/catalog/instance_snapshot.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"

namespace cairn::server {

InstanceSnapshot::InstanceSnapshot(std::vector<CatalogInstancePtr> instances)
    : instances_(std::move(instances)) {
  for (const CatalogInstancePtr& stored : instances_) {
    const v1::Instance& one = stored->whole();
    namespaces_[one.namespace_()].by_service.emplace_back(one.service(), &one);
  }
  const auto precedes = [](const Named& a, const Named& b) {
    const int order = a.first.compare(b.first);
    return order != 0 ? order < 0 : a.second->id() < b.second->id();
  };
  for (auto& [name, of_namespace] : namespaces_) {
    std::vector<Named>& all = of_namespace.by_service;
    // The catalog lists them in this order.
    if (!std::ranges::is_sorted(all, precedes)) std::ranges::sort(all, precedes);
    all.erase(std::ranges::unique(all, {}, &Named::second).begin(), all.end());
  }
}

void InstanceSnapshot::VisitNamed(const std::vector<Named>& sorted, std::string_view name,
                                  const std::function<bool(const v1::Instance&)>& visit) {
  for (auto at = std::ranges::lower_bound(sorted, name, {}, &Named::first);
       at != sorted.end() && at->first == name; ++at) {
    if (!visit(*at->second)) return;
  }
}

void InstanceSnapshot::Visit(const RegistryScope& scope,
                             const std::function<bool(const v1::Instance&)>& visit) const {
  const auto found = namespaces_.find(scope.name_space);
  if (found == namespaces_.end()) return;
  if (!scope.service.empty() && !scope.ignores_case)
    return VisitNamed(found->second.by_service, scope.service, visit);
  // Only a read of one service ignores the case, so the snapshot holds little else.
  for (const auto& [service, one] : found->second.by_service) {
    if ((scope.service.empty() || absl::EqualsIgnoreCase(one->service(), scope.service)) && !visit(*one))
      return;
  }
}

void InstanceSnapshot::VisitNode(const std::string& name_space, const std::string& node,
                                 const std::function<bool(const v1::Instance&)>& visit) const {
  const auto found = namespaces_.find(name_space);
  if (found == namespaces_.end()) return;
  std::vector<Named>& by_node = found->second.by_node;
  if (by_node.empty()) {
    for (const auto& [service, one] : found->second.by_service) by_node.emplace_back(NodeNameOf(*one), one);
    if (!std::ranges::is_sorted(by_node, {}, &Named::first))
      std::ranges::stable_sort(by_node, {}, &Named::first);
  }
  VisitNamed(by_node, node, visit);
}

}  // namespace cairn::server
