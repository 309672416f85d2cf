// The routes under /v1/agent that register and deregister the services and checks of the caller's node.
//
// Thread safety: the core loop's thread. The routes keep the object alive.
#ifndef CAIRN_SERVER_API_CONSUL_AGENT_REGISTRATIONS_H_
#define CAIRN_SERVER_API_CONSUL_AGENT_REGISTRATIONS_H_

#include <memory>
#include <utility>

#include "server/api/consul/field_review.h"
#include "server/api/consul/instance_changes.h"
#include "server/api/consul/service_findings.h"

namespace cairn::server {

class AgentRegistrations final : public std::enable_shared_from_this<AgentRegistrations> {
 public:
  AgentRegistrations(const ConsulOptionsPtr& options, std::shared_ptr<InstanceChanges> changes)
      : options_(options), lookup_(options), changes_(std::move(changes)), fields_(options) {}

  void AddTo(HttpRouter& router);
  const UnknownProxies& unknown_proxies() const { return unknown_proxies_; }

 private:
  void RegisterService(const HttpRequest& request, HttpReply reply);
  void RegisterCheck(const HttpRequest& request, HttpReply reply);
  void DeregisterService(const HttpRequest& request, HttpReply reply);
  void DeregisterCheck(const HttpRequest& request, HttpReply reply);

  const ConsulOptionsPtr options_;
  const NodeLookup lookup_;
  const std::shared_ptr<InstanceChanges> changes_;
  FieldReview fields_;
  UnknownProxies unknown_proxies_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_AGENT_REGISTRATIONS_H_
