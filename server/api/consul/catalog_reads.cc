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

void ConsulDoor::VisitSelected(const RegistryScope& scope, const HttpRequest& request,
                               const Visitor& visit) const {
  options_.registry->Visit(scope, [&](const Instance& instance) {
    if (HasNodeMeta(*options_.registry, instance, request)) visit(instance);
    return true;
  });
}

void ConsulDoor::VisitNodes(const HttpRequest& request, const Visitor& visit) const {
  std::map<std::string, const Instance*> nodes;
  for (const char* name_space : {"default", kConsulNodes}) {
    VisitSelected({name_space, ""}, request,
                  [&nodes](const Instance& instance) { nodes.try_emplace(NodeOf(instance), &instance); });
  }
  const Instance caller = InstanceOfNode(CallerOf(request));
  if (HasNodeMeta(*options_.registry, caller, request)) nodes.try_emplace(NodeOf(caller), &caller);
  for (const auto& [name, instance] : nodes) visit(*instance);
}

std::optional<ConsulDoor::Instance> ConsulDoor::NodeInPath(const HttpRequest& request) const {
  const auto find = [this](const std::string& node) {
    std::optional<Instance> found;
    for (const char* name_space : {"default", kConsulNodes}) {
      options_.registry->VisitNode(name_space, node, [&found](const Instance& instance) {
        if (!found) found = instance;
        return false;
      });
    }
    return found;
  };
  if (std::optional<Instance> named = find(request.below)) return named;
  // Scripts take their node's name from Config.NodeName or Member.Name of agent/self.
  const ConsulCaller caller = CallerOf(request);
  if (request.below != caller.node && request.below != options_.name) return std::nullopt;
  return find(caller.node).value_or(InstanceOfNode(caller));
}

void ConsulDoor::AddCatalogReads(HttpRouter& router) {
  const auto self = shared_from_this();
  const auto node_json = [self](const Instance& instance) {
    return NodeJson(*self->options_.registry, self->options_.datacenter, instance);
  };

  AddRead(router, "/v1/catalog/services", {.sample = CatalogServiceSample()},
          [self, node_json](const HttpRequest& request, const ConsulFilter& filter) {
            std::map<std::string, std::set<std::string>> services;
            self->VisitSelected({"default", ""}, request, [&](const Instance& instance) {
              if (!filter.IsAll() && !filter.Takes(CatalogServiceJson(instance, node_json(instance)))) return;
              services[instance.service()].insert(instance.tags().begin(), instance.tags().end());
            });
            return ConsulObjectOf(services);
          });
  AddRead(router, "/v1/catalog/service/*",
          {.one_service = true, .nodes = NodesRead::kOfService, .sample = CatalogServiceSample()},
          [self, node_json](const HttpRequest& request, const ConsulFilter& filter) {
            Json json = Json::array();
            self->VisitSelected({"default", request.below}, request, [&](const Instance& instance) {
              if (!HasConsulTags(instance, request)) return;
              filter.AddIfTaken(CatalogServiceJson(instance, node_json(instance)), &json);
            });
            return json;
          });
  // There is no service mesh, so no instance can be reached through one.
  AddRead(router, "/v1/catalog/connect/*", {.one_service = true, .sample = CatalogServiceSample()},
          [](const HttpRequest&, const ConsulFilter&) { return Json::array(); });
  AddRead(
      router, "/v1/catalog/nodes", {.lists_caller = true, .nodes = NodesRead::kAll, .sample = NodeSample()},
      [self, node_json](const HttpRequest& request, const ConsulFilter& filter) {
        Json json = Json::array();
        self->VisitNodes(request, [&](const Instance& node) { filter.AddIfTaken(node_json(node), &json); });
        return json;
      });

  const ReadKind of_node{.of_caller = true, .nodes = NodesRead::kAll, .sample = AgentServiceSample()};
  AddRead(router, "/v1/catalog/node/*", of_node,
          [self, node_json](const HttpRequest& request, const ConsulFilter& filter) -> Json {
            const std::optional<Instance> node = self->NodeInPath(request);
            if (!node) return nullptr;
            return {{"Node", node_json(*node)}, {"Services", self->ServicesJson(NodeOf(*node), filter)}};
          });
  AddRead(router, "/v1/catalog/node-services/*", of_node,
          [self, node_json](const HttpRequest& request, const ConsulFilter& filter) -> Json {
            const std::optional<Instance> node = self->NodeInPath(request);
            if (!node) return {{"Node", nullptr}, {"Services", nullptr}};
            Json services = Json::array();
            for (Json& one : self->ServicesJson(NodeOf(*node), filter)) services.push_back(std::move(one));
            return {{"Node", node_json(*node)}, {"Services", std::move(services)}};
          });
}

}  // namespace cairn::server
