#include "server/api/consul/maintenance.h"

#include <functional>
#include <optional>

#include "absl/strings/numbers.h"
#include "server/api/consul/consul_query.h"

namespace cairn::server {
namespace {

using cairn::v1::Instance;
using cairn::v1::InstanceState;

struct MaintenanceQuery {
  bool on = false;
  std::string reason;
};

std::optional<MaintenanceQuery> MaintenanceQueryOf(const HttpRequest& request) {
  MaintenanceQuery query;
  const std::string* enable = request.Query("enable");
  if (enable == nullptr || !absl::SimpleAtob(*enable, &query.on)) return std::nullopt;
  if (const std::string* reason = request.Query("reason")) query.reason = *reason;
  return query;
}

HttpResponse MissingEnable() { return HttpResponse::Text(400, "Missing value for enable\n"); }

}  // namespace

void ConsulMaintenance::AddTo(HttpRouter& router) {
  const auto self = shared_from_this();
  router.Add("PUT", "/v1/agent/service/maintenance/*", Rule::kServiceWrite,
             std::bind_front(&ConsulMaintenance::PutService, self));
  router.Add("PUT", "/v1/agent/maintenance", Rule::kServiceWrite,
             std::bind_front(&ConsulMaintenance::PutNode, self));
}

void ConsulMaintenance::PutService(const HttpRequest& request, HttpReply reply) {
  lookup_.WithServiceInPath(request, std::move(reply),
                            [self = shared_from_this(), query = MaintenanceQueryOf(request)](
                                const Instance& service, HttpReply found) {
                              if (!query.has_value()) return found(MissingEnable());
                              self->MaintainService(service, query->on, query->reason, std::move(found));
                            });
}

void ConsulMaintenance::PutNode(const HttpRequest& request, HttpReply reply) {
  const std::optional<MaintenanceQuery> query = MaintenanceQueryOf(request);
  if (!query.has_value()) return reply(MissingEnable());
  if (query->on && options_->callers.IsHiddenByProxy(request))
    return reply(ConsulError(HiddenByProxyError("use agent/service/maintenance")));
  MaintainNode(options_->callers.Of(request), query->on, query->reason, std::move(reply));
}

void ConsulMaintenance::MaintainService(const Instance& instance, bool on, const std::string& reason,
                                        HttpReply reply) {
  std::string note = reason.empty() ? "Maintenance mode is enabled for this service" : NoteOf(reason);
  if (!on) note = lookup_.MaintenanceOf(NodeOf(instance));  // The node's maintenance goes on.
  const InstanceState state = note.empty() ? v1::INSTANCE_STATE_UNSPECIFIED : v1::INSTANCE_STATE_CRITICAL;
  const Caller caller = reply.caller();
  changes_->SetStates(caller, {instance}, state, note, ReplyToConsul(std::move(reply)));
}

void ConsulMaintenance::MaintainNode(const ConsulCaller& node, bool on, const std::string& reason,
                                     HttpReply reply) {
  const Caller caller = reply.caller();
  std::string note;
  if (on) note = NoteOf(std::string(kNodeMaintenance) + (reason.empty() ? "" : ": " + reason));
  lookup_.WhenCurrent(caller, [caller, self = shared_from_this(), node, note,
                               done = ReplyToConsul(std::move(reply))](absl::Status status) mutable {
    if (!status.ok()) return done(status);
    const ConsulInstances services = self->lookup_.OfNode(node.node);
    status = self->lookup_.CheckWrites(caller, services);
    if (!status.ok()) return done(status);
    // The record extends the maintenance to later services. A caller who may not write it maintains only the
    // present ones.
    const bool needs_record = services.empty() || !self->lookup_.MaintenanceOf(node.node).empty();
    if (needs_record || self->options_->allows(caller, NeedToWriteNode(node.node))) {
      return self->MaintainRecord(caller, node, note, std::move(done));
    }
    self->MaintainServices(caller, node.node, note, std::move(done));
  });
}

void ConsulMaintenance::MaintainRecord(const Caller& caller, const ConsulCaller& node,
                                       const std::string& note, ConsulFinished done) {
  const auto change = [node, note](const ConsulInstances& known) -> absl::StatusOr<Instance> {
    if (known.empty() && note.empty()) return absl::NotFoundError("the node is in no maintenance");
    Instance own = known.empty() ? InstanceOfNode(node) : OwnFieldsOf(known[0]);
    SetNodeMaintenance(note, &own);
    return own;
  };
  // The record changes first, so that a service that registers meanwhile joins the maintenance.
  changes_->Change(caller, {kConsulNodes, node.node, InstanceIdOf(node.node, "")}, change,
                   [caller, self = shared_from_this(), node = node.node, note,
                    done = std::move(done)](absl::StatusOr<Instance> own) mutable {
                     if (!own.ok() && (!note.empty() || !absl::IsNotFound(own.status())))
                       return done(own.status());
                     self->MaintainServices(caller, node, note,
                                            [caller, self, own = std::move(own),
                                             done = std::move(done)](absl::Status status) mutable {
                                              if (!status.ok() || !own.ok()) return done(status);
                                              self->changes_->RemoveIfBare(caller, *own, std::move(done));
                                            });
                   });
}

void ConsulMaintenance::MaintainServices(const Caller& caller, const std::string& node,
                                         const std::string& note, ConsulFinished done) {
  const bool on = !note.empty();
  ConsulInstances services = lookup_.OfNode(node);
  std::erase_if(services, [on](const Instance& i) { return on ? IsSetByHand(i) : !IsInNodeMaintenance(i); });
  changes_->SetStates(caller, std::move(services),
                      on ? v1::INSTANCE_STATE_CRITICAL : v1::INSTANCE_STATE_UNSPECIFIED, note,
                      std::move(done));
}

}  // namespace cairn::server
