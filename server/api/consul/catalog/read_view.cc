#include "server/api/consul/catalog/read_view.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "server/api/consul/shared/consul_query.h"
#include "server/api/consul/shared/node_record.h"
#include "server/services/registry/nodes.h"

namespace cairn::server {
namespace {

using cairn::v1::Instance;

bool DescribesNodeBetter(const v1::Instance& instance, const v1::Instance& known) {
  return !DescribesNode(known) && DescribesNode(instance);
}

}  // namespace

bool ConsulView::MayWrite(size_t bytes) const {
  budget.is_exceeded = budget.is_exceeded || bytes > budget.bytes;
  if (!budget.is_exceeded) budget.bytes -= bytes;
  return !budget.is_exceeded;
}

bool ConsulView::MayWrite(const Instance& instance) const {
  constexpr size_t kEntryBytes = 500;  // The names and fixed fields of one service or check in JSON.
  // Each check repeats the tags of its service.
  return !budget.is_exceeded && MayWrite((kEntryBytes + instance.ByteSizeLong()) *
                                         (1 + static_cast<size_t>(instance.checks_size())));
}

RegistryScope TaggedServices(const ConsulView& view) {
  RegistryScope scope = NamedServices(view);
  for (const auto& [name, value] : view.request.query) {
    if (name == "tag" && !value.empty()) scope.tag_bits |= TagBitsOf(value);
  }
  return scope;
}

bool HasAskedTags(const HttpRequest& request, const Instance& instance) {
  return HasConsulTags(instance, request);
}

void VisitSelected(const RegistryScope& scope, const ConsulView& view, const ConsulVisitor& visit) {
  view.registry.Visit(scope, [&](const Instance& instance) {
    if (IsShown(view.registry, instance, view.visible) && HasNodeMeta(view.registry, instance, view.request))
      visit(instance);
    return true;
  });
}

void VisitNodes(const ConsulView& view, const ConsulVisitor& visit) {
  struct Known {
    const Instance* instance;
    bool is_final;  // It describes its node.
  };
  absl::flat_hash_map<std::string_view, Known> nodes;
  std::vector<std::string_view> names;
  const auto is_selected = [&view](const Instance& instance) {
    return IsShown(view.registry, instance, view.visible) &&
           HasNodeMeta(view.registry, instance, view.request);
  };
  const auto is_open = [&nodes](std::string_view node) {
    const auto known = nodes.find(node);
    return known == nodes.end() || !known->second.is_final;
  };
  const auto offer = [&](std::string_view node, const Instance& instance, bool is_final) {
    const auto [known, is_new] = nodes.try_emplace(node, Known{&instance, is_final});
    if (is_new) names.push_back(node);
    if (is_final) known->second = {&instance, true};
    return !is_final;
  };
  const auto merge_names = [&names](size_t sorted) {
    std::ranges::inplace_merge(names, names.begin() + static_cast<ptrdiff_t>(sorted));
  };
  // A registered record says all about its node, so that node's services need no visit.
  view.registry.VisitByNode(kConsulNodes, is_open, [&](std::string_view node, const Instance& record) {
    return !IsRegisteredNode(record) || !is_selected(record) || offer(node, record, true);
  });
  for (const char* name_space : {"default", kConsulNodes}) {
    const size_t sorted = names.size();
    view.registry.VisitByNode(name_space, is_open, [&](std::string_view node, const Instance& instance) {
      return !is_selected(instance) || offer(node, instance, DescribesNode(instance));
    });
    merge_names(sorted);
  }
  const Instance caller = InstanceOfNode(view.caller());
  const size_t sorted = names.size();
  if (is_selected(caller)) offer(NodeNameOf(caller), caller, false);
  merge_names(sorted);
  for (const std::string_view name : names) visit(*nodes.at(name).instance);
}

std::optional<Instance> NodeInPath(const ConsulView& view) {
  const HttpRequest& request = view.request;
  const auto find = [&](const std::string& node) {
    std::optional<Instance> found;
    for (const char* name_space : {"default", kConsulNodes}) {
      view.registry.VisitNode(name_space, node, [&](const Instance& instance) {
        if ((!found || DescribesNodeBetter(instance, *found)) &&
            IsShown(view.registry, instance, view.visible))
          found = instance;
        return !found || !DescribesNode(*found);
      });
    }
    return found;
  };
  if (std::optional<Instance> named = find(request.below)) return named;
  // Scripts take their node's name from Config.NodeName or Member.Name of agent/self.
  const ConsulCaller caller = view.caller();
  if (request.below != caller.node && request.below != view.member_name) return std::nullopt;
  if (std::optional<Instance> own = find(caller.node)) return own;
  if (!view.visible.Service(kConsulNodes, caller.node)) return std::nullopt;
  return InstanceOfNode(caller);
}

std::vector<const Instance*> VisibleServicesOf(const ConsulView& view, const std::string& node) {
  std::vector<const Instance*> services;
  view.registry.VisitNode("default", node, [&](const Instance& one) {
    if (view.visible.Service("default", one.service())) services.push_back(&one);
    return true;
  });
  return services;
}

ConsulInstances SortedFor(const Visible& visible, SharedId kind, ConsulInstances instances) {
  const auto allows = [&visible](const storage::Need& need) {
    return visible.Allows(need.right, need.key, need.range_end);
  };
  SortHolders(kind, allows, &instances);
  return instances;
}

ConsulInstances OnePerId(const ConsulView& view, ConsulInstances services) {
  if (!view.has_auth) return services;
  std::set<std::string> ids;
  ConsulInstances kept;
  for (Instance& service : SortedFor(view.visible, SharedId::kService, std::move(services))) {
    if (ids.insert(ServiceIdOf(service)).second) kept.push_back(std::move(service));
  }
  return kept;
}

}  // namespace cairn::server
