#include "server/api/consul/registrations/instance_changes.h"

#include <algorithm>
#include <memory>

#include "google/protobuf/util/message_differencer.h"
#include "server/api/consul/shared/consul_checks.h"
#include "server/api/consul/shared/consul_query.h"
#include "server/api/consul/shared/external_checks.h"
#include "server/api/consul/shared/host_binding.h"
#include "server/api/consul/shared/node_record.h"
#include "server/services/registry/catalog.h"
#include "server/services/registry/instance_edit.h"

namespace cairn::server {
namespace {

using cairn::v1::Instance;

bool IsSameInstance(const Instance& a, const Instance& b) {
  return a.id() == b.id() && a.service() == b.service() && IsConsulNode(a) == IsConsulNode(b);
}

bool IsBareNode(const Instance& instance) {
  return IsConsulNode(instance) && instance.checks().empty() && NodeMaintenanceOf(instance).empty() &&
         !IsRegisteredNode(instance);
}

}  // namespace

void InstanceChanges::Run(const ConsulOptionsPtr& options, const Caller& caller,
                          absl::AnyInvocable<absl::Status(InstanceChanges&)> planner, ConsulFinished done) {
  const auto owners = std::make_shared<Owners>();
  auto write_plan = [options, caller, owners, planner = std::move(planner)](InstancePlan* plan) mutable {
    plan->origin = internal::ORIGIN_CONSUL;
    InstanceChanges changes(options, caller, *plan);
    absl::Status status = planner(changes);
    // This comes last, because one request can change both the new and the former holder of an id. The
    // planned form lacks the ids that an owner has lost already, so two owners never take an id from each
    // other.
    for (const auto& [owner, takes_service_id] : changes.owners_) {
      Instance planned = changes.PlannedFormOf(owner);
      planned.clear_generation();
      changes.TakeNames(planned, takes_service_id);
    }
    *owners = std::move(changes.owners_);
    return status;
  };
  auto look_again = [options, caller, owners, done = std::move(done)](const absl::Status& status) mutable {
    InstancePlan trial;
    if (status.ok()) InstanceChanges(options, caller, trial).TakeNamesAgain(*owners);
    if (trial.steps.empty()) return done(status);
    Run(
        options, caller,
        [owners](InstanceChanges& changes) {
          changes.TakeNamesAgain(*owners);
          return absl::OkStatus();
        },
        std::move(done));
  };
  options->registry->Change(caller, std::move(write_plan), std::move(look_again));
}

void InstanceChanges::TakeNamesAgain(const Owners& owners) {
  for (const auto& [owner, takes_service_id] : owners) {
    const CatalogInstancePtr stored = options_.registry->FindInstance(
        IsConsulNode(owner) ? kConsulNodes : "default", owner.service(), owner.id());
    if (stored != nullptr) TakeNames(stored->whole(), takes_service_id);
  }
}

absl::Status InstanceChanges::Register(const Instance& instance, const Registering& how) {
  const auto edit = [&](const ConsulInstances& known) -> absl::StatusOr<Instance> {
    Instance changed = instance;
    for (const Instance& one : known) {
      if (absl::Status status = how.may_replace ? how.may_replace(one) : absl::OkStatus(); !status.ok())
        return status;
      if (one.service() == changed.service() && how.keeps_checks) KeepChecks(one, &changed);
    }
    return changed;
  };
  return Put({"default", NodeOf(instance), instance.id()}, edit, /*is_registration=*/true);
}

absl::Status InstanceChanges::Amend(const ConsulPlace& place, Edit edit) {
  return Put(place, edit, /*is_registration=*/false);
}

absl::Status InstanceChanges::Put(const ConsulPlace& place, Edit edit, bool is_registration) {
  if (place.name_space == kConsulNodes) {
    if (absl::Status status = options_.check(caller_, NeedToWriteNode(place.node)); !status.ok())
      return status;
  }
  ConsulInstances known = lookup_.MeantBy(caller_, SharedId::kService, lookup_.At(place));
  for (Instance& one : known) one = Unedited(std::move(one));
  absl::StatusOr<Instance> changed = edit(known);
  absl::Status status = changed.ok() ? lookup_.CheckTakeover(caller_, *changed) : changed.status();
  if (!status.ok()) return status;
  const auto stored = std::ranges::find(known, changed->service(), &Instance::service);
  const bool is_stored = stored != known.end();
  HostAgent no_agent;
  (agent_ != nullptr ? *agent_ : no_agent).Settle(is_stored ? &*stored : nullptr, &*changed);
  if (IsBareNode(*changed)) {
    if (is_stored) Remove(*stored);
    return status;
  }
  if (is_stored) {
    SyncExternalTexts(*stored, &*changed);
    KeepReportedStates(*stored, &*changed);
  }
  if (IsRegistered(*changed, known)) return status;
  changed->set_generation(is_stored ? stored->generation() : 0);
  plan_.steps.push_back({InstanceStep::Kind::kRegister, *changed});
  if (is_registration) {
    const bool repeats = is_stored && !stored->decisions().empty() && IsSameRegistration(*stored, *changed);
    plan_.steps.back().relation = repeats ? internal::RELATION_REPEATS : internal::RELATION_REPLACES;
    changed->clear_generation();
    if (has_older_members() && is_stored && stored->draining())
      plan_.Add(InstanceStep::Kind::kEndDrain, *changed);
  }
  owners_.emplace_back(*std::move(changed), is_registration);
  return status;
}

bool InstanceChanges::IsRegistered(const Instance& wanted, const ConsulInstances& known) const {
  if (known.size() != 1) return false;
  const Instance& one = known[0];
  // A registration can end a decision, resets the reported state, and restarts all TTLs.
  const auto has_ttl = [](const v1::Check& check) {
    return check.has_ttl() && !IsExternalCheck(check) && !IsRunByAgent(check);
  };
  if (one.state() != v1::INSTANCE_STATE_PASSING || one.held() || !one.decisions().empty()) return false;
  if ((one.ttl_s() != 0 && !IsBoundToHost(one)) ||
      std::any_of(one.checks().begin(), one.checks().end(), has_ttl))
    return false;
  Instance registered = OwnFieldsOf(one);
  registered.set_generation(wanted.generation());
  registered.set_namespace_(wanted.namespace_());  // A registration may omit it.
  Instance asked = wanted;
  ClearUnchangedStatus(one, &asked);
  if (!google::protobuf::util::MessageDifferencer::Equals(registered, asked)) return false;
  // If another instance has the id of one of its checks too, a registration takes that id back.
  const std::vector<std::string> checks = SharedChecks(one, one);
  return std::all_of(checks.begin(), checks.end(), [&](const std::string& check) {
    return lookup_.WithCheck(NodeOf(one), check).size() == 1;
  });
}

void InstanceChanges::TakeNames(const Instance& owner, bool takes_service_id) {
  const auto take = [&](const Instance& one) {
    if (owner.generation() != 0 && one.generation() > owner.generation()) return true;
    const bool loses_id = takes_service_id && one.id() == owner.id();
    // Another user's service keeps its ids, and both services then have them.
    if (IsSameInstance(one, owner) || !(loses_id || TakesCheckOf(owner, one)) ||
        !options_.allows(caller_, NeedToWrite(one)))
      return true;
    if (loses_id) {
      Remove(one);
      return true;
    }
    Instance& renamed = PlannedFormOf(one);
    for (const std::string& check : SharedChecks(owner, one)) {
      // Under another id, an external check would keep its last status forever.
      if (HasExternalCheck(check, one)) {
        server::RemoveCheck(check, &renamed);
      } else {
        RenameCheck(one, check, &renamed);
      }
    }
    SyncExternalTexts(one, &renamed);
    return true;
  };
  for (const char* name_space : {"default", kConsulNodes})
    options_.registry->VisitNode(name_space, NodeOf(owner), take);
}

Instance InstanceChanges::Unedited(Instance stored) const {
  if (!HasDecision(stored, v1::InstanceDecision::KIND_EDIT)) return stored;
  return options_.registry->FindInstance(stored.namespace_(), stored.service(), stored.id())->own();
}

Instance& InstanceChanges::PlannedFormOf(const Instance& stored) {
  for (InstanceStep& step : plan_.steps) {
    if (step.kind == InstanceStep::Kind::kRegister && IsSameInstance(step.instance, stored))
      return step.instance;
  }
  plan_.steps.push_back({InstanceStep::Kind::kRegister, OwnFieldsOf(Unedited(stored))});
  plan_.steps.back().instance.set_generation(stored.generation());
  return plan_.steps.back().instance;
}

absl::Status InstanceChanges::RemoveCheck(const std::string& node, const std::string& check) {
  const std::string stored_node = StoredNodeName(*options_.registry, node);
  const ConsulInstances found =
      lookup_.MeantBy(caller_, SharedId::kCheck, lookup_.WithCheck(stored_node, check));
  if (found.empty()) return UnknownConsulCheck(check);
  return Amend({found[0].namespace_(), stored_node, found[0].id(), found[0].service()},
               [&check](const ConsulInstances& known) -> absl::StatusOr<Instance> {
                 Instance instance = OwnFieldsOf(known[0]);
                 if (!server::RemoveCheck(check, &instance)) return UnknownConsulCheck(check);
                 return instance;
               });
}

void InstanceChanges::Maintain(const Instance& service, const std::string& note, bool for_host) {
  plan_.Add(for_host ? InstanceStep::Kind::kSetStateForHost : InstanceStep::Kind::kSetState, service,
            note.empty() ? v1::INSTANCE_STATE_UNSPECIFIED : v1::INSTANCE_STATE_CRITICAL, note);
}

}  // namespace cairn::server
