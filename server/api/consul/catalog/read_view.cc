#include "server/api/consul/catalog/read_view.h"

#include <algorithm>
#include <map>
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
    bool is_final = false;  // It describes its node.
  };
  absl::flat_hash_map<std::string_view, Known> nodes;
  for (const char* name_space : {"default", kConsulNodes}) {
    VisitSelected({name_space, ""}, view, [&nodes](const Instance& instance) {
      const auto [known, is_new] = nodes.try_emplace(NodeNameOf(instance), Known{&instance});
      Known& best = known->second;
      if (is_new || best.is_final) return;
      if (DescribesNodeBetter(instance, *best.instance)) best.instance = &instance;
      best.is_final = DescribesNode(*best.instance);
    });
  }
  const Instance caller = InstanceOfNode(view.caller());
  if (IsShown(view.registry, caller, view.visible) && HasNodeMeta(view.registry, caller, view.request))
    nodes.try_emplace(NodeNameOf(caller), Known{&caller});
  std::vector<std::pair<std::string_view, Known>> sorted(nodes.begin(), nodes.end());
  std::ranges::sort(sorted, {}, &decltype(sorted)::value_type::first);
  for (const auto& [name, known] : sorted) visit(*known.instance);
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

ConsulInstances VisibleServicesOf(const ConsulView& view, const std::string& node) {
  return ServicesOfNode(view.registry, node, [&view](const Instance& one) {
    return view.visible.Service("default", one.service());
  });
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

ConsulJson ServicesJson(const std::string& node, const ConsulView& view) {
  std::map<std::string, ConsulJson> services;
  for (const Instance& instance : OnePerId(view, VisibleServicesOf(view, node))) {
    ConsulJson service = AgentServiceJson(instance, view.datacenter);
    if (view.filter.Takes(service)) services[ServiceIdOf(instance)] = std::move(service);
  }
  return ConsulObjectOf(services);
}

}  // namespace cairn::server
