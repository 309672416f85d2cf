#include "server/api/consul/shared/consul_instance.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "boost/asio/ip/address.hpp"
#include "common/absl_view.h"
#include "common/instance/calls.h"
#include "common/instance/conventions.h"
#include "common/instance/ports.h"
#include "common/names/checks.h"
#include "common/names/limits.h"
#include "server/api/consul/shared/consul_checks.h"
#include "server/api/consul/shared/consul_query.h"
#include "server/api/consul/shared/host_agent.h"
#include "server/api/consul/shared/host_binding.h"
#include "server/api/consul/shared/known_fields.h"
#include "server/services/registry/registry.h"
#include "storage/tables/consul/consul_records.h"
#include "storage/tables/registry/instance_record.h"

namespace cairn::server {
namespace {

using cairn::v1::Instance;

constexpr std::string_view kReserved = registry_limits::kReservedKeyPrefix;
constexpr char kTagOverride[] = "consul-enable-tag-override";
constexpr const char* kDescription = meaning::kConsulDescriptionKey;  // DescriptiveFieldsOf, as JSON
constexpr const char* kWarningWeight = meaning::kConsulWarningWeightKey;

absl::Status Wrong(std::string_view name, std::string_view wanted) {
  return absl::InvalidArgumentError(absl::StrCat(ToAbsl(name), " is not ", ToAbsl(wanted)));
}

absl::Status ReadText(const ConsulJson& object, std::string_view name, std::string* out) {
  const ConsulJson* field = FindField(object, name);
  if (field == nullptr) return absl::OkStatus();
  if (!field->is_string()) return Wrong(name, "a text");
  *out = field->get<std::string>();
  return absl::OkStatus();
}

absl::Status ReadNumber(const ConsulJson& object, std::string_view name, int64_t max,
                        std::optional<uint32_t>* out) {
  const ConsulJson* field = FindField(object, name);
  if (field == nullptr) return absl::OkStatus();
  if (!field->is_number_integer() || field->get<double>() < 0 ||
      field->get<double>() > static_cast<double>(max)) {
    return Wrong(name, absl::StrCat("a whole number from 0 to ", max));
  }
  *out = field->get<uint32_t>();
  return absl::OkStatus();
}

absl::Status ReadMeta(const ConsulJson& service, Instance* instance) {
  const ConsulJson* meta = FindField(service, "Meta");
  if (meta == nullptr) return absl::OkStatus();
  if (!meta->is_object()) return Wrong("Meta", "an object of texts");
  constexpr size_t kMaxMetaPairs = 64;  // as in Consul
  if (meta->size() > kMaxMetaPairs) {
    return absl::InvalidArgumentError(
        absl::StrCat("at most ", kMaxMetaPairs, " pairs of metadata are allowed, not ", meta->size()));
  }
  for (const auto& [key, value] : meta->items()) {
    if (!value.is_string()) return Wrong("Meta", "an object of texts");
    if (key.starts_with(kReserved)) {
      return absl::InvalidArgumentError(absl::StrCat("Meta key \"", key, "\": keys that begin with \"",
                                                     ToAbsl(kReserved), "\" are reserved, choose another"));
    }
    (*instance->mutable_metadata())[key] = value.get<std::string>();
  }
  return absl::OkStatus();
}

absl::Status ReadTags(const ConsulJson& service, Instance* instance) {
  const ConsulJson* tags = FindField(service, "Tags");
  if (tags == nullptr) return absl::OkStatus();
  if (!tags->is_array()) return Wrong("Tags", "a list of texts");
  for (const ConsulJson& tag : *tags) {
    if (!tag.is_string()) return Wrong("Tags", "a list of texts");
    instance->add_tags(tag.get<std::string>());
  }
  return absl::OkStatus();
}

absl::Status ReadWeights(const ConsulJson& service, Instance* instance) {
  const ConsulJson* weights = FindField(service, "Weights");
  if (weights == nullptr) return absl::OkStatus();
  if (!weights->is_object()) return Wrong("Weights", "an object with Passing and Warning");
  std::optional<uint32_t> passing;
  std::optional<uint32_t> warning;
  if (auto status = ReadNumber(*weights, "Passing", 65'535, &passing); !status.ok()) return status;
  if (auto status = ReadNumber(*weights, "Warning", 65'535, &warning); !status.ok()) return status;
  if (passing) instance->set_weight(*passing);
  if (warning) (*instance->mutable_metadata())[kWarningWeight] = std::to_string(*warning);
  return absl::OkStatus();
}

absl::Status ReadChecks(const ConsulJson& service, Instance* instance, HostAgent* agent) {
  std::vector<const ConsulJson*> checks;
  const ConsulJson* one = FindField(service, "Check");
  if (one != nullptr && !(one->is_structured() && std::all_of(one->begin(), one->end(), IsZeroValue)))
    checks.push_back(one);
  if (const ConsulJson* several = FindField(service, "Checks")) {
    if (!several->is_array()) return Wrong("Checks", "a list of checks");
    for (const ConsulJson& check : *several) checks.push_back(&check);
  }
  for (size_t i = 0; i < checks.size(); ++i) {
    // As Consul names those that have no id: several are numbered.
    std::string id = "service:" + ServiceIdOf(*instance);
    if (checks.size() > 1) absl::StrAppend(&id, ":", i + 1);
    if (absl::Status added = AddCheck(*checks[i], id, instance, agent); !added.ok()) return added;
  }
  return absl::OkStatus();
}

absl::Status ReadDescription(const ConsulJson& service, Instance* instance) {
  const absl::StatusOr<ConsulJson> fields = DescriptiveFieldsOf(service);
  if (fields.ok() && !fields->empty()) (*instance->mutable_metadata())[kDescription] = fields->dump();
  return fields.status();
}

// Adds what ReadDescription stored to a service's JSON, with `prefix` before each name.
ConsulJson WithDescription(const Instance& instance, const std::string& prefix, ConsulJson service) {
  const auto stored = instance.metadata().find(kDescription);
  if (stored == instance.metadata().end()) return service;
  // It is validated again, because the other APIs can write any text there.
  const absl::StatusOr<ConsulJson> fields = DescriptiveFieldsOf(ParseConsulJson(stored->second));
  if (!fields.ok()) return service;
  for (const auto& field : fields->items()) service[prefix + field.key()] = field.value();
  return service;
}

ConsulJson MetaJson(const Instance& instance) {
  std::map<std::string, std::string> pairs;
  for (const auto& [key, value] : instance.metadata()) {
    if (!key.starts_with(kReserved)) pairs.emplace(key, value);
  }
  if (!meaning::IsConsulService(instance)) {
    for (auto& [key, value] : meaning::FieldsAsMetadata(instance)) pairs.emplace(key, std::move(value));
    if (meaning::MainPortHasTls(instance)) pairs[meaning::kSecureKey] = "true";
  }
  return ConsulObjectOf(pairs);
}

ConsulJson TagsJson(const Instance& instance) {
  ConsulJson tags = ConsulJson::array();
  for (const std::string& tag : instance.tags()) tags.push_back(tag);
  return tags;
}

ConsulJson WeightsJson(const Instance& instance) {
  if (meaning::HasEmptyConsulWeights(instance)) return {{"Passing", 1}, {"Warning", 1}};
  uint32_t warning = 1;
  if (!absl::SimpleAtoi(MetaOf(instance, kWarningWeight), &warning)) warning = 1;
  return {{"Passing", meaning::WeightOf(instance)}, {"Warning", warning}};
}

}  // namespace

ConsulCaller ConsulNodeAt(std::string_view host) {
  boost::system::error_code error;
  boost::asio::ip::address address = boost::asio::ip::make_address(std::string(host), error);
  if (!error && address.is_v6() && address.to_v6().is_v4_mapped()) {
    address = boost::asio::ip::make_address_v4(boost::asio::ip::v4_mapped, address.to_v6());
  }
  ConsulCaller caller;
  caller.address = error ? std::string(host) : address.to_string();
  // Ids begin with a letter or digit; ::1 and 0::1 are the same address.
  caller.node = (caller.address.starts_with(':') ? "0" : "") + caller.address;
  return caller;
}

std::string MemberAddress(const std::vector<Url>& client_urls, const std::vector<Url>& peer_urls) {
  for (const std::vector<Url>* urls : {&client_urls, &peer_urls}) {
    for (const Url& url : *urls) {
      if (!url.IsLoopback()) return url.host;
    }
  }
  return {};
}

const ConsulJson* FindField(const ConsulJson& object, std::string_view name) {
  if (!object.is_object()) return nullptr;
  const ConsulJson* zero = nullptr;
  for (auto field = object.begin(); field != object.end(); ++field) {
    if (field->is_null() || !IsSameFieldName(field.key(), name)) continue;
    if (!IsZeroValue(*field)) return &*field;
    if (zero == nullptr) zero = &*field;
  }
  return zero;
}

absl::StatusOr<std::string> TextField(const ConsulJson& object, std::string_view name) {
  std::string text;
  if (absl::Status status = ReadText(object, name, &text); !status.ok()) return status;
  return text;
}

absl::StatusOr<absl::Duration> ParseConsulDuration(std::string_view text) {
  absl::Duration duration;
  if (!absl::ParseDuration(ToAbsl(text), &duration) || duration < absl::ZeroDuration()) {
    return absl::InvalidArgumentError(
        absl::StrCat("\"", ToAbsl(text), "\" is no duration: write it like 10s or 5m"));
  }
  return duration;
}

std::optional<cairn::v1::InstanceState> ParseConsulStatus(std::string_view text) {
  if (text == "passing" || text == "pass") return cairn::v1::INSTANCE_STATE_PASSING;
  if (text == "warning" || text == "warn") return cairn::v1::INSTANCE_STATE_WARNING;
  if (text == "critical" || text == "fail") return cairn::v1::INSTANCE_STATE_CRITICAL;
  return std::nullopt;
}

std::string InstanceIdOf(std::string_view node, std::string_view service_id) {
  return std::string(node) + "/" + std::string(service_id);
}

absl::StatusOr<Instance> InstanceOfService(const ConsulJson& service, const ConsulCaller& node,
                                           HostAgent* agent) {
  if (!service.is_object()) return absl::InvalidArgumentError("the service is no JSON object");
  if (auto status = CheckFieldNames(service, ConsulBody::kService); !status.ok()) return status;
  Instance instance;
  std::string id;
  std::string address;
  for (const auto& [name, out] : {std::pair("ID", &id), std::pair("Address", &address),
                                  std::pair("Name", instance.mutable_service())}) {
    if (auto status = ReadText(service, name, out); !status.ok()) return status;
  }
  // PUT catalog/register says "Service" for the name.
  if (instance.service().empty()) {
    if (auto status = ReadText(service, "Service", instance.mutable_service()); !status.ok()) return status;
  }
  if (instance.service().empty()) return absl::InvalidArgumentError("Missing service name");
  instance.set_id(InstanceIdOf(node.node, id.empty() ? instance.service() : id));
  instance.set_address(address.empty() ? node.address : address);
  if (node.node != ConsulNodeAt(node.address).node) {
    (*instance.mutable_metadata())[kNodeAddressKey] = node.address;
  }
  std::optional<uint32_t> port;
  if (auto status = ReadNumber(service, "Port", 65'535, &port); !status.ok()) return status;
  if (port && *port != 0) instance.add_ports()->set_number(*port);
  if (const ConsulJson* allowed = FindField(service, "EnableTagOverride")) {
    if (!allowed->is_boolean()) return Wrong("EnableTagOverride", "true or false");
    if (allowed->get<bool>()) (*instance.mutable_metadata())[kTagOverride] = "true";
  }
  for (const auto read : {ReadTags, ReadMeta, ReadWeights, ReadDescription}) {
    if (auto status = read(service, &instance); !status.ok()) return status;
  }
  if (auto status = ReadChecks(service, &instance, agent); !status.ok()) return status;
  if (agent != nullptr) agent->TakeService(service, &instance);
  return instance;
}

Instance InstanceOfNode(const ConsulCaller& node) {
  Instance instance;
  instance.set_namespace_(kConsulNodes);
  instance.set_service(node.node);
  instance.set_id(InstanceIdOf(node.node, ""));
  instance.set_address(node.address);
  return instance;
}

Instance OwnFieldsOf(const Instance& instance) {
  Instance own = instance;
  own.clear_generation();
  own.clear_create_revision();
  own.clear_mod_revision();
  own.clear_set_state();
  own.clear_draining();
  own.clear_expired();
  own.clear_note();
  own.clear_state();
  own.clear_check_status();
  own.clear_held();
  own.clear_decisions();
  // What is known of a check that its owner reports goes on.
  for (cairn::v1::Check& check : *own.mutable_checks()) {
    if (check.has_ttl()) check.clear_begin_state();
  }
  // A host's heartbeat reports no state, so it could not take back a critical one.
  if (instance.ttl_s() != 0 && !IsSetByHand(instance))
    own.set_state(IsBoundToHost(instance) ? cairn::v1::INSTANCE_STATE_PASSING : TtlStateOf(instance));
  return own;
}

std::string NodeOf(const Instance& instance) { return std::string(NodeNameOf(instance)); }

std::string ServiceIdOf(const Instance& instance) {
  return std::string(storage::ConsulServiceIdOf(instance.id()));
}

std::string CheckIdOf(const Instance& instance) {
  return IsBoundToHost(instance) ? "" : storage::ConsulTtlCheckOf(instance);
}

bool IsSetByHand(const Instance& instance) {
  return instance.draining() || instance.set_state() != cairn::v1::INSTANCE_STATE_UNSPECIFIED;
}

std::string NodeMaintenanceOf(const Instance& node) {
  return IsConsulNode(node) ? MetaOf(node, kNodeMaintenanceKey) : std::string();
}

void SetNodeMaintenance(const std::string& note, std::string_view user, Instance* node) {
  auto& metadata = *node->mutable_metadata();
  for (const char* key : {kNodeMaintenanceKey, kNodeMaintainerKey}) metadata.erase(key);
  if (!note.empty()) metadata[kNodeMaintenanceKey] = note;
  if (!note.empty() && !user.empty()) metadata[kNodeMaintainerKey] = NoteOf(user);
}

bool HasDecision(const Instance& instance, cairn::v1::InstanceDecision::Kind kind) {
  return std::ranges::count(instance.decisions(), kind, &cairn::v1::InstanceDecision::kind) > 0;
}

bool IsInNodeMaintenance(const Instance& instance) {
  return std::ranges::any_of(instance.decisions(), [](const cairn::v1::InstanceDecision& decision) {
    // Below level 15, it is a state.
    return decision.kind() == cairn::v1::InstanceDecision::KIND_HOST_MAINTENANCE ||
           (decision.kind() == cairn::v1::InstanceDecision::KIND_STATE &&
            decision.reason().starts_with(storage::kNodeMaintenance));
  });
}

// What the TTL check has come to. Of an instance with other checks the worst is known alone: where that could
// be either's, a critical state is taken for the TTL check's too, until the next report.
cairn::v1::InstanceState TtlStateOf(const Instance& instance) {
  if (IsSetByHand(instance)) return instance.state();
  // One that runs out time and again is shown with the state that it had
  // (storage/tables/registry/health_rules.h).
  const bool is_kept_back = storage::IsHealthy(instance.state()) && !instance.held();
  if (instance.expired() && !is_kept_back) return cairn::v1::INSTANCE_STATE_CRITICAL;
  // Only what its checks say is held back (storage/tables/registry/service_floor.h).
  if (instance.held()) return cairn::v1::INSTANCE_STATE_PASSING;
  for (const cairn::v1::CheckStatus& check : instance.check_status()) {
    const bool is_first_run = check.state() == cairn::v1::INSTANCE_STATE_STARTING;
    if (is_first_run && instance.state() == check.state()) return cairn::v1::INSTANCE_STATE_PASSING;
  }
  return instance.state();
}

std::string_view StatusOf(cairn::v1::InstanceState state) {
  switch (state) {
    case cairn::v1::INSTANCE_STATE_PASSING:
      return "passing";
    case cairn::v1::INSTANCE_STATE_WARNING:
      return "warning";
    default:
      return "critical";
  }
}

ConsulJson AgentServiceJson(const Instance& instance, const std::string& datacenter) {
  ConsulJson service = {{"ID", ServiceIdOf(instance)},
                        {"Service", instance.service()},
                        {"Tags", TagsJson(instance)},
                        {"Meta", MetaJson(instance)},
                        {"Port", meaning::MainPortOf(instance)},
                        {"Address", meaning::HostToCall(instance)},
                        {"Weights", WeightsJson(instance)},
                        {"EnableTagOverride", !MetaOf(instance, kTagOverride).empty()},
                        {"Datacenter", datacenter},
                        {"CreateIndex", instance.create_revision()},
                        {"ModifyIndex", instance.mod_revision()}};
  return WithDescription(instance, "", std::move(service));
}

ConsulJson CatalogServiceJson(const Instance& instance, const ConsulJson& node) {
  ConsulJson entry = {{"ID", node["ID"]},
                      {"Node", node["Node"]},
                      {"Address", node["Address"]},
                      {"Datacenter", node["Datacenter"]},
                      {"TaggedAddresses", node["TaggedAddresses"]},
                      {"NodeMeta", node["Meta"]},
                      {"ServiceKind", ""},
                      {"ServiceID", ServiceIdOf(instance)},
                      {"ServiceName", instance.service()},
                      {"ServiceTags", TagsJson(instance)},
                      {"ServiceAddress", meaning::HostToCall(instance)},
                      {"ServiceWeights", WeightsJson(instance)},
                      {"ServiceMeta", MetaJson(instance)},
                      {"ServicePort", meaning::MainPortOf(instance)},
                      {"ServiceEnableTagOverride", !MetaOf(instance, kTagOverride).empty()},
                      {"CreateIndex", instance.create_revision()},
                      {"ModifyIndex", instance.mod_revision()}};
  return WithDescription(instance, "Service", std::move(entry));
}

std::string MetaOf(const Instance& instance, const std::string& key) {
  const auto found = instance.metadata().find(key);
  return found == instance.metadata().end() ? std::string() : found->second;
}

}  // namespace cairn::server
