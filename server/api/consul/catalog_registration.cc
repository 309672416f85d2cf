// PUT catalog/register: a node, a service of it and external checks, each stored in its own instance.
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/names/names.h"
#include "google/protobuf/util/message_differencer.h"
#include "server/api/consul/catalog_request.h"
#include "server/api/consul/consul_door.h"
#include "server/services/registry/nodes.h"

namespace cairn::server {
namespace {

using cairn::v1::Instance;
using ExternalChecks = std::vector<ExternalCheck>;

// Metadata key of a service that was registered without an address. It follows its node's address.
constexpr char kFollowsNodeKey[] = "consul-follows-node";

absl::StatusOr<Instance> WithExternalChecks(Instance instance, const ExternalChecks& checks) {
  for (const ExternalCheck& check : checks) {
    if (absl::Status status = AddExternalCheck(check, &instance); !status.ok()) return status;
  }
  return instance;
}

bool FollowsNode(const Instance& service) { return service.metadata().count(kFollowsNodeKey) != 0; }

auto NodeRecordChange(const CatalogRequest& request, const ExternalChecks& checks) {
  return [node = request.node, details = request.details, skip_update = request.skip_node_update,
          checks](const std::vector<Instance>& known) {
    Instance record = known.empty() ? InstanceOfNode(node) : OwnFieldsOf(known[0]);
    if (!skip_update || !IsRegisteredNode(record)) SetNodeDetails(node.address, details, &record);
    return WithExternalChecks(std::move(record), checks);
  };
}

// True if the request says something about the node that its record, if it has one, does not say yet.
bool ChangesNodeRecord(const CatalogRequest& request, const std::vector<Instance>& records) {
  if (records.empty()) return !request.details.IsEmpty();
  if (request.details.IsEmpty()) return NodeAddressOf(records[0]) != request.node.address;
  const absl::StatusOr<Instance> changed = NodeRecordChange(request, {})(records);
  return !changed.ok() ||
         !google::protobuf::util::MessageDifferencer::Equals(*changed, OwnFieldsOf(records[0]));
}

// For a service that the request does not define.
auto KnownServiceChange(const ConsulCaller& node, const std::string& id, const ExternalChecks& checks) {
  return [node, id, checks](const std::vector<Instance>& known) -> absl::StatusOr<Instance> {
    if (known.empty()) {
      return absl::InvalidArgumentError(absl::StrCat("Missing service registration: node \"", node.node,
                                                     "\" has no service with ID \"", id, "\""));
    }
    Instance service = OwnFieldsOf(known[0]);
    if (FollowsNode(service)) {
      service.set_address(node.address);
      (*service.mutable_metadata())[kNodeAddressKey] = node.address;
    }
    return WithExternalChecks(std::move(service), checks);
  };
}

}  // namespace

struct ConsulDoor::CatalogPlan {
  std::optional<Instance> service;
  std::vector<std::pair<Place, Change>> changes;  // of the node's record and of its other services
};

absl::StatusOr<ConsulDoor::CatalogPlan> ConsulDoor::PlanCatalog(const Caller& caller,
                                                                const ConsulJson& body) const {
  const storage::Level level = options_.level();
  absl::StatusOr<CatalogRequest> request = ParseCatalogRequest(body, level);
  if (!request.ok()) return request.status();
  ConsulCaller& node = request->node;
  node.node = StoredNodeName(*options_.registry, node.node);
  const std::optional<std::string> known_address = FindNodeAddress(*options_.registry, node.node);
  if (request->skip_node_update && known_address) {
    node.address = *known_address;
    request->details = {};
  }
  if (node.address.empty()) return absl::InvalidArgumentError("Must provide node and address");
  // Clients would mix up two nodes with one id. The second node keeps its own.
  if (IsNodeIdTaken(*options_.registry, node.node, request->details.id)) request->details.id.clear();

  std::map<std::string, ExternalChecks> checks;  // by service ID
  for (const ExternalCheck& check : request->checks) checks[check.service_id].push_back(check);
  const Place record{kConsulNodes, node.node, InstanceIdOf(node.node, "")};
  // A caller who may not write the node's record can still register services and their checks on the node.
  const bool has_node_checks = checks.contains("");
  const bool is_about_services = !has_node_checks && (request->service != nullptr || !checks.empty());
  const bool skips_record = is_about_services && !options_.allows(caller, NeedToWriteNode(node.node)) &&
                            !ChangesNodeRecord(*request, InstancesAt(record));
  if (!skips_record) {
    if (absl::Status status = options_.check(caller, NeedToWriteNode(node.node)); !status.ok()) return status;
  }
  if (known_address != node.address) {
    for (const Instance& service : ServicesOf(node.node)) {
      if (FollowsNode(service)) checks.try_emplace(ServiceIdOf(service));
      // Without a record, any service can give the node its address.
      if (!FollowsNode(service) && !skips_record) continue;
      if (absl::Status status = options_.check(caller, NeedToWrite(service)); !status.ok()) return status;
    }
  }
  const ExternalChecks node_checks = std::move(checks[""]);
  checks.erase("");

  CatalogPlan plan;
  if (request->service != nullptr) {
    absl::StatusOr<Instance> service = InstanceOfService(*request->service, node);
    if (!service.ok()) return service.status();
    const std::string id = ServiceIdOf(*service);
    service = WithExternalChecks(*std::move(service), checks[id]);
    if (!service.ok()) return service.status();
    if (absl::Status status = CheckTakeover(caller, *service); !status.ok()) return status;
    checks.erase(id);
    plan.service = *std::move(service);
    if (level < storage::Level::kClientHabits) return plan;
    if (ConsulTextOf(*request->service, "Address").empty()) {
      (*plan.service->mutable_metadata())[kFollowsNodeKey] = "true";
    }
  }

  // Each change is tried out here, so that a refused request changes nothing.
  const auto add = [&](const Place& place, const Change& change) {
    const absl::StatusOr<Instance> changed = change(MeantBy(caller, SharedId::kService, InstancesAt(place)));
    absl::Status status = changed.ok() ? CheckTakeover(caller, *changed) : changed.status();
    if (status.ok()) status = CheckRegistration(*changed);
    if (status.ok()) plan.changes.emplace_back(place, change);
    return status;
  };
  const absl::Status recorded =
      skips_record ? absl::OkStatus() : add(record, NodeRecordChange(*request, node_checks));
  // A service can describe a node whose name or address does not fit into a record.
  const bool needs_record =
      !plan.service || !request->details.IsEmpty() || !node_checks.empty() || !InstancesAt(record).empty();
  if (!recorded.ok() && needs_record) {
    return absl::Status(recorded.code(), absl::StrCat("node \"", node.node, "\": ", recorded.message()));
  }
  for (const auto& [id, of_service] : checks) {
    const Place place{"default", node.node, InstanceIdOf(node.node, id)};
    if (absl::Status status = add(place, KnownServiceChange(node, id, of_service)); !status.ok())
      return status;
  }
  return plan;
}

void ConsulDoor::ApplyCatalog(const Caller& caller, CatalogPlan plan, Finished done) {
  // The service goes first, because only the registry can say whether it accepts the service's own checks.
  std::optional<Instance> service = std::exchange(plan.service, std::nullopt);
  std::optional<std::pair<Place, Change>> next;
  if (!service) {
    if (plan.changes.empty()) return done(absl::OkStatus());
    next = std::move(plan.changes.back());
    plan.changes.pop_back();
  }
  const auto self = shared_from_this();
  Finished go_on = [caller, self, plan = std::move(plan),
                    done = std::move(done)](const absl::Status& status) mutable {
    if (!status.ok()) return done(status);
    self->ApplyCatalog(caller, std::move(plan), std::move(done));
  };
  if (service) {
    RegisterInstance(caller, *std::move(service), {}, std::move(go_on));
  } else if (next) {
    ChangeInstance(caller, next->first, next->second, kMostTries,
                   [caller, self, go_on = std::move(go_on)](absl::StatusOr<Instance> changed) mutable {
                     if (!changed.ok()) return go_on(changed.status());
                     self->TakeNames(caller, *changed, /*takes_service_id=*/false, std::move(go_on));
                   });
  }
}

void ConsulDoor::RegisterCatalog(const HttpRequest& request, HttpReply reply) {
  const Caller caller = reply.caller();
  if (auto refused = RefuseDatacenter(request, options_.datacenter)) return reply(*std::move(refused));
  auto body = ParseConsulObject(request.body);
  if (!body) return reply(ConsulNoObject());
  if (absl::Status status = ReviewFields(request, *body, ConsulBody::kCatalogRegistration); !status.ok())
    return reply(ConsulError(status));
  Finished done = [reply = std::move(reply)](const absl::Status& status) mutable {
    reply(status.ok() ? ConsulAnswer(true) : ConsulError(status));
  };
  WhenCurrent(caller,
              [caller, self = shared_from_this(), body = std::make_unique<ConsulJson>(*std::move(body)),
               done = std::move(done)](const absl::Status& status) mutable {
                if (!status.ok()) return done(status);
                absl::StatusOr<CatalogPlan> plan = self->PlanCatalog(caller, *body);
                if (!plan.ok()) return done(plan.status());
                self->ApplyCatalog(caller, *std::move(plan), std::move(done));
              });
}

}  // namespace cairn::server
