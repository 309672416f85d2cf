// GET /v1/catalog/…
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "server/api/consul/catalog/entry_list.h"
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

HttpResponse CatalogOfService(const ConsulView& view) {
  EntryList list(view, "catalog/service", /*shows_node=*/true);
  VisitSelected(NamedServices(view), view, [&](const Instance& instance) {
    if (!HasConsulTags(instance, view.request)) return;
    list.Add(instance, [&] { return OneEntry(CatalogServiceJson(instance, NodeJsonIn(view, instance))); });
  });
  return list.Answer();
}

HttpResponse CatalogNodes(const ConsulView& view) {
  EntryList list(view, "catalog/nodes", /*shows_node=*/true);
  VisitNodes(view,
             [&](const Instance& node) { list.Add(node, [&] { return OneEntry(NodeJsonIn(view, node)); }); });
  return list.Answer();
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
  router.Add("GET", "/v1/catalog/service/*", Rule::kServiceRead,
             reader.ReadHandler({.one_service = true,
                                 .nodes = NodesRead::kOfService,
                                 .sample = CatalogServiceSample(),
                                 .may_show = HasAskedTags},
                                CatalogOfService));
  // There is no service mesh, so no instance can be reached through one.
  reader.AddRead(router, "/v1/catalog/connect/*", Rule::kServiceRead,
                 {.one_service = true, .sample = CatalogServiceSample()},
                 [](const ConsulView&) { return ConsulJson::array(); });
  router.Add("GET", "/v1/catalog/nodes", Rule::kServiceList,
             reader.ReadHandler({.lists_caller = true, .nodes = NodesRead::kAll, .sample = NodeSample()},
                                CatalogNodes));
  const ConsulReader::ReadKind of_node{
      .of_caller = true, .names_node = true, .nodes = NodesRead::kAll, .sample = AgentServiceSample()};
  reader.AddRead(router, "/v1/catalog/node/*", Rule::kServiceList, of_node, CatalogOfNode);
  reader.AddRead(router, "/v1/catalog/node-services/*", Rule::kServiceList, of_node, CatalogNodeServices);
}

}  // namespace cairn::server
