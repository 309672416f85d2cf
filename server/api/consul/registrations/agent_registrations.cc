#include "server/api/consul/registrations/agent_registrations.h"

#include <functional>
#include <string>

#include "server/api/consul/registrations/other_hosts.h"
#include "server/api/consul/shared/consul_checks.h"
#include "server/api/consul/shared/consul_query.h"

namespace cairn::server {
namespace {

using cairn::v1::Instance;

}  // namespace

void AgentRegistrations::AddTo(HttpRouter& router) {
  const auto self = shared_from_this();
  router.Add("PUT", "/v1/agent/service/register", Rule::kServiceWrite,
             std::bind_front(&AgentRegistrations::RegisterService, self), kMaxConsulRegistrationBytes);
  router.Add("PUT", "/v1/agent/check/register", Rule::kServiceWrite,
             std::bind_front(&AgentRegistrations::RegisterCheck, self));
  // Older clients GET where Consul now wants PUT.
  for (const char* method : {"PUT", "GET"}) {
    router.Add(method, "/v1/agent/service/deregister/*", {Rule::kServiceWrite, kChangesByGet | kNeverLimited},
               std::bind_front(&AgentRegistrations::DeregisterService, self));
    router.Add(method, "/v1/agent/check/deregister/*", {Rule::kServiceWrite, kChangesByGet | kNeverLimited},
               std::bind_front(&AgentRegistrations::DeregisterCheck, self));
  }
}

void AgentRegistrations::Change(const HttpRequest& request, HttpReply reply, Planner planner) {
  absl::StatusOr<HostAgent> asking = HostAgent::Of(request, options_->callers);
  if (!asking.ok()) return reply(ConsulError(asking.status()));
  const auto agent = std::make_shared<HostAgent>();
  const Caller caller = reply.caller();
  InstanceChanges::Run(
      options_, caller,
      [agent, asking = *std::move(asking), planner = std::move(planner)](InstanceChanges& changes) mutable {
        *agent = asking;
        changes.ActFor(agent.get());
        return planner(changes, *agent);
      },
      [self = shared_from_this(), agent, node = options_->callers.Of(request).node,
       reply = std::move(reply)](const absl::Status& status) mutable {
        HttpResponse answer = status.ok() ? ConsulDone() : ConsulError(status);
        // A service that the cluster lacks must leave the list too.
        const bool is_settled = status.ok() || (absl::IsNotFound(status) && !agent->service_id().empty());
        reply(agent->has_list() && is_settled ? self->ChangeForList(*agent, node, std::move(answer))
                                              : std::move(answer));
      });
}

HttpResponse AgentRegistrations::ChangeForList(const HostAgent& agent, const std::string& node,
                                               HttpResponse answer) const {
  const std::string& id = agent.service_id();
  internal::HostChange change = agent.ChangeAmong(
      NodeLookup(options_).At({id.empty() ? kConsulNodes : "default", node, InstanceIdOf(node, id)}));
  change.set_answer(std::move(answer.body));
  return AnswerToAgent(change.SerializeAsString(), answer.status);
}

void AgentRegistrations::RegisterService(const HttpRequest& request, HttpReply reply) {
  if (auto refused = RefuseTenants(request)) return reply(*std::move(refused));
  auto service = ParseConsulObject(request.body);
  if (!service) return reply(ConsulNoObject());
  if (absl::Status status = fields_.Check(request, *service, ConsulBody::kService); !status.ok())
    return reply(ConsulError(status));
  if (options_->callers.IsHiddenByProxy(request) && ConsulTextOf(*service, "Address").empty())
    return reply(ConsulError(HiddenByProxyError("give the service an Address")));
  if (const auto proxy = options_->callers.UnknownProxyOf(request))
    unknown_proxies_.Note(*proxy, options_->loop->Now());
  // The plan reads the service, because only it knows whether the feature level lets the agent run checks.
  auto plan = [options = options_, request, service = *std::move(service)](InstanceChanges& changes,
                                                                           HostAgent& agent) {
    absl::StatusOr<Instance> instance = InstanceOfService(service, options->callers.Of(request), &agent);
    if (!instance.ok()) return instance.status();
    const std::string* replace = request.Query("replace-existing-checks");
    const InstanceChanges::Registering how{
        .keeps_checks = replace == nullptr || *replace == "false",
        .may_replace = GuardOtherHosts(request, options->callers, &*instance)};
    return changes.Register(*instance, how);
  };
  Change(request, std::move(reply), std::move(plan));
}

void AgentRegistrations::RegisterCheck(const HttpRequest& request, HttpReply reply) {
  if (auto refused = RefuseTenants(request)) return reply(*std::move(refused));
  auto body = ParseConsulObject(request.body);
  if (!body) return reply(ConsulNoObject());
  if (absl::Status status = fields_.Check(request, *body, ConsulBody::kCheck); !status.ok())
    return reply(ConsulError(status));
  const ConsulCaller node = options_->callers.Of(request);
  const std::string service_id = ConsulTextOf(*body, "ServiceID");
  const bool of_node = service_id.empty();
  const std::string name = ConsulTextOf(*body, "Name");
  if (of_node && name.empty()) return reply(HttpResponse::Text(400, "Missing check name\n"));
  if (of_node && options_->callers.IsHiddenByProxy(request))
    return reply(ConsulError(HiddenByProxyError("give the check a ServiceID")));
  auto plan = [=, check = *std::move(body)](InstanceChanges& changes, HostAgent& agent) {
    const ConsulPlace place{of_node ? kConsulNodes : "default", node.node,
                            InstanceIdOf(node.node, service_id)};
    return changes.Amend(place, [&](const ConsulInstances& known) -> absl::StatusOr<Instance> {
      if (known.empty() && !of_node) return UnknownConsulService(service_id);
      Instance instance = known.empty() ? InstanceOfNode(node) : OwnFieldsOf(known[0]);
      const std::string default_id = name.empty() ? "service:" + service_id : name;
      if (absl::Status added = AddCheck(check, default_id, &instance, &agent); !added.ok()) return added;
      // A node's check has no service to remove.
      if (of_node) instance.mutable_checks()->rbegin()->clear_remove_after_s();
      return instance;
    });
  };
  Change(request, std::move(reply), std::move(plan));
}

void AgentRegistrations::DeregisterService(const HttpRequest& request, HttpReply reply) {
  if (auto refused = RefuseTenants(request)) return reply(*std::move(refused));
  Change(request, std::move(reply),
         [request, client = options_->callers.ClientOfUnknownProxy(request)](InstanceChanges& changes,
                                                                             HostAgent& agent) {
           agent.Concern(request.below);
           const ConsulInstances found = changes.lookup().InPath(changes.caller(), request);
           if (found.empty()) return UnknownConsulService(request.below);
           changes.Remove(found[0]);
           return CheckRemovalByClient(client, found[0]);
         });
}

void AgentRegistrations::DeregisterCheck(const HttpRequest& request, HttpReply reply) {
  if (auto refused = RefuseTenants(request)) return reply(*std::move(refused));
  Change(request, std::move(reply),
         [node = options_->callers.Of(request).node, check = request.below](
             InstanceChanges& changes, HostAgent& /*agent*/) { return changes.RemoveCheck(node, check); });
}

}  // namespace cairn::server
