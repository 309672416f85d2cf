#include "server/api/consul/shared/external_checks.h"

#include <algorithm>
#include <utility>

#include "common/names/checks.h"
#include "server/api/consul/shared/consul_checks.h"
#include "server/api/consul/shared/consul_query.h"
#include "server/api/consul/shared/host_agent.h"
#include "server/api/consul/shared/known_fields.h"
#include "storage/tables/consul/consul_records.h"

namespace cairn::server {
namespace {

using cairn::v1::Check;
using cairn::v1::Instance;

// Each is followed by the check's id in the registry.
constexpr char kExternalDescription[] = "consul-external-";
constexpr char kExternalOutput[] = "consul-output-";

bool HasExternalRecord(const std::string& registry_id, const Instance& instance) {
  return std::any_of(instance.checks().begin(), instance.checks().end(),
                     [&](const Check& check) { return IsExternalCheck(check) && check.id() == registry_id; });
}

}  // namespace

absl::Status AddExternalCheck(const ExternalCheck& check, Instance* instance) {
  const ConsulJson as_ttl_check = {{"CheckID", check.id},
                                   {"Name", check.name.empty() ? check.id : check.name},
                                   {"Notes", check.notes},
                                   {"Status", check.status.empty() ? "critical" : check.status},
                                   {"TTL", "1h"}};
  if (absl::Status status = AddCheck(as_ttl_check, check.id, instance); !status.ok()) return status;
  Check& added = *instance->mutable_checks()->rbegin();
  added.mutable_ttl()->set_ttl_s(kEndlessTtlS);
  auto& metadata = *instance->mutable_metadata();
  metadata[kExternalDescription + added.id()] = check.description;
  metadata[kExternalOutput + added.id()] = NoteOf(check.output);
  return absl::OkStatus();
}

bool IsExternalCheck(const Check& check) {
  return check.ttl().ttl_s() == kEndlessTtlS && !IsRunByAgent(check);
}

bool HasExternalCheck(const std::string& id, const Instance& instance) {
  return HasExternalRecord(storage::ConsulRunCheckId(id), instance);
}

void SyncExternalTexts(const Instance& known, Instance* changed) {
  for (const Check& check : known.checks()) {
    if (!IsExternalCheck(check)) continue;
    for (const char* prefix : {kExternalDescription, kExternalOutput}) {
      const std::string key = prefix + check.id();
      if (!HasExternalRecord(check.id(), *changed)) {
        changed->mutable_metadata()->erase(key);
      } else if (const auto text = known.metadata().find(key); text != known.metadata().end()) {
        changed->mutable_metadata()->insert(*text);  // keeps a newer text
      }
    }
  }
}

void ClearUnchangedStatus(const Instance& known, Instance* wanted) {
  for (Check& check : *wanted->mutable_checks()) {
    for (const cairn::v1::CheckStatus& status : known.check_status()) {
      const bool is_same = status.id() == check.id() && status.state() == check.begin_state();
      if (is_same && IsExternalCheck(check)) check.clear_begin_state();
    }
  }
}

void ShowExternalTexts(const Instance& instance, ConsulJson* check) {
  if (std::none_of(instance.checks().begin(), instance.checks().end(), IsExternalCheck)) return;
  const std::string id = storage::ConsulRunCheckId((*check)["CheckID"].get<std::string>());
  const auto& metadata = instance.metadata();
  const auto description = metadata.find(kExternalDescription + id);
  const auto output = metadata.find(kExternalOutput + id);
  if (description == metadata.end() || output == metadata.end()) return;
  if (IsEmptyText((*check)["Output"])) (*check)["Output"] = output->second;
  // Other APIs can write this metadata too, so it may be no JSON.
  const ConsulJson parsed = ParseConsulJson(description->second);
  (*check)["Type"] = ConsulTextOf(parsed, "Type");
  const ConsulJson* definition = FindField(parsed, "Definition");
  if (definition != nullptr && definition->is_object()) (*check)["Definition"] = *definition;
}

}  // namespace cairn::server
