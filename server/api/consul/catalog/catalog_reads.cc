// GET /v1/catalog/…
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "server/api/consul/catalog/filter_samples.h"
#include "server/api/consul/catalog/read_routes.h"
#include "server/api/consul/shared/consul_query.h"
#include "server/api/consul/shared/node_record.h"

namespace cairn::server {
namespace {

using cairn::v1::Instance;

ConsulJson NodeJsonIn(const ConsulView& view, const Instance& instance) {
  return NodeJson(view.registry, view.datacenter, instance);
}

ConsulJson CatalogServices(const ConsulView& view) {
  std::map<std::string, std::set<std::string>> services;
  VisitSelected({"default", ""}, view, [&](const Instance& instance) {
    if (!view.filter.IsAll() && !view.filter.Takes(CatalogServiceJson(instance, NodeJsonIn(view, instance))))
      return;
    services[instance.service()].insert(instance.tags().begin(), instance.tags().end());
  });
  return ConsulObjectOf(services);
}

ConsulJson CatalogOfService(const ConsulView& view) {
  ConsulJson json = ConsulJson::array();
  VisitSelected(NamedServices(view), view, [&](const Instance& instance) {
    if (!HasConsulTags(instance, view.request)) return;
    view.filter.AddIfTaken(CatalogServiceJson(instance, NodeJsonIn(view, instance)), &json);
  });
  return json;
}

ConsulJson CatalogNodes(const ConsulView& view) {
  ConsulJson json = ConsulJson::array();
  VisitNodes(view, [&](const Instance& node) { view.filter.AddIfTaken(NodeJsonIn(view, node), &json); });
  return json;
}

ConsulJson CatalogOfNode(const ConsulView& view) {
  const std::optional<Instance> node = NodeInPath(view);
  if (!node) return nullptr;
  return {{"Node", NodeJsonIn(view, *node)}, {"Services", ServicesJson(NodeOf(*node), view)}};
}

ConsulJson CatalogNodeServices(const ConsulView& view) {
  const std::optional<Instance> node = NodeInPath(view);
  if (!node) return {{"Node", nullptr}, {"Services", nullptr}};
  ConsulJson services = ConsulJson::array();
  for (ConsulJson& one : ServicesJson(NodeOf(*node), view)) services.push_back(std::move(one));
  return {{"Node", NodeJsonIn(view, *node)}, {"Services", std::move(services)}};
}

}  // namespace

void AddCatalogReads(HttpRouter& router, ConsulReader& reader) {
  using NodesRead = ConsulReader::NodesRead;
  reader.AddRead(router, "/v1/catalog/services", Rule::kServiceList, {.sample = CatalogServiceSample()},
                 CatalogServices);
  reader.AddChangedServices(router, "/v1/catalog/changed-services");
  reader.AddRead(router, "/v1/catalog/service/*", Rule::kServiceRead,
                 {.one_service = true, .nodes = NodesRead::kOfService, .sample = CatalogServiceSample()},
                 CatalogOfService);
  // There is no service mesh, so no instance can be reached through one.
  reader.AddRead(router, "/v1/catalog/connect/*", Rule::kServiceRead,
                 {.one_service = true, .sample = CatalogServiceSample()},
                 [](const ConsulView&) { return ConsulJson::array(); });
  reader.AddRead(router, "/v1/catalog/nodes", Rule::kServiceList,
                 {.lists_caller = true, .nodes = NodesRead::kAll, .sample = NodeSample()}, CatalogNodes);
  const ConsulReader::ReadKind of_node{
      .of_caller = true, .names_node = true, .nodes = NodesRead::kAll, .sample = AgentServiceSample()};
  reader.AddRead(router, "/v1/catalog/node/*", Rule::kServiceList, of_node, CatalogOfNode);
  reader.AddRead(router, "/v1/catalog/node-services/*", Rule::kServiceList, of_node, CatalogNodeServices);
}

}  // namespace cairn::server
