// Registrations and what is done to them: a command each, all commands of a call proposed together.
#include <algorithm>
#include <deque>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/names/checks.h"
#include "common/names/limits.h"
#include "common/names/names.h"
#include "server/services/registry/instance_edit.h"
#include "server/services/registry/nodes.h"
#include "server/services/registry/registry_service.h"
#include "server/services/registry/vips.h"

namespace cairn::server {

using cairn::v1::Instance;
using cairn::v1::InstanceId;
using internal::RegistryCommand;
using storage::Result;
using storage::Revision;

namespace {

absl::Status CheckCount(std::string_view what, int count, int most) {
  if (count >= 1 && count <= most) return absl::OkStatus();
  const absl::string_view name(what.data(), what.size());
  return absl::InvalidArgumentError(
      absl::StrCat(name, " has ", count, " elements: give 1 to ", most, " in one call"));
}

template <typename Named>
void FillKey(const Named& instance, internal::InstanceKey* key) {
  key->set_namespace_(std::string(NamespaceOrDefault(instance.namespace_())));
  key->set_service(instance.service());
  key->set_id(instance.id());
  key->set_generation(instance.generation());
}

bool IsOfTheInstance(ClientError error) {
  return error == ClientError::kInstanceNotFound || error == ClientError::kInstanceReplaced ||
         error == ClientError::kInstanceInvalid;
}

// With the name of the instance where it is about that.
template <typename Named>
absl::Status StatusFor(const Named& instance, ClientError error) {
  const absl::Status status = ServiceStatusOf(error);
  if (!IsOfTheInstance(error)) return status;
  return absl::Status(status.code(),
                      absl::StrCat(NamespaceOrDefault(instance.namespace_()).data(), "/", instance.service(),
                                   "/", instance.id(), ": ", std::string(status.message())));
}

absl::Status CheckNodeAddress(const Registry& registry, Kernel& kernel, const Caller& caller,
                              const Instance& instance) {
  for (const storage::Need& need : NeedsOfNodeAddress(registry, instance)) {
    if (kernel.Allows(caller, need)) continue;
    // The refusal names the node, because the caller may not be allowed to see the other service.
    return kernel.Check(caller,
                        storage::Need::Service(internal::SERVICE_WRITE, kConsulNodes, NodeNameOf(instance)));
  }
  return absl::OkStatus();
}

internal::RegistryResult ParseResult(const Result& result) {
  internal::RegistryResult parsed;
  parsed.ParseFromString(result.body);
  return parsed;
}

}  // namespace

void RegistryService::ProposeAll(const Caller& caller, std::vector<RegistryCommand> commands,
                                 absl::AnyInvocable<void(Results)> done) {
  struct Waiting {
    Results results;
    size_t left;
    absl::AnyInvocable<void(Results)> done;
  };
  if (commands.empty()) return done({});
  const auto waiting = std::make_shared<Waiting>();
  waiting->results.resize(commands.size());
  waiting->left = commands.size();
  waiting->done = std::move(done);
  for (size_t i = 0; i < commands.size(); ++i) {
    pacer_.Propose(caller, std::move(commands[i]), [waiting, i](Result&& result) {
      waiting->results[i] = std::move(result);
      if (--waiting->left == 0) waiting->done(std::move(waiting->results));
    });
  }
}

namespace {

RegistryCommand RegistrationOf(Instance& instance, bool if_unchanged, uint32_t min_ttl_s) {
  RegistryCommand command;
  internal::InstanceRegistration* registration = command.mutable_register_();
  instance.set_namespace_(std::string(NamespaceOrDefault(instance.namespace_())));
  registration->mutable_key()->set_namespace_(instance.namespace_());
  registration->mutable_key()->set_service(instance.service());
  registration->mutable_key()->set_id(instance.id());
  if (if_unchanged) registration->mutable_key()->set_generation(instance.generation());
  registration->set_if_unchanged(if_unchanged);
  registration->set_ttl_s(instance.ttl_s() == 0 ? 0 : std::max(instance.ttl_s(), min_ttl_s));
  registration->set_remove_after_s(instance.remove_after_s());
  registration->set_state(instance.state() == cairn::v1::INSTANCE_STATE_UNSPECIFIED
                              ? cairn::v1::INSTANCE_STATE_PASSING
                              : instance.state());
  KeepOwnersFields(instance);
  for (const cairn::v1::Check& check : instance.checks()) {
    internal::CheckRecord* record = registration->add_checks();
    record->set_id(check.id());
    record->set_fingerprint(FingerprintOf(check, instance));
    record->set_state(check.begin_state());
    record->set_remove_after_s(check.remove_after_s());
    if (check.has_ttl()) record->set_ttl_s(std::max(check.ttl().ttl_s(), min_ttl_s));
  }
  instance.SerializeToString(registration->mutable_spec());
  return command;
}

// The member encodes the edit, because the store must not.
internal::InstanceEdit EditOf(const Catalog& catalog, InstanceStep step, internal::Origin origin) {
  Instance& edited = step.instance;
  internal::InstanceEdit edit;
  FillKey(edited, edit.mutable_key());
  edit.set_mod_revision(edited.mod_revision());
  if (origin == internal::ORIGIN_UNKNOWN) {
    KeepOwnersFields(edited);
    edited.SerializeToString(edit.mutable_spec());
    return edit;
  }
  const CatalogInstance& stored = *catalog.FindInstance(edited.namespace_(), edited.service(), edited.id());
  EditedFieldsOf(stored.own(), stored.whole(), edited).SerializeToString(edit.mutable_fields());
  edit.set_origin(origin);
  edit.set_note(step.note);
  return edit;
}

// Returns true if checking the instances would hold the loop for more than a few milliseconds.
bool HasManyParts(const v1::RegisterRequest& request) {
  constexpr size_t kFewParts = 10'000;
  size_t parts = 0;
  for (const Instance& instance : request.instances()) {
    parts += instance.metadata().size() +
             static_cast<size_t>(instance.ports_size() + instance.tags_size() + instance.checks_size() +
                                 instance.check_status_size() + instance.decisions_size());
    for (const cairn::v1::Check& check : instance.checks()) {
      parts += static_cast<size_t>(check.http().headers_size());
      if (parts > kFewParts) return true;
    }
  }
  return parts > kFewParts;
}

}  // namespace

// Turns a request into commands. It uses nothing of the member, so Prepare can run on any thread.
struct RegistryService::Registrations {
  void Prepare() {
    for (Instance& instance : *request.mutable_instances()) {
      absl::Status status = CheckRegistration(instance);
      if (status.ok()) {
        commands.emplace_back(RegistrationOf(instance, request.if_unchanged(), min_ttl_s));
      } else {
        commands.emplace_back(std::move(status));
      }
    }
  }

  v1::RegisterRequest request;
  uint32_t min_ttl_s = 0;
  std::vector<absl::StatusOr<RegistryCommand>> commands;  // one for each instance
};

void RegistryService::Register(const Caller& caller, v1::RegisterRequest request,
                               Done<v1::RegisterResponse> done) {
  heartbeats_.StartAll();  // A write must not overtake them.
  absl::Status status = feed_.CheckServing();
  if (status.ok())
    status = CheckCount("instances", request.instances_size(), registry_limits::kRegistrations);
  if (!status.ok()) return done(status);
  for (const Instance& instance : request.instances()) {
    if (LacksRight(caller, NeedOf(internal::SERVICE_WRITE, instance), &RegistryService::Register, request,
                   done))
      return;
    if (!kernel_.rights().table().enabled()) continue;
    for (const std::string& vip : ForeignVips(instance)) {
      const storage::Need need = storage::Need::Service(internal::SERVICE_WRITE, kDefaultNamespace, vip);
      if (LacksRight(caller, need, &RegistryService::Register, request, done)) return;
    }
  }
  if (kernel_.rights().table().enabled() && std::ranges::any_of(request.instances(), GivesNodeAddress)) {
    // The check must see the services that have just been registered at other members.
    return Barrier(caller, {},
                   [caller, this, request = std::move(request),
                    done = std::move(done)](const absl::StatusOr<v1::RegistryHeader>& header) mutable {
                     if (!header.ok()) return done(header.status());
                     for (const Instance& instance : request.instances()) {
                       const absl::Status allowed = CheckNodeAddress(*this, kernel_, caller, instance);
                       if (!allowed.ok()) return done(allowed);
                     }
                     PrepareRegistrations(caller, std::move(request), std::move(done));
                   });
  }
  PrepareRegistrations(caller, std::move(request), std::move(done));
}

void RegistryService::PrepareRegistrations(const Caller& caller, v1::RegisterRequest request,
                                           Done<v1::RegisterResponse> done) {
  const auto prepared = std::make_shared<Registrations>();
  prepared->request = std::move(request);
  prepared->min_ttl_s = min_ttl_s_;
  if (!HasManyParts(prepared->request)) {
    prepared->Prepare();
    return ProposeRegistrations(caller, *prepared, std::move(done));
  }
  kernel_.loop().Offload([prepared] { prepared->Prepare(); },
                         [this, alive = alive_, caller, prepared, done = std::move(done)]() mutable {
                           if (!*alive) return done(TableFeed::Stopping());
                           ProposeRegistrations(caller, *prepared, std::move(done));
                           // Freeing so many parts takes time too.
                           kernel_.loop().Offload(
                               [prepared] { const v1::RegisterRequest freed = std::move(prepared->request); },
                               [] {});
                         });
}

void RegistryService::ProposeRegistrations(const Caller& caller, Registrations& prepared,
                                           Done<v1::RegisterResponse> done) {
  cairn::v1::RegisterResponse response;
  std::vector<RegistryCommand> commands;
  std::vector<int> places;  // of the commands' results
  const int64_t now_ms = wall_clock_ms_ != nullptr ? wall_clock_ms_() : 0;
  for (absl::StatusOr<RegistryCommand>& command : prepared.commands) {
    const Instance& instance = prepared.request.instances(response.results_size());
    cairn::v1::RegisterResult* result = response.add_results();
    absl::Status taken = command.status();
    if (taken.ok() && allow_checks_ != nullptr) taken = allow_checks_(instance);
    if (!taken.ok()) {
      result->set_code(static_cast<int>(taken.code()));
      result->set_error(std::string(taken.message()));
      continue;
    }
    places.push_back(response.results_size() - 1);
    command->mutable_register_()->set_time_ms(now_ms);
    commands.push_back(*std::move(command));
  }
  counted_.registrations += commands.size();
  ProposeAll(caller, std::move(commands),
             [response = std::move(response), places = std::move(places), done = std::move(done), this,
              alive = alive_](Results results) mutable {
               if (!*alive) return done(TableFeed::Stopping());
               Revision revision = results.empty() ? catalog_.revision() : Revision();
               bool any = results.empty();
               for (size_t i = 0; i < results.size(); ++i) {
                 cairn::v1::RegisterResult* result = response.mutable_results(places[i]);
                 if (results[i].error != ClientError::kOk) {
                   const absl::Status failed = ServiceStatusOf(results[i].error);
                   result->set_code(static_cast<int>(failed.code()));
                   result->set_error(std::string(failed.message()));
                   continue;
                 }
                 any = true;
                 revision = std::max(revision, results[i].revision);
                 const internal::RegistryResult applied = ParseResult(results[i]);
                 result->set_generation(applied.generation());
                 result->set_ttl_s(applied.ttl_s());
                 if (const IdConflicts::Conflict* conflict = conflicts_.OfGeneration(applied.generation()))
                   result->set_warning(conflict->Text() + ": give each its own id");
               }
               // Nothing was done, and not because of the instances: the call as a whole failed, as clients
               // expect of a member that has no quorum.
               if (!any && !IsOfTheInstance(results[0].error)) return done(ServiceStatusOf(results[0].error));
               *response.mutable_header() =
                   answerer_.Header(revision == Revision() ? catalog_.revision() : revision);
               done(std::move(response));
             });
}

void RegistryService::Deregister(const Caller& caller, v1::DeregisterRequest request,
                                 Done<v1::DeregisterResponse> done) {
  heartbeats_.StartAll();  // A write must not overtake them.
  absl::Status status = feed_.CheckServing();
  if (status.ok()) status = CheckCount("instances", request.instances_size(), registry_limits::kRemovals);
  std::vector<RegistryCommand> commands;
  for (const InstanceId& instance : request.instances()) {
    if (status.ok()) status = CheckInstance(instance);
    if (!status.ok()) break;
    FillKey(instance, commands.emplace_back().mutable_deregister()->mutable_key());
  }
  if (!status.ok()) return done(status);
  for (const InstanceId& instance : request.instances()) {
    if (LacksRight(caller, NeedOf(internal::SERVICE_WRITE, instance), &RegistryService::Deregister, request,
                   done))
      return;
  }
  counted_.deregistrations += commands.size();
  ProposeAll(caller, std::move(commands),
             [done = std::move(done), this, alive = alive_](Results results) mutable {
               if (!*alive) return done(TableFeed::Stopping());
               cairn::v1::DeregisterResponse response;
               Revision revision;
               for (size_t i = 0; i < results.size(); ++i) {
                 const ClientError error = results[i].error;
                 if (error == ClientError::kOk) {
                   revision = std::max(revision, results[i].revision);
                 } else if (IsOfTheInstance(error)) {
                   response.add_not_found(static_cast<uint32_t>(i));
                 } else {
                   return done(ServiceStatusOf(error));
                 }
               }
               *response.mutable_header() =
                   answerer_.Header(revision == Revision() ? catalog_.revision() : revision);
               done(std::move(response));
             });
}

RegistryCommand RegistryService::CommandOf(InstanceStep step, internal::Origin origin) const {
  RegistryCommand command;
  switch (step.kind) {
    case InstanceStep::Kind::kRegister:
      command = RegistrationOf(step.instance, /*if_unchanged=*/true, min_ttl_s_);
      command.mutable_register_()->set_time_ms(wall_clock_ms_ != nullptr ? wall_clock_ms_() : 0);
      command.mutable_register_()->set_origin(origin);
      if (origin != internal::ORIGIN_UNKNOWN) command.mutable_register_()->set_relation(step.relation);
      command.mutable_register_()->set_is_of_agent(origin == internal::ORIGIN_CONSUL &&
                                                   step.instance.metadata().contains(consul_host::kAgentKey));
      break;
    case InstanceStep::Kind::kRemove:
      FillKey(step.instance, command.mutable_deregister()->mutable_key());
      command.mutable_deregister()->set_origin(origin);
      break;
    case InstanceStep::Kind::kDrain:
    case InstanceStep::Kind::kEndDrain:
      FillKey(step.instance, command.mutable_drain()->mutable_key());
      command.mutable_drain()->set_cancel(step.kind == InstanceStep::Kind::kEndDrain);
      command.mutable_drain()->set_note(step.note);
      command.mutable_drain()->set_origin(origin);
      break;
    case InstanceStep::Kind::kSetState:
    case InstanceStep::Kind::kSetStateForHost:
      FillKey(step.instance, command.mutable_set_status()->mutable_key());
      command.mutable_set_status()->set_state(step.state);
      command.mutable_set_status()->set_note(step.note);
      command.mutable_set_status()->set_origin(origin);
      command.mutable_set_status()->set_of_host(step.kind == InstanceStep::Kind::kSetStateForHost &&
                                                origin != internal::ORIGIN_UNKNOWN);
      break;
    case InstanceStep::Kind::kReport:
      FillKey(step.instance, command.mutable_report()->mutable_key());
      command.mutable_report()->set_state(step.state);
      break;
    case InstanceStep::Kind::kEdit:
      *command.mutable_edit() = EditOf(catalog_, std::move(step), origin);
      break;
  }
  return command;
}

absl::Status RegistryService::CheckStep(const Caller& caller, const InstanceStep& step) {
  const Instance& instance = step.instance;
  absl::Status status = kernel_.Check(caller, NeedOf(internal::SERVICE_WRITE, instance));
  if (status.ok() && step.kind == InstanceStep::Kind::kEdit) {
    Instance spec = instance;
    KeepOwnersFields(spec);
    return CheckRegistration(spec);
  }
  if (!status.ok() || step.kind != InstanceStep::Kind::kRegister) return status;
  if (kernel_.rights().table().enabled()) {
    for (const std::string& vip : ForeignVips(instance)) {
      if (status.ok())
        status =
            kernel_.Check(caller, storage::Need::Service(internal::SERVICE_WRITE, kDefaultNamespace, vip));
    }
    if (status.ok()) status = CheckNodeAddress(*this, kernel_, caller, instance);
  }
  if (status.ok()) status = CheckRegistration(instance);
  return status.ok() && allow_checks_ != nullptr ? allow_checks_(instance) : status;
}

// One call of Change(). Each pending barrier or command keeps it alive.
class RegistryService::PlannedChange : public std::enable_shared_from_this<PlannedChange> {
 public:
  PlannedChange(RegistryService& service, const Caller& caller, Planner planner, Checked done)
      : service_(service), caller_(caller), planner_(std::move(planner)), done_(std::move(done)) {}

  void Attempt() {
    constexpr int kMostAttempts = 100;  // In each one, some request succeeds.
    if (++attempts_ > kMostAttempts)
      return done_(absl::AbortedError("other requests keep changing this instance: try again"));
    service_.Barrier(caller_, {},
                     [self = shared_from_this()](const absl::StatusOr<v1::RegistryHeader>& header) {
                       header.ok() ? self->Plan() : self->done_(header.status());
                     });
  }

 private:
  void Plan() {
    service_.heartbeats_.StartAll();  // A write must not overtake them.
    InstancePlan plan;
    plan.has_older_members = service_.HasOlderMembers();
    absl::Status status = planner_(&plan);
    for (const InstanceStep& step : plan.steps) {
      if (status.ok()) status = service_.CheckStep(caller_, step);
    }
    if (!status.ok()) return done_(status);
    left_.clear();
    const internal::Origin origin = plan.has_older_members ? internal::ORIGIN_UNKNOWN : plan.origin;
    for (InstanceStep& step : plan.steps) left_.push_back(service_.CommandOf(std::move(step), origin));
    ProposeNext();
  }

  // Members apply a command without a pause, so it must stay small.
  RegistryCommand TakeCommand() {
    constexpr size_t kMostStepBytes = 256 << 10;
    const int most_steps = service_.HasOlderMembers() ? 1 : 64;
    RegistryCommand command;
    auto& steps = *command.mutable_steps()->mutable_steps();
    for (size_t bytes = 0; !left_.empty() && steps.size() < most_steps; left_.pop_front()) {
      bytes += left_.front().register_().spec().size();
      if (bytes > kMostStepBytes && !steps.empty()) break;
      service_.counted_.registrations += left_.front().has_register_() ? 1 : 0;
      service_.counted_.deregistrations += left_.front().has_deregister() ? 1 : 0;
      steps.Add(std::move(left_.front()));
    }
    return steps.size() == 1 ? std::move(steps[0]) : std::move(command);
  }

  void ProposeNext() {
    if (left_.empty()) return done_(absl::OkStatus());
    service_.pacer_.Propose(caller_, TakeCommand(), [self = shared_from_this()](Result&& result) {
      if (!*self->alive_) return self->done_(TableFeed::Stopping());
      if (result.error == ClientError::kOk) return self->ProposeNext();
      const bool is_outdated =
          result.error == ClientError::kInstanceNotFound || result.error == ClientError::kInstanceReplaced;
      is_outdated ? self->Attempt() : self->done_(ServiceStatusOf(result.error));
    });
  }

  RegistryService& service_;
  const std::shared_ptr<bool> alive_ = service_.alive_;
  const Caller caller_;
  Planner planner_;
  Checked done_;
  std::deque<RegistryCommand> left_;
  int attempts_ = 0;
};

void RegistryService::Change(const Caller& caller, Planner plan, Checked done) {
  std::make_shared<PlannedChange>(*this, caller, std::move(plan), std::move(done))->Attempt();
}

template <typename Response>
void RegistryService::ProposeOne(const Caller& caller, InstanceStep step, Done<Response> done) {
  RegistryCommand command =
      CommandOf(step, HasOlderMembers() ? internal::ORIGIN_UNKNOWN : internal::ORIGIN_CAIRN);
  pacer_.Propose(caller, std::move(command),
                 [this, alive = alive_, named = std::move(step.instance),
                  done = std::move(done)](Result&& result) mutable {
                   if (result.error != ClientError::kOk) return done(StatusFor(named, result.error));
                   if (!*alive) return done(TableFeed::Stopping());
                   Response response;
                   *response.mutable_header() = answerer_.Header(result.revision);
                   if (const CatalogInstancePtr now = FindInstance(NamespaceOrDefault(named.namespace_()),
                                                                   named.service(), named.id())) {
                     *response.mutable_instance() = now->shown;
                   } else if (const std::string gone = ParseResult(result).instance(); !gone.empty()) {
                     response.mutable_instance()->ParseFromString(gone);
                     ShowToCallers(nullptr, response.mutable_instance());
                   }
                   done(std::move(response));
                 });
}

void RegistryService::Drain(const Caller& caller, v1::DrainRequest request, Done<v1::DrainResponse> done) {
  heartbeats_.StartAll();  // A write must not overtake them.
  absl::Status status = feed_.CheckServing();
  if (status.ok()) status = CheckInstance(request.instance());
  if (status.ok()) status = CheckNote(request.note());
  if (!status.ok()) return done(status);
  if (LacksRight(caller, NeedOf(internal::SERVICE_WRITE, request.instance()), &RegistryService::Drain,
                 request, done))
    return;
  InstancePlan plan;
  plan.Add(request.cancel() ? InstanceStep::Kind::kEndDrain : InstanceStep::Kind::kDrain, request.instance(),
           {}, request.note());
  ProposeOne(caller, std::move(plan.steps[0]), std::move(done));
}

void RegistryService::SetStatus(const Caller& caller, v1::SetStatusRequest request,
                                Done<v1::SetStatusResponse> done) {
  heartbeats_.StartAll();  // A write must not overtake them.
  absl::Status status = feed_.CheckServing();
  if (status.ok()) status = CheckInstance(request.instance());
  if (status.ok()) status = CheckState("state", request.state());
  if (status.ok()) status = CheckNote(request.note());
  if (!status.ok()) return done(status);
  if (LacksRight(caller, NeedOf(internal::SERVICE_WRITE, request.instance()), &RegistryService::SetStatus,
                 request, done))
    return;
  InstancePlan plan;
  plan.Add(InstanceStep::Kind::kSetState, request.instance(), request.state(), request.note());
  ProposeOne(caller, std::move(plan.steps[0]), std::move(done));
}

void RegistryService::Edit(const Caller& caller, v1::EditRequest request, Done<v1::EditResponse> done) {
  absl::Status status = feed_.CheckServing();
  if (status.ok()) status = CheckInstance(request.instance());
  if (status.ok()) status = CheckInstanceEdit(request);
  if (!status.ok()) return done(status);
  if (LacksRight(caller, NeedOf(internal::SERVICE_WRITE, request.instance()), &RegistryService::Edit, request,
                 done))
    return;
  const InstanceId id = request.instance();
  const auto find = [this, id] {
    return FindInstance(NamespaceOrDefault(id.namespace_()), id.service(), id.id());
  };
  const auto plan_edit = [find, id, request = std::move(request)](InstancePlan* plan) {
    const CatalogInstancePtr stored = find();
    if (stored == nullptr) return StatusFor(id, ClientError::kInstanceNotFound);
    if (id.generation() != 0 && id.generation() != stored->shown.generation())
      return StatusFor(id, ClientError::kInstanceReplaced);
    Instance edited = stored->whole();
    if (ApplyInstanceEdit(request, &edited))
      plan->steps.push_back(
          {.kind = InstanceStep::Kind::kEdit, .instance = std::move(edited), .note = request.note()});
    return absl::OkStatus();
  };
  Change(caller, plan_edit, [this, find, id, done = std::move(done)](const absl::Status& changed) mutable {
    if (!changed.ok()) return done(changed);
    const CatalogInstancePtr stored = find();
    if (stored == nullptr) return done(StatusFor(id, ClientError::kInstanceNotFound));
    v1::EditResponse response;
    *response.mutable_header() = answerer_.Header(catalog_.revision());
    *response.mutable_instance() = stored->shown;
    done(std::move(response));
  });
}

}  // namespace cairn::server
