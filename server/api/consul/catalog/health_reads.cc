// GET /v1/health/… and /v1/agent/health/…
#include <algorithm>
#include <array>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "server/api/consul/catalog/entry_list.h"
#include "server/api/consul/catalog/filter_samples.h"
#include "server/api/consul/catalog/node_checks.h"
#include "server/api/consul/catalog/read_routes.h"
#include "server/api/consul/catalog/shown_checks.h"
#include "server/api/consul/catalog/standbys.h"
#include "server/api/consul/shared/consul_checks.h"
#include "server/api/consul/shared/consul_query.h"
#include "server/api/consul/shared/host_binding.h"
#include "server/api/consul/shared/node_record.h"
#include "server/api/consul/shared/session_request.h"

namespace cairn::server {
namespace {

using cairn::v1::Instance;

struct AgentVerdict {
  std::string_view status;
  int http_status;
};
// From best to worst. Load balancers act on the HTTP status.
constexpr std::array<AgentVerdict, 4> kAgentVerdicts = {
    {{"passing", 200}, {"warning", 429}, {"critical", 503}, {"maintenance", 503}}};

// Returns an index into kAgentVerdicts.
size_t WorstVerdictOf(const std::vector<ConsulJson>& checks) {
  size_t worst = 0;
  for (const ConsulJson& check : checks) {
    const bool is_maintenance = check["Type"] == "maintenance" && check["Status"] == "critical";
    const std::string status = is_maintenance ? "maintenance" : check["Status"].get<std::string>();
    for (size_t i = worst; i < kAgentVerdicts.size(); ++i) {
      if (kAgentVerdicts[i].status == status) worst = i;
    }
  }
  return worst;
}

std::vector<ConsulJson> ChecksWithNode(const Instance& service, NodeChecks& nodes) {
  std::vector<ConsulJson> checks = RoutingChecks(service);
  const std::vector<ConsulJson>& of_node = nodes.Of(NodeOf(service));
  checks.insert(checks.end(), of_node.begin(), of_node.end());
  return checks;
}

// The checks of the instance's node itself.
std::vector<ConsulJson> NodeOwnChecks(const InstanceSource& registry, const Instance& instance) {
  std::vector<ConsulJson> checks = NodeChecks(registry).Of(NodeOf(instance));
  AddSerfHealth(instance, &checks);
  return checks;
}

// `failures` remembers the result for each record, as a part that is empty if all checks pass.
bool NodePasses(const ConsulView& view, std::string node, EntryList& failures) {
  bool passes = true;
  view.registry.Visit({kConsulNodes, std::move(node)}, [&](const Instance& record) {
    const auto render = [&record] {
      const bool fails = std::ranges::any_of(
          ShownChecks(record), [](const ConsulJson& check) { return check["Status"] != "passing"; });
      return fails ? OneEntry(true) : std::vector<ConsulJson>();
    };
    passes = !MayHaveFailingCheck(record) || failures.PartOf(record, render)->empty();
    return false;
  });
  return passes;
}

HttpResponse ServiceHealth(const ConsulView& view) {
  const HttpRequest& request = view.request;
  const std::string* passing = request.Query("passing");
  bool only_passing = passing != nullptr;
  if (only_passing && !passing->empty() && !absl::SimpleAtob(*passing, &only_passing)) {
    return HttpResponse::Text(400, "Invalid value for ?passing: use true or false\n");
  }
  NodeChecks nodes(view.registry);
  const auto json_of = [&](const Instance& instance) {
    std::vector<ConsulJson> checks = ChecksWithNode(instance, nodes);
    AddSerfHealth(instance, &checks, /*passes=*/!HasSilentHost(instance));
    return ConsulJson{{"Node", NodeJson(view.registry, view.datacenter, instance)},
                      {"Service", AgentServiceJson(instance, view.datacenter)},
                      {"Checks", std::move(checks)}};
  };
  EntryList list(view, "health/service", /*shows_node=*/true);
  EntryList failures(view, "node fails", /*shows_node=*/false, /*filters=*/false);
  std::vector<HealthEntry> entries;
  VisitSelected(TaggedServices(view), view, [&](const Instance& instance) {
    if (only_passing && instance.state() != v1::INSTANCE_STATE_PASSING) return;
    if (!HasConsulTags(instance, request)) return;
    RenderedParts::Text text = list.PartOf(instance, [&] { return OneEntry(json_of(instance)); });
    if (text->empty()) return;
    const bool node_passes = NodePasses(view, NodeOf(instance), failures);
    if (!only_passing || node_passes) entries.push_back({&instance, node_passes, std::move(text)});
  });
  MarkConsulStandbys(entries);
  EntryList standbys(view, "health/service standby", /*shows_node=*/true);
  EntryList weighted(view, "health/service weighted", /*shows_node=*/true, /*filters=*/false);
  for (HealthEntry& entry : entries) {
    if (entry.is_standby && only_passing) continue;
    if (HasOwnRank(entry)) {
      const auto ranked = [&] { return OneEntry(ShowRank(entry, json_of(*entry.instance))); };
      // The filter may reject the check that a standby has just got. It does not judge the changed weight.
      entry.text = (entry.is_standby ? standbys : weighted).PartOf(*entry.instance, ranked);
    }
    list.Add(std::move(entry.text));
  }
  return list.Answer();
}

HttpResponse ChecksOfService(const ConsulView& view) {
  EntryList list(view, "checks any", /*shows_node=*/false);
  VisitSelected(NamedServices(view), view,
                [&](const Instance& service) { list.Add(service, [&] { return ShownChecks(service); }); });
  return list.Answer();
}

HttpResponse ChecksOfNode(const ConsulView& view) {
  EntryList list(view, "checks any", /*shows_node=*/false);
  const std::optional<Instance> node = NodeInPath(view);
  if (!node) return list.Answer();
  const auto add = [&](const ConsulJson& check) {
    if (view.filter.Takes(check)) list.Add(std::make_shared<const std::string>(ConsulText(check)));
  };
  std::vector<ConsulJson> checks = NodeChecks(view.registry).Of(NodeOf(*node));
  std::ranges::for_each(checks, add);
  const size_t own = checks.size();
  AddSerfHealth(*node, &checks);
  bool adds_serf_health = checks.size() > own;
  for (const Instance* service : VisibleServicesOf(view, NodeOf(*node))) {
    list.Add(*service, [&] { return ShownChecks(*service); });
    if (HasCheck(std::string(kNodeHealthCheck), *service)) adds_serf_health = false;
  }
  if (adds_serf_health) add(checks.back());
  return list.Answer();
}

HttpResponse ChecksInState(const std::string& state, const ConsulView& view) {
  const auto in_state = [&state](std::vector<ConsulJson> checks) {
    std::erase_if(checks,
                  [&state](const ConsulJson& check) { return state != "any" && check["Status"] != state; });
    return checks;
  };
  const bool shows_passing = state == "any" || state == "passing";
  EntryList of_nodes(view, "node checks " + state, /*shows_node=*/true),
      of_instances(view, "checks " + state, /*shows_node=*/false);
  const auto add = [&](const Instance& instance) {
    if (shows_passing || MayHaveFailingCheck(instance))
      of_instances.Add(instance, [&] { return in_state(ShownChecks(instance)); });
  };
  if (shows_passing) {
    VisitNodes(view, [&](const Instance& node) {
      of_nodes.Add(node, [&] { return in_state(NodeOwnChecks(view.registry, node)); });
    });
  } else {
    VisitSelected({.name_space = kConsulNodes, .service = "", .only_troubled = true}, view, add);
  }
  VisitSelected({.name_space = "default", .service = "", .only_troubled = !shows_passing}, view, add);
  of_nodes.Add(std::move(of_instances));
  return of_nodes.Answer();
}

HttpResponse AgentHealth(const ConsulView& view, bool by_id) {
  const HttpRequest& request = view.request;
  if (request.below.empty()) return HttpResponse::Text(400, "Missing service ID\n");
  NodeChecks nodes(view.registry);
  ConsulJson entries = ConsulJson::array();
  size_t worst = 0;
  ConsulInstances services;
  for (const Instance* service : VisibleServicesOf(view, view.caller().node)) {
    if ((by_id ? ServiceIdOf(*service) : service->service()) == request.below && view.MayWrite(*service))
      services.push_back(*service);
  }
  if (by_id) services = OnePerId(view, std::move(services));
  for (const Instance& service : services) {
    // Each entry repeats the checks of the node.
    view.registry.Visit({kConsulNodes, NodeOf(service)},
                        [&view](const Instance& record) { return view.MayWrite(record); });
    if (view.budget.is_exceeded) break;
    std::vector<ConsulJson> checks = ChecksWithNode(service, nodes);
    const size_t verdict = WorstVerdictOf(checks);
    worst = std::max(worst, verdict);
    entries.push_back({{"AggregatedStatus", kAgentVerdicts[verdict].status},
                       {"Service", AgentServiceJson(service, view.datacenter)},
                       {"Checks", std::move(checks)}});
  }
  const bool found = !entries.empty();
  HttpResponse response;
  if (request.QueryHas("format", "text")) {
    response.body =
        found ? std::string(kAgentVerdicts[worst].status) : "Service " + request.below + " not found";
  } else if (by_id && !found) {
    response = ConsulAnswer({{"AggregatedStatus", "critical"}, {"Service", nullptr}, {"Checks", nullptr}});
  } else {
    response = ConsulAnswer(by_id ? entries.front() : entries);
  }
  response.status = found ? kAgentVerdicts[worst].http_status : 404;
  return response;
}

}  // namespace

void AddHealthReads(HttpRouter& router, ConsulReader& reader) {
  using NodesRead = ConsulReader::NodesRead;
  router.Add("GET", "/v1/health/service/*", Rule::kServiceRead,
             reader.ReadHandler({.one_service = true,
                                 .nodes = NodesRead::kOfService,
                                 .sample = HealthSample(),
                                 .may_show = HasAskedTags},
                                ServiceHealth));
  // There is no service mesh, so no instance can be reached through one.
  for (const char* path : {"/v1/health/connect/*", "/v1/health/ingress/*"}) {
    reader.AddRead(router, path, Rule::kServiceRead, {.one_service = true, .sample = HealthSample()},
                   [](const ConsulView&) { return ConsulJson::array(); });
  }
  router.Add("GET", "/v1/health/checks/*", Rule::kServiceRead,
             reader.ReadHandler({.one_service = true, .sample = CheckSample()}, ChecksOfService));
  router.Add("GET", "/v1/health/node/*", Rule::kServiceList,
             reader.ReadHandler(
                 {.of_caller = true, .names_node = true, .nodes = NodesRead::kAll, .sample = CheckSample()},
                 ChecksOfNode));
  // These two states include serfHealth of the caller's node.
  for (const std::string state : {"any", "passing"}) {
    router.Add("GET", "/v1/health/state/" + state, Rule::kServiceList,
               reader.ReadHandler({.lists_caller = true, .nodes = NodesRead::kAll, .sample = CheckSample()},
                                  [state](const ConsulView& view) { return ChecksInState(state, view); }));
  }
  const auto may_fail = [](const HttpRequest& request, const Instance& instance) {
    // A path with doubled slashes brings the other two states here.
    return request.below == "any" || request.below == "passing" || MayHaveFailingCheck(instance);
  };
  router.Add(
      "GET", "/v1/health/state/*", Rule::kServiceList,
      reader.ReadHandler({.nodes = NodesRead::kAll, .sample = CheckSample(), .may_show = may_fail},
                         [](const ConsulView& view) { return ChecksInState(view.request.below, view); }));

  for (const bool by_id : {true, false}) {
    const HttpHandler read = reader.ReadHandler(
        {.one_service = !by_id, .of_caller = true, .nodes = NodesRead::kAll, .sample = ConsulJson::object()},
        [by_id](const ConsulView& view) { return AgentHealth(view, by_id); });
    router.Add("GET", by_id ? "/v1/agent/health/service/id/*" : "/v1/agent/health/service/name/*",
               Rule::kServiceRead, [read](HttpRequest request, HttpReply reply) {
                 // Answers are cached by their query, so the header becomes a parameter.
                 const std::string* accept = request.Header("accept");
                 if (accept != nullptr && accept->starts_with("text/plain")) {
                   request.query.emplace_back("format", "text");
                 }
                 read(request, std::move(reply));
               });
  }
}

}  // namespace cairn::server
