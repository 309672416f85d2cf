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

RenderedParts::Text CatalogEntryOf(const ConsulView& view, const Instance& instance, EntryList& list) {
  return list.PartOf(instance,
                     [&] { return OneEntry(CatalogServiceJson(instance, NodeJsonIn(view, instance))); });
}

HttpResponse CatalogServices(const ConsulView& view) {
  JsonWriter json;
  const auto write = [&](const std::string& service, const auto& tags) {
    // Writing a tag takes about as long as building a tree for one byte of JSON.
    if (!view.visible.Service("default", service) || !view.MayWrite(1 + tags.size())) return;
    json.Name(service).BeginList();
    for (const std::string_view tag : tags) json.String(tag);
    json.EndList();
  };
  json.BeginObject();
  if (view.filter.IsAll() && !HasQuery(view.request, "node-meta")) {
    view.registry.VisitTags("default", write);
  } else {
    EntryList entries(view, "catalog/service", /*shows_node=*/true);
    std::map<std::string, std::set<std::string_view>> services;
    VisitSelected({"default", ""}, view, [&](const Instance& instance) {
      if (view.filter.IsAll() ? view.MayWrite(1) : !CatalogEntryOf(view, instance, entries)->empty())
        services[instance.service()].insert(instance.tags().begin(), instance.tags().end());
    });
    for (const auto& [service, tags] : services) write(service, tags);
  }
  return ConsulAnswerOfText(json.EndObject().Take());
}

HttpResponse CatalogOfService(const ConsulView& view) {
  EntryList list(view, "catalog/service", /*shows_node=*/true);
  VisitSelected(TaggedServices(view), view, [&](const Instance& instance) {
    if (HasConsulTags(instance, view.request)) list.Add(CatalogEntryOf(view, instance, list));
  });
  return list.Answer();
}

HttpResponse CatalogNodes(const ConsulView& view) {
  EntryList list(view, "catalog/nodes", /*shows_node=*/true);
  VisitNodes(view,
             [&](const Instance& node) { list.Add(node, [&] { return OneEntry(NodeJsonIn(view, node)); }); });
  return list.Answer();
}

HttpResponse CatalogOfNode(const ConsulView& view) {
  const std::optional<Instance> node = NodeInPath(view);
  if (!node) return ConsulAnswer(nullptr);
  JsonWriter json;
  json.BeginObject().Name("Node").Raw(ConsulText(NodeJsonIn(view, *node))).Name("Services");
  return ConsulAnswerOfText(WriteServices(ServicesWithIds(view, NodeOf(*node)), json).EndObject().Take());
}

HttpResponse CatalogNodeServices(const ConsulView& view) {
  const std::optional<Instance> node = NodeInPath(view);
  if (!node) return ConsulAnswer({{"Node", nullptr}, {"Services", nullptr}});
  JsonWriter json;
  json.BeginObject().Name("Node").Raw(ConsulText(NodeJsonIn(view, *node))).Name("Services").BeginList();
  for (const auto& [id, text] : ServicesWithIds(view, NodeOf(*node))) json.Raw(*text);
  return ConsulAnswerOfText(json.EndList().EndObject().Take());
}

}  // namespace

void AddCatalogReads(HttpRouter& router, ConsulReader& reader) {
  using NodesRead = ConsulReader::NodesRead;
  router.Add("GET", "/v1/catalog/services", Rule::kServiceList,
             reader.ReadHandler({.sample = CatalogServiceSample()}, CatalogServices));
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
  router.Add("GET", "/v1/catalog/node/*", Rule::kServiceList, reader.ReadHandler(of_node, CatalogOfNode));
  router.Add("GET", "/v1/catalog/node-services/*", Rule::kServiceList,
             reader.ReadHandler(of_node, CatalogNodeServices));
}

}  // namespace cairn::server
