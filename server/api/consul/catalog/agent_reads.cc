// GET /v1/agent/…: the services and checks of the caller's node.
#include <xxhash.h>

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/instance/calls.h"
#include "server/api/consul/catalog/entry_list.h"
#include "server/api/consul/catalog/filter_samples.h"
#include "server/api/consul/catalog/read_routes.h"
#include "server/api/consul/catalog/shown_checks.h"
#include "server/api/consul/shared/consul_query.h"

namespace cairn::server {
namespace {

using cairn::v1::Instance;

// Changes whenever the service is registered again or edited. A sum ignores the order of the metadata.
std::string ContentHashOf(const Instance& instance) {
  const auto hash_of = [](const std::string& text) { return XXH3_64bits(text.data(), text.size()); };
  uint64_t sum = hash_of(absl::StrCat(instance.generation(), " ", meaning::WeightOf(instance)));
  for (const auto& [key, value] : instance.metadata()) sum += hash_of(absl::StrCat(key, "\n", value));
  return absl::StrCat(absl::Hex(sum));
}

HttpResponse AgentService(const ConsulView& view) {
  const ConsulInstances found = OnePerId(
      view, ServicesOfNode(view.registry, view.caller().node, [&view](const Instance& one) {
        return ServiceIdOf(one) == view.request.below && view.visible.Service("default", one.service());
      }));
  if (found.empty()) return ConsulError(UnknownConsulService(view.request.below));
  ConsulJson service = AgentServiceJson(found[0], view.datacenter);
  service["ContentHash"] = ContentHashOf(found[0]);
  HttpResponse response = ConsulAnswer(service);
  response.headers.emplace_back("X-Consul-ContentHash", ContentHashOf(found[0]));
  return response;
}

// This route blocks by hash, not by index. With the current hash, it waits for any service to change.
void ReadAgentService(const ConsulOptionsPtr& options, const HttpHandler& read, HttpRequest request,
                      HttpReply reply) {
  const ConsulInstances found = NodeLookup(options).InPath(reply.caller(), request);
  if (!found.empty() && request.QueryHas("hash", ContentHashOf(found[0]))) {
    const storage::Revision now = options->registry->ChangedAt({"default", ""});
    request.query.emplace(request.query.begin(), "index", std::to_string(now.value()));
  }
  read(request, std::move(reply));
}

HttpResponse AgentServices(const ConsulView& view) {
  JsonWriter json;
  return ConsulAnswerOfText(WriteServices(ServicesWithIds(view, view.caller().node), json).Take());
}

ConsulJson AgentChecks(const ConsulView& view) {
  const std::string node = view.caller().node;
  std::map<std::string, ConsulJson> checks;
  ConsulInstances all =
      ServicesOfNode(view.registry, node, [&view](const Instance& one) { return view.MayWrite(one); });
  view.registry.Visit({kConsulNodes, node}, [&](const Instance& own) {
    all.push_back(own);
    return view.MayWrite(own);
  });
  if (view.budget.is_exceeded) return nullptr;
  // The last holder of an id is shown.
  if (view.has_auth) {
    all = SortedFor(view.visible, SharedId::kCheck, std::move(all));
    std::ranges::reverse(all);
  }
  for (const Instance& i : all) {
    if (!IsShown(view.registry, i, view.visible)) continue;
    for (ConsulJson& check : ShownChecks(i)) {
      const std::string id = check["CheckID"].get<std::string>();
      if (view.filter.Takes(check)) checks[id] = std::move(check);
    }
  }
  return ConsulObjectOf(checks);
}

}  // namespace

void AddAgentReads(HttpRouter& router, ConsulReader& reader, const ConsulOptionsPtr& options) {
  const HttpHandler read_service =
      reader.ReadHandler({.of_caller = true, .sample = ConsulJson::object()}, AgentService);
  router.Add("GET", "/v1/agent/service/*", Rule::kServiceRead,
             std::bind_front(ReadAgentService, options, read_service));
  router.Add("GET", "/v1/agent/services", Rule::kServiceList,
             reader.ReadHandler({.of_caller = true, .sample = AgentServiceSample()}, AgentServices));
  reader.AddRead(router, "/v1/agent/checks", Rule::kServiceList,
                 {.of_caller = true, .nodes = ConsulReader::NodesRead::kAll, .sample = CheckSample()},
                 AgentChecks);
}

}  // namespace cairn::server
