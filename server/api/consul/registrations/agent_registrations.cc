#include "server/api/consul/registrations/agent_registrations.h"

#include <functional>
#include <string>

#include "server/api/consul/registrations/other_hosts.h"
#include "server/api/consul/shared/consul_checks.h"
#include "server/api/consul/shared/consul_query.h"
#include "server/api/consul/shared/host_binding.h"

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

void AgentRegistrations::RegisterService(const HttpRequest& request, HttpReply reply) {
  if (auto refused = RefuseTenants(request)) return reply(*std::move(refused));
  const auto body = ParseConsulObject(request.body);
  if (!body) return reply(ConsulNoObject());
  if (absl::Status status = fields_.Check(request, *body, ConsulBody::kService); !status.ok())
    return reply(ConsulError(status));
  absl::StatusOr<Instance> instance = InstanceOfService(*body, options_->callers.Of(request));
  if (!instance.ok()) return reply(ConsulError(instance.status()));
  const bool is_hidden = options_->callers.IsHiddenByProxy(request);
  if (is_hidden && ConsulTextOf(*body, "Address").empty())
    return reply(ConsulError(HiddenByProxyError("give the service an Address")));
  if (const auto proxy = options_->callers.UnknownProxyOf(request))
    unknown_proxies_.Note(*proxy, options_->loop->Now());
  const absl::StatusOr<uint32_t> host_ttl_s = HostTtlOf(request, options_->callers);
  if (!host_ttl_s.ok()) return reply(ConsulError(host_ttl_s.status()));
  const std::string* replace = request.Query("replace-existing-checks");
  const bool keep_checks = replace == nullptr || *replace == "false";
  const Caller caller = reply.caller();
  const InstanceChanges::Registering how{
      .keeps_checks = keep_checks,
      .may_replace = GuardOtherHosts(request, options_->callers, &*instance),
      .host_ttl_s = *host_ttl_s};
  InstanceChanges::Run(
      options_, caller,
      [instance = *std::move(instance), how](InstanceChanges& changes) {
        return changes.Register(instance, how);
      },
      ReplyToConsul(std::move(reply)));
}

void AgentRegistrations::RegisterCheck(const HttpRequest& request, HttpReply reply) {
  const Caller caller = reply.caller();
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
  // The function shares the body, because copying deeply nested JSON takes much of the stack.
  const auto check = std::make_shared<const ConsulJson>(std::move(*body));
  const auto change = [=](const ConsulInstances& known) -> absl::StatusOr<Instance> {
    if (known.empty() && !of_node) return UnknownConsulService(service_id);
    Instance instance = known.empty() ? InstanceOfNode(node) : OwnFieldsOf(known[0]);
    const std::string default_id = name.empty() ? "service:" + service_id : name;
    if (absl::Status added = AddCheck(*check, default_id, &instance); !added.ok()) return added;
    // A node's check has no service to remove.
    if (of_node) instance.mutable_checks()->rbegin()->clear_remove_after_s();
    return instance;
  };
  const ConsulPlace place{of_node ? kConsulNodes : "default", node.node, InstanceIdOf(node.node, service_id)};
  InstanceChanges::Run(
      options_, caller, [place, change](InstanceChanges& changes) { return changes.Amend(place, change); },
      ReplyToConsul(std::move(reply)));
}

void AgentRegistrations::DeregisterService(const HttpRequest& request, HttpReply reply) {
  InstanceChanges::RunOnServiceInPath(options_, request, std::move(reply),
                                      [client = options_->callers.ClientOfUnknownProxy(request)](
                                          InstanceChanges& changes, const Instance& service) {
                                        changes.Remove(service);
                                        return CheckRemovalByClient(client, service);
                                      });
}

void AgentRegistrations::DeregisterCheck(const HttpRequest& request, HttpReply reply) {
  if (auto refused = RefuseTenants(request)) return reply(*std::move(refused));
  const Caller caller = reply.caller();
  InstanceChanges::Run(
      options_, caller,
      [node = options_->callers.Of(request).node, check = request.below](InstanceChanges& changes) {
        return changes.RemoveCheck(node, check);
      },
      ReplyToConsul(std::move(reply)));
}

}  // namespace cairn::server
