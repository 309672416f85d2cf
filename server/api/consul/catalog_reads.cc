// GET /v1/catalog/…
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "server/api/consul/consul_door.h"
#include "server/api/consul/filter_samples.h"
#include "server/api/consul/node_record.h"
#include "server/services/registry/nodes.h"

namespace cairn::server {
namespace {

bool DescribesNodeBetter(const cairn::v1::Instance& instance, const cairn::v1::Instance& known) {
  return !DescribesNode(known) && DescribesNode(instance);
}

}  // namespace

void ConsulDoor::VisitSelected(const RegistryScope& scope, const View& view, const Visitor& visit) {
  view.registry.Visit(scope, [&](const Instance& instance) {
    if (IsShown(view.registry, instance, view.visible) && HasNodeMeta(view.registry, instance, view.request))
      visit(instance);
    return true;
  });
}

void ConsulDoor::VisitNodes(const View& view, const Visitor& visit) const {
  std::map<std::string, const Instance*> nodes;
  for (const char* name_space : {"default", kConsulNodes}) {
    VisitSelected({name_space, ""}, view, [&nodes](const Instance& instance) {
      const auto [known, is_new] = nodes.try_emplace(NodeOf(instance), &instance);
      if (!is_new && DescribesNodeBetter(instance, *known->second)) known->second = &instance;
    });
  }
  const Instance caller = InstanceOfNode(CallerOf(view.request));
  if (IsShown(view.registry, caller, view.visible) && HasNodeMeta(view.registry, caller, view.request))
    nodes.try_emplace(NodeOf(caller), &caller);
  for (const auto& [name, instance] : nodes) visit(*instance);
}

std::optional<ConsulDoor::Instance> ConsulDoor::NodeInPath(const View& view) const {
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
  const ConsulCaller caller = CallerOf(request);
  if (request.below != caller.node && request.below != options_.name) return std::nullopt;
  if (std::optional<Instance> own = find(caller.node)) return own;
  if (!view.visible.Service(kConsulNodes, caller.node)) return std::nullopt;
  return InstanceOfNode(caller);
}

void ConsulDoor::AddCatalogReads(HttpRouter& router) {
  const auto self = shared_from_this();
  const auto node_json = [self](const View& view, const Instance& instance) {
    return NodeJson(view.registry, self->options_.datacenter, instance);
  };

  AddRead(router, "/v1/catalog/services", Rule::kServiceList, {.sample = CatalogServiceSample()},
          [node_json](const View& view) {
            std::map<std::string, std::set<std::string>> services;
            VisitSelected({"default", ""}, view, [&](const Instance& instance) {
              if (!view.filter.IsAll() &&
                  !view.filter.Takes(CatalogServiceJson(instance, node_json(view, instance))))
                return;
              services[instance.service()].insert(instance.tags().begin(), instance.tags().end());
            });
            return ConsulObjectOf(services);
          });
  AddRead(router, "/v1/catalog/service/*", Rule::kServiceRead,
          {.one_service = true, .nodes = NodesRead::kOfService, .sample = CatalogServiceSample()},
          [node_json](const View& view) {
            Json json = Json::array();
            VisitSelected(NamedServices(view), view, [&](const Instance& instance) {
              if (!HasConsulTags(instance, view.request)) return;
              view.filter.AddIfTaken(CatalogServiceJson(instance, node_json(view, instance)), &json);
            });
            return json;
          });
  // There is no service mesh, so no instance can be reached through one.
  AddRead(router, "/v1/catalog/connect/*", Rule::kServiceRead,
          {.one_service = true, .sample = CatalogServiceSample()}, [](const View&) { return Json::array(); });
  AddRead(router, "/v1/catalog/nodes", Rule::kServiceList,
          {.lists_caller = true, .nodes = NodesRead::kAll, .sample = NodeSample()},
          [self, node_json](const View& view) {
            Json json = Json::array();
            self->VisitNodes(
                view, [&](const Instance& node) { view.filter.AddIfTaken(node_json(view, node), &json); });
            return json;
          });

  const ReadKind of_node{
      .of_caller = true, .names_node = true, .nodes = NodesRead::kAll, .sample = AgentServiceSample()};
  AddRead(router, "/v1/catalog/node/*", Rule::kServiceList, of_node,
          [self, node_json](const View& view) -> Json {
            const std::optional<Instance> node = self->NodeInPath(view);
            if (!node) return nullptr;
            return {{"Node", node_json(view, *node)}, {"Services", self->ServicesJson(NodeOf(*node), view)}};
          });
  AddRead(router, "/v1/catalog/node-services/*", Rule::kServiceList, of_node,
          [self, node_json](const View& view) -> Json {
            const std::optional<Instance> node = self->NodeInPath(view);
            if (!node) return {{"Node", nullptr}, {"Services", nullptr}};
            Json services = Json::array();
            for (Json& one : self->ServicesJson(NodeOf(*node), view)) services.push_back(std::move(one));
            return {{"Node", node_json(view, *node)}, {"Services", std::move(services)}};
          });
}

}  // namespace cairn::server
