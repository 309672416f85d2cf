#include "server/api/consul/registrations/catalog_registration.h"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/instance/calls.h"
#include "common/instance/conventions.h"
#include "common/names/names.h"
#include "google/protobuf/util/message_differencer.h"
#include "server/api/consul/registrations/catalog_request.h"
#include "server/api/consul/shared/consul_query.h"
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

// Consul's Go client sends these zeros if its user has set no weights.
void DropEmptyWeights(Instance* service) {
  if (meaning::WeightOf(*service) != 0 || MetaOf(*service, meaning::kConsulWarningWeightKey) != "0") return;
  service->clear_weight();
  service->mutable_metadata()->erase(meaning::kConsulWarningWeightKey);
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

void CatalogRegistrations::AddTo(HttpRouter& router) {
  const auto self = shared_from_this();
  router.Add("PUT", "/v1/catalog/register", Rule::kServiceWrite,
             std::bind_front(&CatalogRegistrations::RegisterCatalog, self), kMaxConsulRegistrationBytes);
  router.Add("PUT", "/v1/catalog/deregister", {Rule::kServiceWrite, kNeverLimited},
             std::bind_front(&CatalogRegistrations::DeregisterCatalog, self));
}

absl::Status CatalogRegistrations::PlanCatalog(const ConsulJson& body, InstanceChanges& changes) const {
  const Caller& caller = changes.caller();
  absl::StatusOr<CatalogRequest> request = ParseCatalogRequest(body);
  if (!request.ok()) return request.status();
  ConsulCaller& node = request->node;
  node.node = StoredNodeName(*options_->registry, node.node);
  const std::optional<std::string> known_address = FindNodeAddress(*options_->registry, node.node);
  if (request->skip_node_update && known_address) {
    node.address = *known_address;
    request->details = {};
  }
  if (node.address.empty()) return absl::InvalidArgumentError("Must provide node and address");
  // Clients would mix up two nodes with one id. The second node keeps its own.
  if (IsNodeIdTaken(*options_->registry, node.node, request->details.id)) request->details.id.clear();

  std::map<std::string, ExternalChecks> checks;  // by service ID
  std::set<std::string> ids;  // A node has one check for each id, and the last one counts, as in Consul.
  for (auto check = request->checks.rbegin(); check != request->checks.rend(); ++check) {
    if (ids.insert(check->id).second) checks[check->service_id].push_back(*check);
  }
  for (auto& [id, of_service] : checks) std::ranges::reverse(of_service);
  const ConsulPlace record{kConsulNodes, node.node, InstanceIdOf(node.node, "")};
  // A caller who may not write the node's record can still register services and their checks on the node.
  const bool has_node_checks = checks.contains("");
  const bool is_about_services = !has_node_checks && (request->service != nullptr || !checks.empty());
  const bool skips_record = is_about_services && !options_->allows(caller, NeedToWriteNode(node.node)) &&
                            !ChangesNodeRecord(*request, lookup_.At(record));
  if (!skips_record) {
    if (absl::Status status = options_->check(caller, NeedToWriteNode(node.node)); !status.ok())
      return status;
  }
  if (known_address != node.address) {
    for (const Instance& service : lookup_.OfNode(node.node)) {
      if (FollowsNode(service)) checks.try_emplace(ServiceIdOf(service));
      // Without a record, any service can give the node its address.
      if (!FollowsNode(service) && !skips_record) continue;
      if (absl::Status status = options_->check(caller, NeedToWrite(service)); !status.ok()) return status;
    }
  }
  const ExternalChecks node_checks = std::move(checks[""]);
  checks.erase("");

  // A service can describe a node whose name or address does not fit into a record.
  const bool needs_record = request->service == nullptr || !request->details.IsEmpty() ||
                            !node_checks.empty() || !lookup_.At(record).empty();
  const auto change_record = [&](const ConsulInstances& known) {
    absl::StatusOr<Instance> changed = NodeRecordChange(*request, node_checks)(known);
    const absl::Status valid = changed.ok() ? CheckRegistration(*changed) : changed.status();
    return valid.ok() ? changed : valid;
  };
  if (request->service != nullptr) {
    absl::StatusOr<Instance> service = InstanceOfService(*request->service, node);
    if (!service.ok()) return service.status();
    DropEmptyWeights(&*service);
    const std::string id = ServiceIdOf(*service);
    service = WithExternalChecks(*std::move(service), checks[id]);
    if (!service.ok()) return service.status();
    checks.erase(id);
    if (ConsulTextOf(*request->service, "Address").empty())
      (*service->mutable_metadata())[kFollowsNodeKey] = "true";
    if (absl::Status status = changes.Register(*service, {}); !status.ok()) return status;
  }
  const absl::Status recorded = skips_record ? absl::OkStatus() : changes.Amend(record, change_record);
  if (!recorded.ok() && needs_record) {
    return absl::Status(recorded.code(), absl::StrCat("node \"", node.node, "\": ", recorded.message()));
  }
  for (const auto& [id, of_service] : checks) {
    const ConsulPlace place{"default", node.node, InstanceIdOf(node.node, id)};
    if (absl::Status status = changes.Amend(place, KnownServiceChange(node, id, of_service)); !status.ok())
      return status;
  }
  return absl::OkStatus();
}

void CatalogRegistrations::RegisterCatalog(const HttpRequest& request, HttpReply reply) {
  const Caller caller = reply.caller();
  if (auto refused = RefuseDatacenter(request, options_->datacenter)) return reply(*std::move(refused));
  auto body = ParseConsulObject(request.body);
  if (!body) return reply(ConsulNoObject());
  if (absl::Status status = fields_.Check(request, *body, ConsulBody::kCatalogRegistration); !status.ok())
    return reply(ConsulError(status));
  ConsulFinished done = [reply = std::move(reply)](const absl::Status& status) mutable {
    reply(status.ok() ? ConsulAnswer(true) : ConsulError(status));
  };
  InstanceChanges::Run(
      options_, caller,
      [self = shared_from_this(), body = std::make_unique<ConsulJson>(*std::move(body))](
          InstanceChanges& changes) { return self->PlanCatalog(*body, changes); },
      std::move(done));
}

void CatalogRegistrations::DeregisterCatalog(const HttpRequest& request, HttpReply reply) {
  const Caller caller = reply.caller();
  if (auto refused = RefuseDatacenter(request, options_->datacenter)) return reply(*std::move(refused));
  const auto body = ParseConsulObject(request.body);
  if (!body) return reply(ConsulNoObject());
  if (absl::Status status = fields_.Check(request, *body, ConsulBody::kCatalogRemoval); !status.ok())
    return reply(ConsulError(status));
  const std::string node = ConsulTextOf(*body, "Node");
  const std::string service_id = ConsulTextOf(*body, "ServiceID");
  const std::string check = ConsulTextOf(*body, "CheckID");
  if (node.empty()) return reply(HttpResponse::Text(400, "Must provide node\n"));
  // Without these fields the whole node is removed, so a field of the wrong type must not count as missing.
  for (const char* name : {"ServiceID", "CheckID"}) {
    const ConsulJson* field = FindField(*body, name);
    if (field == nullptr || field->is_string()) continue;
    return reply(HttpResponse::Text(400, std::string("Request decode failed: ") + name + " is not a text\n"));
  }
  // As in Consul, removing what is missing succeeds. A caller who sees only a part of the node cannot know
  // that, and gets 404.
  const auto reads = [&](std::string_view name_space, std::string_view name) {
    return options_->allows(caller, storage::Need::Service(internal::SERVICE_READ, name_space, name));
  };
  const bool sees_all = reads("default", "") && (!service_id.empty() || reads(kConsulNodes, node));
  ConsulFinished done = [sees_all, reply = std::move(reply)](absl::Status status) mutable {
    reply(status.ok() || (sees_all && absl::IsNotFound(status)) ? ConsulAnswer(true) : ConsulError(status));
  };
  InstanceChanges::Run(
      options_, caller,
      [self = shared_from_this(), node, service_id, check](InstanceChanges& changes) {
        return service_id.empty() && !check.empty() ? changes.RemoveCheck(node, check)
                                                    : self->PlanRemoval(node, service_id, changes);
      },
      std::move(done));
}

absl::Status CatalogRegistrations::PlanRemoval(const std::string& asked_node, const std::string& service_id,
                                               InstanceChanges& changes) const {
  const std::string node = StoredNodeName(*options_->registry, asked_node);
  ConsulInstances found = ServicesOfNode(*options_->registry, node, [&service_id](const Instance& one) {
    return service_id.empty() || absl::EqualsIgnoreCase(ServiceIdOf(one), service_id);
  });
  if (service_id.empty()) {
    if (absl::Status status = options_->check(changes.caller(), NeedToWriteNode(node)); !status.ok())
      return status;
    for (Instance& own : lookup_.RecordsOf(node)) found.push_back(std::move(own));
  } else {
    // Consul's catalog ignores the case of an ID. An exact match comes first here.
    const auto is_exact = [&service_id](const Instance& one) { return ServiceIdOf(one) == service_id; };
    if (std::ranges::any_of(found, is_exact)) std::erase_if(found, std::not_fn(is_exact));
    found = lookup_.MeantBy(changes.caller(), SharedId::kService, std::move(found));
    if (found.empty()) return UnknownConsulService(service_id);
  }
  for (const Instance& one : found) changes.Remove(one);
  return absl::OkStatus();
}

}  // namespace cairn::server
