// The routes under /v1/agent that register and deregister the services and checks of the caller's node.
//
// Thread safety: the core loop's thread. The routes keep the object alive.
#ifndef CAIRN_SERVER_API_CONSUL_REGISTRATIONS_AGENT_REGISTRATIONS_H_
#define CAIRN_SERVER_API_CONSUL_REGISTRATIONS_AGENT_REGISTRATIONS_H_

#include <memory>

#include "server/api/consul/registrations/field_review.h"
#include "server/api/consul/registrations/instance_changes.h"
#include "server/api/consul/registrations/service_findings.h"

namespace cairn::server {

class AgentRegistrations final : public std::enable_shared_from_this<AgentRegistrations> {
 public:
  explicit AgentRegistrations(const ConsulOptionsPtr& options) : options_(options), fields_(options) {}

  void AddTo(HttpRouter& router);
  const UnknownProxies& unknown_proxies() const { return unknown_proxies_; }

 private:
  using Planner = absl::AnyInvocable<absl::Status(InstanceChanges& changes, HostAgent& agent)>;

  // Carries out the plan. The answer tells an agent with a list what has changed.
  void Change(const HttpRequest& request, HttpReply reply, Planner planner);
  HttpResponse ChangeForList(const HostAgent& agent, const std::string& node, HttpResponse answer) const;
  void RegisterService(const HttpRequest& request, HttpReply reply);
  void RegisterCheck(const HttpRequest& request, HttpReply reply);
  void DeregisterService(const HttpRequest& request, HttpReply reply);
  void DeregisterCheck(const HttpRequest& request, HttpReply reply);

  const ConsulOptionsPtr options_;
  FieldReview fields_;
  UnknownProxies unknown_proxies_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_REGISTRATIONS_AGENT_REGISTRATIONS_H_
