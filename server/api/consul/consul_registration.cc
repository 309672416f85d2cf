// What Consul's clients register and deregister: services, checks, and by the catalog both for other nodes.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/names/limits.h"
#include "common/utf8.h"
#include "google/protobuf/util/message_differencer.h"
#include "proto/errors.h"
#include "server/api/consul/consul_checks.h"
#include "server/api/consul/consul_door.h"
#include "server/api/consul/external_checks.h"
#include "server/api/consul/node_record.h"
#include "storage/tables/registry/instance_record.h"

namespace cairn::server {
namespace {

// Somebody else has registered or removed the instance meanwhile.
bool IsChanged(const cairn::v1::RegisterResult& result) {
  if (result.error().starts_with(InfoOf(ClientError::kLevelTooLow).text)) return false;
  const auto code = static_cast<absl::StatusCode>(result.code());
  return code == absl::StatusCode::kNotFound || code == absl::StatusCode::kFailedPrecondition;
}

}  // namespace

void ConsulDoor::WhenCurrent(const Caller& caller, absl::AnyInvocable<void(absl::Status)> done) {
  options_.registry->Barrier(
      caller, {}, [done = std::move(done)](absl::StatusOr<cairn::v1::RegistryHeader> header) mutable {
        done(header.status());
      });
}

ConsulDoor::Instances ConsulDoor::Find(const RegistryScope& scope,
                                       const std::function<bool(const Instance&)>& wanted) const {
  Instances found;
  options_.registry->Visit(scope, [&](const Instance& instance) {
    if (wanted == nullptr || wanted(instance)) found.push_back(instance);
    return true;
  });
  return found;
}

ConsulDoor::Instances ConsulDoor::ServicesOf(const InstanceSource& registry, const std::string& node,
                                             const std::function<bool(const Instance&)>& wanted) {
  Instances found;
  registry.VisitNode("default", node, [&](const Instance& instance) {
    if (wanted == nullptr || wanted(instance)) found.push_back(instance);
    return true;
  });
  return found;
}

ConsulDoor::Instances ConsulDoor::VisibleServicesOf(const View& view, const std::string& node) {
  return ServicesOf(view.registry, node,
                    [&view](const Instance& one) { return view.visible.Service("default", one.service()); });
}

ConsulDoor::Instances ConsulDoor::InstancesAt(const Place& place) const {
  Instances found;
  options_.registry->VisitNode(place.name_space, place.node, [&](const Instance& one) {
    const bool is_meant = place.service.empty() || one.service() == place.service;
    if (is_meant && one.id() == place.id) found.push_back(one);
    return true;
  });
  return found;
}

ConsulDoor::Instances ConsulDoor::WithCheck(const std::string& node, const std::string& check) const {
  const auto has_check = [&check](const Instance& one) { return HasCheck(check, one); };
  Instances found = ServicesOf(*options_.registry, node, has_check);
  for (Instance& own : Find({kConsulNodes, node}, has_check)) found.push_back(std::move(own));
  return found;
}

// --- Changes of instances ---

void ConsulDoor::RegisterInstance(const Caller& caller, Instance instance, Registering how, Finished done) {
  const Place place{"default", NodeOf(instance), instance.id()};
  const auto change = [instance = std::move(instance),
                       how](const Instances& known) -> absl::StatusOr<Instance> {
    Instance changed = instance;
    for (const Instance& one : known) {
      if (how.shares_node && one.address() != changed.address() && storage::IsHealthy(one.state())) {
        return HiddenByProxyError(absl::StrCat("a healthy service at ", one.address(),
                                               " has this ID: deregister it or choose another ID"));
      }
      if (one.service() != changed.service()) continue;
      if (how.keeps_checks) KeepChecks(one, &changed);
      changed.set_draining(one.draining());    // for EndDrain
      changed.set_set_state(one.set_state());  // for TakeNames
    }
    return changed;
  };
  ChangeInstance(
      caller, place, change, kMostTries,
      [caller, self = shared_from_this(),
       done = std::move(done)](absl::StatusOr<Instance> registered) mutable {
        if (!registered.ok()) return done(registered.status());
        self->EndDrain(
            caller, *registered,
            [caller, self, registered = *registered, done = std::move(done)](absl::Status status) mutable {
              if (!status.ok()) return done(status);
              self->TakeNames(caller, registered, /*takes_service_id=*/true, std::move(done));
            });
      });
}

void ConsulDoor::EndDrain(const Caller& caller, const Instance& instance, Finished done) {
  if (!instance.draining()) return done(absl::OkStatus());
  cairn::v1::DrainRequest call;
  call.mutable_instance()->set_service(instance.service());
  call.mutable_instance()->set_id(instance.id());
  call.mutable_instance()->set_generation(instance.generation());
  call.set_cancel(true);
  options_.registry->Drain(caller, std::move(call),
                           [done = std::move(done)](absl::StatusOr<cairn::v1::DrainResponse> ended) mutable {
                             // One that somebody has registered or removed meanwhile is as that says.
                             const bool is_changed = absl::IsNotFound(ended.status()) ||
                                                     absl::IsFailedPrecondition(ended.status());
                             done(is_changed ? absl::OkStatus() : ended.status());
                           });
}

void ConsulDoor::ChangeInstance(const Caller& caller, const Place& place, const Change& change, int tries,
                                Changed done) {
  WhenCurrent(caller, [caller, self = shared_from_this(), place, change, tries,
                       done = std::move(done)](absl::Status status) mutable {
    if (status.ok() && place.name_space == kConsulNodes)
      status = self->options_.check(caller, NeedToWriteNode(place.node));
    if (!status.ok()) return done(status);
    const Instances known = self->MeantBy(caller, SharedId::kService, self->InstancesAt(place));
    absl::StatusOr<Instance> changed = change(known);
    status = changed.ok() ? self->CheckTakeover(caller, *changed) : changed.status();
    if (!status.ok()) return done(status);
    for (const Instance& one : known) {
      if (one.service() != changed->service()) continue;
      SyncExternalTexts(one, &*changed);
      KeepReportedStates(one, &*changed);
    }
    FitToLevel(self->options_.level(), &*changed);
    if (self->IsRegistered(*changed, known)) return done(known[0]);
    changed->clear_generation();
    for (const Instance& one : known) {
      if (one.service() == changed->service()) changed->set_generation(one.generation());
    }
    cairn::v1::RegisterRequest call;
    call.set_if_unchanged(true);
    *call.add_instances() = *changed;
    self->options_.registry->Register(
        caller, std::move(call),
        [caller, self, place, change, tries, changed = *std::move(changed),
         done = std::move(done)](absl::StatusOr<cairn::v1::RegisterResponse> registered) mutable {
          if (!registered.ok()) return done(registered.status());
          const cairn::v1::RegisterResult& result = registered->results(0);
          if (result.code() == 0) {
            changed.set_generation(result.generation());
            return done(std::move(changed));
          }
          if (IsChanged(result) && tries > 1) {
            return self->ChangeInstance(caller, place, change, tries - 1, std::move(done));
          }
          done(absl::Status(static_cast<absl::StatusCode>(result.code()), result.error()));
        });
  });
}

bool ConsulDoor::IsRegistered(const Instance& wanted, const Instances& known) const {
  if (known.size() != 1) return false;
  const Instance& one = known[0];
  // A registration ends a drain, takes back what was reported, and begins all TTLs anew.
  const auto has_ttl = [](const cairn::v1::Check& check) {
    return check.has_ttl() && !IsExternalCheck(check);
  };
  if (one.state() != cairn::v1::INSTANCE_STATE_PASSING || one.held() || IsSetByHand(one)) return false;
  if (one.ttl_s() != 0 || std::any_of(one.checks().begin(), one.checks().end(), has_ttl)) return false;
  Instance registered = OwnFieldsOf(one);
  registered.set_generation(wanted.generation());
  registered.set_namespace_(wanted.namespace_());  // may be left out there
  Instance asked = wanted;
  ClearUnchangedStatus(one, &asked);
  if (!google::protobuf::util::MessageDifferencer::Equals(registered, asked)) return false;
  // A check's id that somebody else has, too, is about to be taken from one of them: from whom came first.
  const std::vector<std::string> checks = SharedChecks(one, one);
  return std::all_of(checks.begin(), checks.end(),
                     [&](const std::string& check) { return WithCheck(NodeOf(one), check).size() == 1; });
}

void ConsulDoor::TakeNames(const Caller& caller, const Instance& owner, bool takes_service_id,
                           Finished done) {
  const std::string node = NodeOf(owner);
  Instances moved;
  Instances former;
  const auto look = [&](const Instance& one) {
    // Itself, or registered since: that takes the names from this one.
    if (one.generation() >= owner.generation()) return true;
    const bool loses_id = takes_service_id && one.id() == owner.id();
    // Another user's service keeps its ids, and both services then have them.
    if ((loses_id || TakesCheckOf(owner, one)) && options_.allows(caller, NeedToWrite(one)))
      (loses_id ? moved : former).push_back(one);
    return true;
  };
  for (const char* name_space : {"default", kConsulNodes}) {
    options_.registry->VisitNode(name_space, node, look);
  }
  const bool is_set = owner.set_state() != cairn::v1::INSTANCE_STATE_UNSPECIFIED;
  const std::string maintenance = MaintenanceOf(node);
  if (takes_service_id && !maintenance.empty() && !is_set) {
    done = [caller, self = shared_from_this(), owner, maintenance,
            done = std::move(done)](absl::Status status) mutable {
      if (!status.ok()) return done(status);
      self->SetStates(caller, {owner}, cairn::v1::INSTANCE_STATE_CRITICAL, maintenance, std::move(done));
    };
  }
  RemoveInstances(caller, std::move(moved),
                  [caller, self = shared_from_this(), owner, former = std::move(former),
                   done = std::move(done)](absl::Status status) mutable {
                    if (!status.ok()) return done(status);
                    self->RenameChecks(caller, owner, std::move(former), std::move(done));
                  });
}

void ConsulDoor::RenameChecks(const Caller& caller, const Instance& owner, Instances instances,
                              Finished done) {
  if (instances.empty()) return done(absl::OkStatus());
  cairn::v1::RegisterRequest call;
  call.set_if_unchanged(true);
  while (!instances.empty() && call.instances_size() < registry_limits::kRegistrations) {
    const Instance& last = instances.back();
    Instance renamed = OwnFieldsOf(last);
    renamed.set_generation(last.generation());
    for (const std::string& check : SharedChecks(owner, last)) {
      // Under another id, an external check would keep its last status forever.
      if (HasExternalCheck(check, last)) {
        server::RemoveCheck(check, &renamed);
      } else {
        RenameCheck(last, check, &renamed);
      }
    }
    SyncExternalTexts(last, &renamed);
    *call.add_instances() = std::move(renamed);
    instances.pop_back();
  }
  // One that somebody has changed meanwhile is as that says.
  options_.registry->Register(
      caller, std::move(call),
      [caller, self = shared_from_this(), owner, instances = std::move(instances),
       done = std::move(done)](absl::StatusOr<cairn::v1::RegisterResponse> renamed) mutable {
        if (!renamed.ok()) return done(renamed.status());
        self->RenameChecks(caller, owner, std::move(instances), std::move(done));
      });
}

void ConsulDoor::RemoveInstances(const Caller& caller, Instances instances, Finished done) {
  if (instances.empty()) return done(absl::OkStatus());
  cairn::v1::DeregisterRequest call;
  while (!instances.empty() && call.instances_size() < registry_limits::kRemovals) {
    cairn::v1::InstanceId* id = call.add_instances();
    id->set_namespace_(instances.back().namespace_());
    id->set_service(instances.back().service());
    id->set_id(instances.back().id());
    id->set_generation(instances.back().generation());
    instances.pop_back();
  }
  options_.registry->Deregister(
      caller, std::move(call),
      [caller, self = shared_from_this(), instances = std::move(instances),
       done = std::move(done)](absl::StatusOr<cairn::v1::DeregisterResponse> gone) mutable {
        if (!gone.ok()) return done(gone.status());
        self->RemoveInstances(caller, std::move(instances), std::move(done));
      });
}

void ConsulDoor::RemoveCheck(const Caller& caller, const std::string& node, const std::string& check,
                             Finished done) {
  WhenCurrent(caller, [caller, self = shared_from_this(), asked = node, check,
                       done = std::move(done)](absl::Status status) mutable {
    if (!status.ok()) return done(status);
    const std::string node = StoredNodeName(*self->options_.registry, asked);
    const Instances found = self->MeantBy(caller, SharedId::kCheck, self->WithCheck(node, check));
    if (found.empty()) return done(UnknownConsulCheck(check));
    const Place place{found[0].namespace_(), node, found[0].id(), found[0].service()};
    const auto change = [check](const Instances& known) -> absl::StatusOr<Instance> {
      if (known.empty()) return UnknownConsulCheck(check);
      Instance instance = OwnFieldsOf(known[0]);
      if (!server::RemoveCheck(check, &instance)) return UnknownConsulCheck(check);
      return instance;
    };
    self->ChangeInstance(caller, place, change, kMostTries,
                         [caller, self, done = std::move(done)](absl::StatusOr<Instance> changed) mutable {
                           if (!changed.ok()) return done(changed.status());
                           self->RemoveIfBare(caller, *changed, std::move(done));
                         });
  });
}

void ConsulDoor::RemoveIfBare(const Caller& caller, const Instance& instance, Finished done) {
  const bool is_bare = IsConsulNode(instance) && instance.checks().empty() &&
                       NodeMaintenanceOf(instance).empty() && !IsRegisteredNode(instance);
  if (!is_bare) return done(absl::OkStatus());
  RemoveInstances(caller, {instance}, std::move(done));
}

// --- The agent's registrations ---

absl::Status ConsulDoor::ReviewFields(const HttpRequest& request, const Json& body, ConsulBody kind) {
  constexpr size_t kLoggedBytes = 300;
  std::vector<std::string> ignored;
  absl::Status status = CheckFieldNames(body, kind, &ignored);
  if (!status.ok() || ignored.empty() || log_ == nullptr) return status;
  std::string names = absl::StrJoin(ignored, ", ").substr(0, kLoggedBytes);
  while (!IsUtf8(names)) names.pop_back();
  if (ignored_fields_.Allow(options_.loop->Now(), names)) {
    log_->Warn("ignored fields of a Consul request", {{"fields", names},
                                                      {"path", request.path},
                                                      {"client", request.peer},
                                                      {"suppressed", ignored_fields_.TakeSuppressed()}});
  }
  return status;
}

void ConsulDoor::RegisterService(const HttpRequest& request, HttpReply reply) {
  if (auto refused = RefuseTenants(request)) return reply(*std::move(refused));
  const auto body = ParseConsulObject(request.body);
  if (!body) return reply(ConsulNoObject());
  if (absl::Status status = ReviewFields(request, *body, ConsulBody::kService); !status.ok())
    return reply(ConsulError(status));
  absl::StatusOr<Instance> instance = InstanceOfService(*body, CallerOf(request));
  if (!instance.ok()) return reply(ConsulError(instance.status()));
  const bool is_hidden = options_.callers.IsHiddenByProxy(request);
  if (is_hidden && ConsulTextOf(*body, "Address").empty())
    return reply(ConsulError(HiddenByProxyError("give the service an Address")));
  if (const auto proxy = options_.callers.UnknownProxyOf(request))
    unknown_proxies_.Note(*proxy, options_.loop->Now());
  const std::string* replace = request.Query("replace-existing-checks");
  const bool keep_checks = replace == nullptr || *replace == "false";
  RegisterInstance(reply.caller(), *std::move(instance),
                   {.keeps_checks = keep_checks, .shares_node = is_hidden}, ReplyToConsul(std::move(reply)));
}

void ConsulDoor::RegisterCheck(const HttpRequest& request, HttpReply reply) {
  const Caller caller = reply.caller();
  if (auto refused = RefuseTenants(request)) return reply(*std::move(refused));
  auto body = ParseConsulObject(request.body);
  if (!body) return reply(ConsulNoObject());
  if (absl::Status status = ReviewFields(request, *body, ConsulBody::kCheck); !status.ok())
    return reply(ConsulError(status));
  const ConsulCaller node = CallerOf(request);
  const std::string service_id = ConsulTextOf(*body, "ServiceID");
  const bool of_node = service_id.empty();
  const std::string name = ConsulTextOf(*body, "Name");
  if (of_node && name.empty()) return reply(HttpResponse::Text(400, "Missing check name\n"));
  if (of_node && options_.callers.IsHiddenByProxy(request))
    return reply(ConsulError(HiddenByProxyError("give the check a ServiceID")));
  // Not copied with the function: to copy one that is nested deeply takes much of the stack.
  const auto check = std::make_shared<const ConsulJson>(std::move(*body));
  const auto change = [=](const Instances& known) -> absl::StatusOr<Instance> {
    if (known.empty() && !of_node) return UnknownConsulService(service_id);
    Instance instance = known.empty() ? InstanceOfNode(node) : OwnFieldsOf(known[0]);
    const std::string default_id = name.empty() ? "service:" + service_id : name;
    if (absl::Status added = AddCheck(*check, default_id, &instance); !added.ok()) return added;
    // There is no service that it could take along.
    if (of_node) instance.mutable_checks()->rbegin()->clear_remove_after_s();
    return instance;
  };
  const Place place{of_node ? kConsulNodes : "default", node.node, InstanceIdOf(node.node, service_id)};
  ChangeInstance(reply.caller(), place, change, kMostTries,
                 [caller, self = shared_from_this(),
                  done = ReplyToConsul(std::move(reply))](absl::StatusOr<Instance> changed) mutable {
                   if (!changed.ok()) return done(changed.status());
                   self->TakeNames(caller, *changed, /*takes_service_id=*/false, std::move(done));
                 });
}

// --- The catalog's ---

void ConsulDoor::DeregisterCatalog(const HttpRequest& request, HttpReply reply) {
  const Caller caller = reply.caller();
  if (auto refused = RefuseDatacenter(request, options_.datacenter)) return reply(*std::move(refused));
  const auto body = ParseConsulObject(request.body);
  if (!body) return reply(ConsulNoObject());
  if (absl::Status status = ReviewFields(request, *body, ConsulBody::kCatalogRemoval); !status.ok())
    return reply(ConsulError(status));
  const std::string node = ConsulTextOf(*body, "Node");
  const std::string service_id = ConsulTextOf(*body, "ServiceID");
  const std::string check = ConsulTextOf(*body, "CheckID");
  if (node.empty()) return reply(HttpResponse::Text(400, "Must provide node\n"));
  // Without them the whole node goes, which is not meant by one that cannot be read.
  for (const char* name : {"ServiceID", "CheckID"}) {
    const ConsulJson* field = FindField(*body, name);
    if (field == nullptr || field->is_string()) continue;
    return reply(HttpResponse::Text(400, std::string("Request decode failed: ") + name + " is not a text\n"));
  }
  // What is not there is gone, as in Consul. A caller who sees only a part of the node cannot know that, and
  // gets 404.
  const auto reads = [&](std::string_view name_space, std::string_view name) {
    return options_.allows(caller, storage::Need::Service(internal::SERVICE_READ, name_space, name));
  };
  const bool sees_all = reads("default", "") && (!service_id.empty() || reads(kConsulNodes, node));
  Finished done = [sees_all, reply = std::move(reply)](absl::Status status) mutable {
    reply(status.ok() || (sees_all && absl::IsNotFound(status)) ? ConsulAnswer(true) : ConsulError(status));
  };
  if (service_id.empty() && !check.empty()) return RemoveCheck(reply.caller(), node, check, std::move(done));
  WhenCurrent(reply.caller(), [caller, self = shared_from_this(), asked = node, service_id,
                               done = std::move(done)](absl::Status status) mutable {
    const std::string node = StoredNodeName(*self->options_.registry, asked);
    if (status.ok() && service_id.empty()) status = self->options_.check(caller, NeedToWriteNode(node));
    if (!status.ok()) return done(status);
    Instances found = ServicesOf(*self->options_.registry, node, [&service_id](const Instance& one) {
      return service_id.empty() || absl::EqualsIgnoreCase(ServiceIdOf(one), service_id);
    });
    // Consul's catalog ignores the case of an ID. An exact match comes first here.
    const auto is_exact = [&service_id](const Instance& one) { return ServiceIdOf(one) == service_id; };
    if (!service_id.empty() && std::ranges::any_of(found, is_exact))
      std::erase_if(found, std::not_fn(is_exact));
    if (service_id.empty()) {
      for (Instance& own : self->Find({kConsulNodes, node}, nullptr)) found.push_back(std::move(own));
    } else {
      found = self->MeantBy(caller, SharedId::kService, std::move(found));
      if (found.empty()) return done(UnknownConsulService(service_id));
    }
    status = self->CheckWrites(caller, found);
    if (!status.ok()) return done(status);
    self->RemoveInstances(caller, std::move(found), std::move(done));
  });
}

}  // namespace cairn::server
