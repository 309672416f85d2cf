#include <xxhash.h>

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "server/api/consul/consul_checks.h"
#include "server/api/consul/consul_door.h"
#include "server/api/consul/filter_samples.h"
#include "server/api/consul/shown_checks.h"

namespace cairn::server {
namespace {

using cairn::v1::Instance;
using cairn::v1::InstanceState;

constexpr size_t kMaxCheckHints = 100'000;
// Room for the largest tags and metadata, even if JSON escapes every character.
constexpr size_t kMaxRegistrationBytes = 1 << 20;

// Changes whenever the service is registered again or edited. A sum ignores the order of the metadata.
std::string ContentHashOf(const Instance& instance) {
  const auto hash_of = [](const std::string& text) { return XXH3_64bits(text.data(), text.size()); };
  uint64_t sum =
      hash_of(absl::StrCat(instance.generation(), " ", instance.has_weight() ? instance.weight() : 1));
  for (const auto& [key, value] : instance.metadata()) sum += hash_of(absl::StrCat(key, "\n", value));
  return absl::StrCat(absl::Hex(sum));
}

}  // namespace

// --- Reports ---

void ConsulDoor::Report(const std::string& node, const std::string& check, InstanceState state,
                        const std::string& note, int tries, HttpReply reply) {
  // A hint can be out of date, so it must never be the cause of a refusal.
  if (const auto hint = checks_.find({node, check}); hint != checks_.end()) {
    const cairn::v1::InstanceId& id = hint->second.instance;
    if (options_.allows(reply.caller(),
                        storage::Need::Service(internal::SERVICE_WRITE, id.namespace_(), id.service()))) {
      return SendReport(hint->second, node, check, state, note, tries, std::move(reply));
    }
  }
  WhenCurrent(reply.caller(), [self = shared_from_this(), node, check, state, note, tries,
                               reply = std::move(reply)](absl::Status status) mutable {
    if (!status.ok()) return reply(ConsulError(status));
    const std::optional<Reported> reported = self->FindReported(reply.caller(), node, check);
    if (!reported) return reply(ConsulError(UnknownConsulCheck(check)));
    self->SendReport(*reported, node, check, state, note, tries, std::move(reply));
  });
}

std::optional<ConsulDoor::Reported> ConsulDoor::FindReported(const Caller& caller, const std::string& node,
                                                             const std::string& check) {
  Instances found = WithCheck(node, check);
  std::erase_if(found, [&](const Instance& i) { return !ReportedCheck(check, i).has_value(); });
  // Instances of other APIs can have checks of the same name. Without authentication, the newest one counts.
  std::ranges::sort(found, std::greater(), &Instance::generation);
  const bool has_one_meaning = found.size() == 1 || !options_.auth_table().enabled();
  found = MeantBy(caller, SharedId::kCheck, std::move(found));
  if (found.empty()) return std::nullopt;
  const auto chosen = found.begin();
  Reported reported;
  reported.check = ReportedCheck(check, *chosen).value_or("");
  reported.instance.set_namespace_(chosen->namespace_());
  reported.instance.set_service(chosen->service());
  reported.instance.set_id(chosen->id());
  reported.instance.set_generation(chosen->generation());
  if (has_one_meaning) {
    if (checks_.size() >= kMaxCheckHints) checks_.clear();
    checks_[{node, check}] = reported;
  }
  return reported;
}

void ConsulDoor::SendReport(const Reported& reported, const std::string& node, const std::string& check,
                            InstanceState state, const std::string& note, int tries, HttpReply reply) {
  cairn::v1::HeartbeatRequest call;
  cairn::v1::Heartbeat* beat = call.add_heartbeats();
  *beat->mutable_instance() = reported.instance;
  beat->set_check(reported.check);
  beat->set_state(state);
  beat->set_note(NoteOf(note));
  options_.registry->Heartbeat(
      reply.caller(), std::move(call),
      [self = shared_from_this(), node, check, state, note, tries,
       reply = std::move(reply)](absl::StatusOr<cairn::v1::HeartbeatResponse> done) mutable {
        if (!done.ok()) return reply(ConsulError(done.status()));
        if (done->not_found().empty()) return reply(ConsulDone());
        self->checks_.erase({node, check});
        if (tries <= 1) return reply(ConsulError(UnknownConsulCheck(check)));
        self->Report(node, check, state, note, tries - 1, std::move(reply));
      });
}

// --- Maintenance ---

void ConsulDoor::SetStates(const Caller& caller, Instances instances, InstanceState state,
                           const std::string& note, Finished done) {
  if (instances.empty()) return done(absl::OkStatus());
  cairn::v1::SetStatusRequest call;
  call.mutable_instance()->set_service(instances.back().service());
  call.mutable_instance()->set_id(instances.back().id());
  call.set_state(state);
  call.set_note(note);
  instances.pop_back();
  options_.registry->SetStatus(
      caller, std::move(call),
      [caller, self = shared_from_this(), instances = std::move(instances), state, note,
       done = std::move(done)](absl::StatusOr<cairn::v1::SetStatusResponse> set) mutable {
        if (!set.ok() && !absl::IsNotFound(set.status())) return done(set.status());
        self->SetStates(caller, std::move(instances), state, note, std::move(done));
      });
}

void ConsulDoor::MaintainService(const Instance& instance, bool on, const std::string& reason,
                                 HttpReply reply) {
  std::string note = reason.empty() ? "Maintenance mode is enabled for this service" : NoteOf(reason);
  if (!on) note = MaintenanceOf(NodeOf(instance));  // which goes on
  const InstanceState state =
      note.empty() ? cairn::v1::INSTANCE_STATE_UNSPECIFIED : cairn::v1::INSTANCE_STATE_CRITICAL;
  SetStates(reply.caller(), {instance}, state, note, ReplyToConsul(std::move(reply)));
}

std::string ConsulDoor::MaintenanceOf(const std::string& node) const {
  std::string note;
  options_.registry->VisitNode(kConsulNodes, node, [&note](const Instance& own) {
    note = NodeMaintenanceOf(own);
    return false;
  });
  return note;
}

void ConsulDoor::MaintainNode(const ConsulCaller& node, bool on, const std::string& reason, HttpReply reply) {
  const Caller caller = reply.caller();
  std::string note;
  if (on) note = NoteOf(std::string(kNodeMaintenance) + (reason.empty() ? "" : ": " + reason));
  WhenCurrent(caller, [caller, self = shared_from_this(), node, note,
                       done = ReplyToConsul(std::move(reply))](absl::Status status) mutable {
    if (!status.ok()) return done(status);
    const Instances services = self->ServicesOf(node.node);
    status = self->CheckWrites(caller, services);
    if (!status.ok()) return done(status);
    // The record extends the maintenance to later services. A caller who may not write it maintains only the
    // present ones.
    const bool needs_record = services.empty() || !self->MaintenanceOf(node.node).empty();
    if (needs_record || self->options_.allows(caller, NeedToWriteNode(node.node))) {
      return self->MaintainRecord(caller, node, note, std::move(done));
    }
    self->MaintainServices(caller, node.node, note, std::move(done));
  });
}

void ConsulDoor::MaintainRecord(const Caller& caller, const ConsulCaller& node, const std::string& note,
                                Finished done) {
  const auto change = [node, note](const Instances& known) -> absl::StatusOr<Instance> {
    if (known.empty() && note.empty()) return absl::NotFoundError("the node is in no maintenance");
    Instance own = known.empty() ? InstanceOfNode(node) : OwnFieldsOf(known[0]);
    SetNodeMaintenance(note, &own);
    return own;
  };
  // Before its services, so that one that registers meanwhile is not passed over.
  ChangeInstance(caller, {kConsulNodes, node.node, InstanceIdOf(node.node, "")}, change, kMostTries,
                 [caller, self = shared_from_this(), node = node.node, note,
                  done = std::move(done)](absl::StatusOr<Instance> own) mutable {
                   if (!own.ok() && (!note.empty() || !absl::IsNotFound(own.status())))
                     return done(own.status());
                   self->MaintainServices(caller, node, note,
                                          [caller, self, own = std::move(own),
                                           done = std::move(done)](absl::Status status) mutable {
                                            if (!status.ok() || !own.ok()) return done(status);
                                            self->RemoveIfBare(caller, *own, std::move(done));
                                          });
                 });
}

void ConsulDoor::MaintainServices(const Caller& caller, const std::string& node, const std::string& note,
                                  Finished done) {
  const bool on = !note.empty();
  Instances services = ServicesOf(node);
  std::erase_if(services, [on](const Instance& i) { return on ? IsSetByHand(i) : !IsInNodeMaintenance(i); });
  SetStates(caller, std::move(services),
            on ? cairn::v1::INSTANCE_STATE_CRITICAL : cairn::v1::INSTANCE_STATE_UNSPECIFIED, note,
            std::move(done));
}

// --- Routes ---

void ConsulDoor::AddAgent(HttpRouter& router) {
  const auto self = shared_from_this();
  router.Add(
      "PUT", "/v1/agent/service/register", Rule::kServiceWrite,
      [self](const HttpRequest& request, HttpReply reply) {
        self->RegisterService(request, std::move(reply));
      },
      kMaxRegistrationBytes);
  router.Add("PUT", "/v1/agent/check/register", Rule::kServiceWrite,
             [self](const HttpRequest& request, HttpReply reply) {
               self->RegisterCheck(request, std::move(reply));
             });
  router.Add(
      "PUT", "/v1/catalog/register", Rule::kServiceWrite,
      [self](const HttpRequest& request, HttpReply reply) {
        self->RegisterCatalog(request, std::move(reply));
      },
      kMaxRegistrationBytes);
  router.Add("PUT", "/v1/catalog/deregister", {Rule::kServiceWrite, kNeverLimited},
             [self](const HttpRequest& request, HttpReply reply) {
               self->DeregisterCatalog(request, std::move(reply));
             });

  // What acts on one service of the caller's: finds it first.
  using Act = std::function<void(const HttpRequest&, const Instance&, HttpReply)>;
  const auto on_service = [self](const Act& act) {
    return [self, act](const HttpRequest& request, HttpReply reply) {
      if (auto refused = RefuseTenants(request)) return reply(*std::move(refused));
      self->WhenCurrent(
          reply.caller(), [self, act, request, reply = std::move(reply)](absl::Status status) mutable {
            if (!status.ok()) return reply(ConsulError(status));
            const Instances found = self->MeantBy(reply.caller(), SharedId::kService,
                                                  self->ServicesInPath(*self->options_.registry, request));
            if (found.empty()) return reply(ConsulError(UnknownConsulService(request.below)));
            act(request, found[0], std::move(reply));
          });
    };
  };
  const HttpHandler deregister =
      on_service([self](const HttpRequest&, const Instance& instance, HttpReply reply) {
        self->RemoveInstances(reply.caller(), {instance}, ReplyToConsul(std::move(reply)));
      });
  const auto maintain = [](const HttpRequest& request, bool* on, std::string* reason) {
    const std::string* enable = request.Query("enable");
    if (enable == nullptr || !absl::SimpleAtob(*enable, on)) return false;
    if (const std::string* why = request.Query("reason")) *reason = *why;
    return true;
  };
  router.Add(
      "PUT", "/v1/agent/service/maintenance/*", Rule::kServiceWrite,
      on_service([self, maintain](const HttpRequest& request, const Instance& instance, HttpReply reply) {
        bool on = false;
        std::string reason;
        if (!maintain(request, &on, &reason)) {
          return reply(HttpResponse::Text(400, "Missing value for enable\n"));
        }
        self->MaintainService(instance, on, reason, std::move(reply));
      }));
  router.Add("PUT", "/v1/agent/maintenance", Rule::kServiceWrite,
             [self, maintain](const HttpRequest& request, HttpReply reply) {
               bool on = false;
               std::string reason;
               if (!maintain(request, &on, &reason))
                 return reply(HttpResponse::Text(400, "Missing value for enable\n"));
               if (on && self->options_.callers.IsHiddenByProxy(request))
                 return reply(ConsulError(HiddenByProxyError("use agent/service/maintenance")));
               self->MaintainNode(self->CallerOf(request), on, reason, std::move(reply));
             });

  const HttpHandler remove_check = [self](const HttpRequest& request, HttpReply reply) {
    if (auto refused = RefuseTenants(request)) return reply(*std::move(refused));
    self->RemoveCheck(reply.caller(), self->CallerOf(request).node, request.below,
                      ReplyToConsul(std::move(reply)));
  };
  const auto report = [self](InstanceState state) -> HttpHandler {
    return [self, state](const HttpRequest& request, HttpReply reply) {
      const std::string* note = request.Query("note");
      self->Report(self->CallerOf(request).node, request.below, state, note == nullptr ? "" : *note,
                   kMostTries, std::move(reply));
    };
  };
  // Older clients GET where Consul now wants PUT.
  for (const char* method : {"PUT", "GET"}) {
    router.Add(method, "/v1/agent/service/deregister/*", {Rule::kServiceWrite, kChangesByGet | kNeverLimited},
               deregister);
    router.Add(method, "/v1/agent/check/deregister/*", {Rule::kServiceWrite, kChangesByGet | kNeverLimited},
               remove_check);
    router.Add(method, "/v1/agent/check/pass/*", {Rule::kServiceWrite, kChangesByGet | kNeverLimited},
               report(cairn::v1::INSTANCE_STATE_PASSING));
    router.Add(method, "/v1/agent/check/warn/*", {Rule::kServiceWrite, kChangesByGet | kNeverLimited},
               report(cairn::v1::INSTANCE_STATE_WARNING));
    router.Add(method, "/v1/agent/check/fail/*", {Rule::kServiceWrite, kChangesByGet | kNeverLimited},
               report(cairn::v1::INSTANCE_STATE_CRITICAL));
  }
  router.Add("PUT", "/v1/agent/check/update/*", {Rule::kServiceWrite, kNeverLimited},
             [self](const HttpRequest& request, HttpReply reply) {
               const auto body = ParseConsulObject(request.body);
               if (!body) return reply(ConsulNoObject());
               const auto state = ParseConsulStatus(ConsulTextOf(*body, "Status"));
               if (!state) return reply(HttpResponse::Text(400, "Status is passing, warning or critical\n"));
               self->Report(self->CallerOf(request).node, request.below, *state,
                            ConsulTextOf(*body, "Output"), kMostTries, std::move(reply));
             });
}

// --- Reads ---

ConsulJson ConsulDoor::ServicesJson(const std::string& node, const View& view) const {
  std::map<std::string, Json> services;
  for (const Instance& instance : OnePerId(view, VisibleServicesOf(view, node))) {
    Json service = AgentServiceJson(instance, options_.datacenter);
    if (view.filter.Takes(service)) services[ServiceIdOf(instance)] = std::move(service);
  }
  return ConsulObjectOf(services);
}

ConsulDoor::Instances ConsulDoor::ServicesInPath(const InstanceSource& registry, const HttpRequest& request,
                                                 const Visible& visible) const {
  return ServicesOf(registry, CallerOf(request).node, [&](const Instance& one) {
    return ServiceIdOf(one) == request.below && visible.Service("default", one.service());
  });
}

void ConsulDoor::AddAgentReads(HttpRouter& router) {
  const auto self = shared_from_this();
  const HttpHandler read_service =
      ReadHandler({.of_caller = true, .sample = Json::object()}, [self](const View& view) {
        const Instances found =
            OnePerId(view, self->ServicesInPath(view.registry, view.request, view.visible));
        if (found.empty()) return ConsulError(UnknownConsulService(view.request.below));
        Json service = AgentServiceJson(found[0], self->options_.datacenter);
        service["ContentHash"] = ContentHashOf(found[0]);
        HttpResponse response = ConsulAnswer(service);
        response.headers.emplace_back("X-Consul-ContentHash", ContentHashOf(found[0]));
        return response;
      });
  router.Add("GET", "/v1/agent/service/*", Rule::kServiceRead,
             [self, read_service](HttpRequest request, HttpReply reply) {
               // This route blocks by hash, not by index. With the current hash it waits for any service to
               // change.
               const Instances found = self->MeantBy(reply.caller(), SharedId::kService,
                                                     self->ServicesInPath(*self->options_.registry, request));
               if (!found.empty() && request.QueryHas("hash", ContentHashOf(found[0]))) {
                 const storage::Revision now = self->options_.registry->ChangedAt({"default", ""});
                 request.query.emplace(request.query.begin(), "index", std::to_string(now.value()));
               }
               read_service(request, std::move(reply));
             });
  AddRead(router, "/v1/agent/services", Rule::kServiceList,
          {.of_caller = true, .sample = AgentServiceSample()},
          [self](const View& view) { return self->ServicesJson(self->CallerOf(view.request).node, view); });
  AddRead(router, "/v1/agent/checks", Rule::kServiceList,
          {.of_caller = true, .nodes = NodesRead::kAll, .sample = CheckSample()}, [self](const View& view) {
            const std::string node = self->CallerOf(view.request).node;
            std::map<std::string, Json> checks;
            Instances all = ServicesOf(view.registry, node);
            view.registry.Visit({kConsulNodes, node}, [&all](const Instance& own) {
              all.push_back(own);
              return true;
            });
            // The last holder of an id is shown.
            if (view.has_auth) {
              all = self->SortedFor(view.visible, SharedId::kCheck, std::move(all));
              std::ranges::reverse(all);
            }
            for (const Instance& i : all) {
              if (!IsShown(view.registry, i, view.visible)) continue;
              for (Json& check : ShownChecks(i)) {
                const std::string id = check["CheckID"].get<std::string>();
                if (view.filter.Takes(check)) checks[id] = std::move(check);
              }
            }
            return ConsulObjectOf(checks);
          });
}

}  // namespace cairn::server
