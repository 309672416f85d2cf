#include "server/services/registry/host_state.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/absl_view.h"
#include "common/instance/conventions.h"
#include "common/names/checks.h"
#include "common/names/limits.h"
#include "common/utf8.h"
#include "server/services/registry/registry.h"
#include "storage/tables/registry/instance_record.h"

namespace cairn::server {
namespace {

void AddHostMaintenance(const HostTrouble& host, v1::Instance* instance) {
  instance->set_set_state(v1::INSTANCE_STATE_CRITICAL);
  auto& decisions = *instance->mutable_decisions();
  if (!decisions.empty() && decisions.rbegin()->kind() == v1::InstanceDecision::KIND_HOST_MAINTENANCE)
    decisions.RemoveLast();
  v1::InstanceDecision& decision = *decisions.Add();
  decision.set_kind(v1::InstanceDecision::KIND_HOST_MAINTENANCE);
  decision.set_summary(absl::StrCat("host ", ToAbsl(HostOf(*instance)), " in maintenance"));
  decision.set_author(host.author);
  const absl::string_view reason = absl::StripPrefix(host.note, ToAbsl(storage::kNodeMaintenance));
  decision.set_reason(std::string(absl::StripPrefix(reason, ": ")));
}

}  // namespace

std::optional<HostTrouble> TroubleOfNode(const v1::Instance& record) {
  HostTrouble trouble;
  const auto maintenance = record.metadata().find(kNodeMaintenanceKey);
  if (maintenance != record.metadata().end() && !maintenance->second.empty()) {
    trouble.note = maintenance->second;
    trouble.is_maintenance = true;
    const auto author = record.metadata().find(kNodeMaintainerKey);
    if (author != record.metadata().end())
      trouble.author = RepairedLine(author->second, registry_limits::kNoteBytes);
  } else {
    if (record.state() == v1::INSTANCE_STATE_PASSING) return std::nullopt;
    const bool warns = record.state() == v1::INSTANCE_STATE_WARNING;
    if (warns) trouble.state = v1::INSTANCE_STATE_WARNING;
    trouble.note = absl::StrCat("its host ", record.service(), warns ? " warns" : " is critical");
    for (const v1::CheckStatus& check : record.check_status()) {
      if (check.state() == record.state())
        absl::StrAppend(&trouble.note, "; check ", check.id(), check.note().empty() ? "" : ": ",
                        check.note());
    }
  }
  trouble.note = RepairedLine(trouble.note, registry_limits::kNoteBytes);
  return trouble;
}

std::string_view HostOf(const v1::Instance& instance) {
  if (instance.namespace_() == kConsulNodes) return {};
  return instance.namespace_() == "default" ? NodeNameOf(instance) : NodeOfAgent(instance);
}

void ShowToCallers(const HostTrouble* host, v1::Instance* instance) {
  if (host != nullptr) {
    const bool fails = host->state == v1::INSTANCE_STATE_CRITICAL;
    if (instance->state() == v1::INSTANCE_STATE_PASSING ||
        (fails && instance->state() != v1::INSTANCE_STATE_CRITICAL && !instance->draining())) {
      instance->set_state(host->state);
      instance->set_note(host->note);
    }
    if (host->is_maintenance) AddHostMaintenance(*host, instance);
    if (fails) instance->set_held(false);
  }
  meaning::ImpliedFields(*instance).WriteTo(instance);
  RedactSecrets(instance);
}

}  // namespace cairn::server
