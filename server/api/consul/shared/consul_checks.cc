#include "server/api/consul/shared/consul_checks.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/instance/conventions.h"
#include "server/api/consul/shared/check_definition.h"
#include "server/api/consul/shared/consul_instance.h"
#include "server/api/consul/shared/external_checks.h"
#include "server/api/consul/shared/host_agent.h"
#include "server/api/consul/shared/host_binding.h"
#include "server/api/consul/shared/known_fields.h"
#include "storage/tables/consul/consul_records.h"

namespace cairn::server {
namespace {

using cairn::v1::Check;
using cairn::v1::Instance;

// Each followed by the check's id within the registry.
constexpr char kId[] = "consul-check-id-";  // as the client knows it, where that is another
constexpr char kName[] = "consul-check-name-";
constexpr char kNotes[] = "consul-check-notes-";
constexpr const char* kHost = meaning::kConsulCheckHostPrefix;
// Of the instance's own TTL.
constexpr char kOwnName[] = "consul-check-name";
constexpr char kOwnNotes[] = "consul-check-notes";

void SetMeta(const std::string& key, const std::string& text, Instance* instance) {
  if (!text.empty()) (*instance->mutable_metadata())[key] = text;
}

// As Consul's clients know it.
std::string IdOf(const Instance& instance, const Check& check) {
  const std::string id = MetaOf(instance, kId + check.id());
  return id.empty() ? check.id() : id;
}

std::string TypeOf(const Instance& instance, const Check& check) {
  if (IsRunByAgent(check)) return AgentMarkOf(instance, check).type;
  return check.has_ttl() ? "ttl" : check.has_http() ? "http" : check.has_tcp() ? "tcp" : "grpc";
}

const Check* FindCheck(const std::string& known_as, const Instance& instance) {
  const auto found = std::find_if(instance.checks().begin(), instance.checks().end(),
                                  [&](const Check& check) { return check.id() == known_as; });
  return found == instance.checks().end() ? nullptr : &*found;
}

// Whether it is that of the TTL that the instance has as a whole.
bool IsOwnCheck(const std::string& id, const Instance& instance) {
  return !id.empty() && CheckIdOf(instance) == id;
}

// The id under which a check goes on whose own another has taken.
std::string ReplacedIdOf(const std::string& id, const Instance& instance) {
  const std::string service = ServiceIdOf(instance);
  return absl::StrCat(service.empty() ? "node" : "service:" + service, ":", id, ":replaced");
}

// nullptr: it has come to nothing yet.
const cairn::v1::CheckStatus* FindStatus(const std::string& known_as, const Instance& instance) {
  const auto& all = instance.check_status();
  const auto found = std::find_if(
      all.begin(), all.end(), [&](const cairn::v1::CheckStatus& status) { return status.id() == known_as; });
  return found == all.end() ? nullptr : &*found;
}

// With its texts, from another instance.
void CopyCheck(const Instance& from, const Check& check, const std::string& new_id, Instance* instance) {
  Check* copy = instance->add_checks();
  *copy = check;
  copy->set_id(storage::ConsulRunCheckId(new_id));
  if (copy->id() != new_id) SetMeta(kId + copy->id(), new_id, instance);
  for (const char* key : {kName, kNotes, kHost, kAgentCheckKey})
    SetMeta(key + copy->id(), MetaOf(from, key + check.id()), instance);
}

}  // namespace

absl::Status AddCheck(const ConsulJson& json, const std::string& default_id, Instance* instance,
                      HostAgent* agent) {
  if (!json.is_object()) return absl::InvalidArgumentError("Check is not a JSON object");
  if (absl::Status status = CheckFieldNames(json, ConsulBody::kCheck); !status.ok()) return status;
  std::vector<std::string> command;
  absl::StatusOr<Check> defined =
      ReadCheckDefinition(json, agent != nullptr && agent->runs_scripts() ? &command : nullptr);
  if (!defined.ok()) return defined.status();
  Check check = *std::move(defined);
  std::string id = default_id;
  std::string texts[5];
  for (size_t i = 0; const char* name : {"Status", "Name", "Notes", "ID", "CheckID"}) {
    absl::StatusOr<std::string> text = TextField(json, name);
    if (!text.ok()) return text.status();
    texts[i++] = *std::move(text);
  }
  const auto& [begin, name, notes, first_id, last_id] = texts;
  if (!begin.empty()) {
    const auto state = ParseConsulStatus(begin);
    if (!state) return absl::InvalidArgumentError("Status is not passing, warning or critical");
    check.set_begin_state(*state);
  }
  if (!first_id.empty()) id = first_id;
  if (!last_id.empty()) id = last_id;
  check.set_id(storage::ConsulRunCheckId(id));
  for (const std::string& former : {id, ReplacedIdOf(id, *instance)}) RemoveCheck(former, instance);
  if (check.id() != id) SetMeta(kId + check.id(), id, instance);
  SetMeta(kName + check.id(), name, instance);
  SetMeta(kNotes + check.id(), notes, instance);
  if (agent != nullptr && agent->takes_services()) {
    if (absl::Status status = agent->TakeCheck(json, id, command, &check, instance); !status.ok())
      return status;
  } else {
    AimAtService(instance->address(), &check);
    SetMeta(kHost + check.id(), LoopbackHostOf(json, instance->address()), instance);
  }
  *instance->add_checks() = std::move(check);
  return absl::OkStatus();
}

bool HasCheck(const std::string& id, const Instance& instance) {
  return IsOwnCheck(id, instance) || FindCheck(storage::ConsulRunCheckId(id), instance) != nullptr;
}

std::optional<std::string> ReportedCheck(const std::string& id, const Instance& instance) {
  const Check* check = FindCheck(storage::ConsulRunCheckId(id), instance);
  if (check != nullptr)
    return check->has_ttl() && !IsRunByAgent(*check) ? std::optional(check->id()) : std::nullopt;
  return IsOwnCheck(id, instance) ? std::optional(std::string()) : std::nullopt;
}

bool RemoveCheck(const std::string& id, Instance* instance) {
  if (IsOwnCheck(id, *instance)) {
    instance->clear_ttl_s();
    instance->clear_remove_after_s();
    instance->clear_state();
    for (const char* key : {storage::kConsulCheckId, kOwnName, kOwnNotes})
      instance->mutable_metadata()->erase(key);
    return true;
  }
  const std::string known_as = storage::ConsulRunCheckId(id);
  if (FindCheck(known_as, *instance) == nullptr) return false;
  RemoveStoredCheck(known_as, instance);
  return true;
}

void RemoveStoredCheck(const std::string& known_as, Instance* instance) {
  auto& checks = *instance->mutable_checks();
  checks.erase(std::remove_if(checks.begin(), checks.end(),
                              [&](const Check& check) { return check.id() == known_as; }),
               checks.end());
  for (const char* key : {kId, kName, kNotes, kHost, kAgentCheckKey})
    instance->mutable_metadata()->erase(key + known_as);
}

void KeepChecks(const Instance& known, Instance* instance) {
  std::set<std::string> renewed;  // what was replaced, and is there again
  for (const Check& check : instance->checks()) renewed.insert(ReplacedIdOf(IdOf(*instance, check), known));
  for (const Check& check : known.checks()) {
    const std::string id = IdOf(known, check);
    if (HasCheck(id, *instance) || renewed.contains(id)) continue;
    CopyCheck(known, check, id, instance);
    // It goes on from where it is.
    if (check.has_ttl()) instance->mutable_checks()->rbegin()->clear_begin_state();
  }
  const std::string own = CheckIdOf(known);
  if (own.empty() || HasCheck(own, *instance)) return;
  Check check;
  check.mutable_ttl()->set_ttl_s(known.ttl_s());
  check.set_begin_state(TtlStateOf(known));
  CopyCheck(known, check, own, instance);
  const std::string& known_as = instance->checks().rbegin()->id();
  SetMeta(kName + known_as, MetaOf(known, kOwnName), instance);
  SetMeta(kNotes + known_as, MetaOf(known, kOwnNotes), instance);
}

void KeepReportedStates(const Instance& known, Instance* instance) {
  const auto is_reported = [](const Check& check) { return check.has_ttl() && !IsExternalCheck(check); };
  for (Check& check : *instance->mutable_checks()) {
    const Check* before = FindCheck(check.id(), known);
    if (before != nullptr && is_reported(*before) && is_reported(check)) check.clear_begin_state();
    // The agent takes the check over from the members.
    const cairn::v1::CheckStatus* status = FindStatus(check.id(), known);
    if (before != nullptr && !before->has_ttl() && IsRunByAgent(check) && status != nullptr &&
        status->state() != cairn::v1::INSTANCE_STATE_STARTING)
      check.set_begin_state(status->state());
  }
}

std::vector<std::string> SharedChecks(const Instance& one, const Instance& other) {
  std::vector<std::string> shared;
  for (const Check& check : one.checks()) {
    std::string id = IdOf(one, check);
    if (HasCheck(id, other)) shared.push_back(std::move(id));
  }
  return shared;
}

bool TakesCheckOf(const Instance& owner, const Instance& other) {
  return other.id().starts_with(NodeOf(owner) + "/") && !SharedChecks(owner, other).empty();
}

void RenameCheck(const Instance& known, const std::string& id, Instance* instance) {
  const std::string new_id = ReplacedIdOf(id, known);
  if (IsOwnCheck(id, known)) {
    SetMeta(storage::kConsulCheckId, new_id, instance);
    return;
  }
  const std::string known_as = storage::ConsulRunCheckId(id);
  const Check* found = FindCheck(known_as, *instance);
  if (found == nullptr) return;
  Check check = *found;
  const cairn::v1::CheckStatus* status = FindStatus(known_as, known);
  if (status != nullptr && status->state() != cairn::v1::INSTANCE_STATE_STARTING)
    check.set_begin_state(status->state());
  RemoveCheck(id, instance);
  RemoveCheck(new_id, instance);
  CopyCheck(known, check, new_id, instance);
}

bool MayHaveFailingCheck(const Instance& instance) {
  constexpr auto kPassing = cairn::v1::INSTANCE_STATE_PASSING;
  if (instance.state() != kPassing || TtlStateOf(instance) != kPassing) return true;
  for (const cairn::v1::CheckStatus& status : instance.check_status()) {
    if (status.state() != kPassing) return true;
  }
  return !NodeMaintenanceOf(instance).empty();
}

std::vector<ConsulJson> ChecksJson(const Instance& instance) {
  std::vector<ConsulJson> all;
  ConsulJson tags = ConsulJson::array();
  for (const std::string& tag : instance.tags()) tags.push_back(tag);
  const std::string service = IsConsulNode(instance) ? std::string() : instance.service();
  const auto add = [&](const std::string& id, std::string name, std::string_view status,
                       const std::string& notes, const std::string& output, const std::string& type) {
    if (name.empty()) name = "Service '" + service + "' check";
    all.push_back({{"Node", NodeOf(instance)},
                   {"CheckID", id},
                   {"Name", std::move(name)},
                   {"Status", status},
                   {"Notes", notes},
                   {"Output", output},
                   {"ServiceID", ServiceIdOf(instance)},
                   {"ServiceName", service},
                   {"ServiceTags", tags},
                   {"Type", type},
                   {"Definition", ConsulJson::object()},
                   {"CreateIndex", instance.create_revision()},
                   {"ModifyIndex", instance.mod_revision()}});
  };
  if (const std::string maintenance = NodeMaintenanceOf(instance); !maintenance.empty()) {
    add("_node_maintenance", "Node Maintenance Mode", "critical", "", maintenance, "maintenance");
  }
  const std::string own = CheckIdOf(instance);
  const std::string note = (instance.draining() ? "draining: " : "") + instance.note();
  // Nothing else would say why it is not to be used.
  const bool is_decided = IsSetByHand(instance) || (instance.checks().empty() && !HasSilentHost(instance));
  // This is not serfHealth, because some clients drop all services of a node whose serfHealth fails.
  if (HasSilentHost(instance))
    add("_host:" + ServiceIdOf(instance), "Host Heartbeat", "critical", "", "Agent not live or unreachable",
        "ttl");
  if (HasDecision(instance, cairn::v1::InstanceDecision::KIND_MAINTENANCE) ||
      (own.empty() && is_decided && instance.state() != cairn::v1::INSTANCE_STATE_PASSING)) {
    add("_service_maintenance:" + ServiceIdOf(instance), "Service Maintenance Mode",
        StatusOf(instance.state()), "", note, "maintenance");
  }
  for (const Check& check : instance.checks()) {
    const cairn::v1::CheckStatus* status = FindStatus(check.id(), instance);
    if (status == nullptr) continue;
    add(IdOf(instance, check), MetaOf(instance, kName + check.id()), StatusOf(status->state()),
        MetaOf(instance, kNotes + check.id()), status->note(), TypeOf(instance, check));
  }
  if (!own.empty()) {
    add(own, MetaOf(instance, kOwnName), StatusOf(TtlStateOf(instance)), MetaOf(instance, kOwnNotes),
        instance.expired() ? "TTL expired" : note, "ttl");
  }
  return all;
}

Instance SampleOfConsul() {
  Instance sample = InstanceOfNode({.address = "127.0.0.1", .node = "127.0.0.1"});
  sample.add_tags("tag");
  sample.add_checks()->set_id("check");
  sample.add_check_status()->set_id("check");
  return sample;
}

}  // namespace cairn::server
