// Compares an agent's list with what the cluster has on its node. docs/internals/consul-agent.md has the
// rules and their reasons.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_CONSUL_HOSTS_HOST_COMPARISON_H_
#define CAIRN_SERVER_API_CONSUL_HOSTS_HOST_COMPARISON_H_

#include <string>
#include <utility>
#include <vector>

#include "proto/internal/consul_agent.pb.h"
#include "server/api/consul/shared/door_options.h"

namespace cairn::server {

struct HostDifference {
  std::vector<v1::Heartbeat> renewals;
  std::vector<v1::Heartbeat> reports;  // of the checks whose state has changed
  std::vector<v1::Instance> unknown;   // These are to be removed.
  std::vector<std::pair<v1::Instance, std::vector<std::string>>>
      unknown_checks;  // by their ids in the registry
  // Its `missing` also has the services that were removed on purpose.
  internal::HostAdvice advice;
  bool needs_sync = false;
};

// `caller` is the agent's own login.
HostDifference CompareHost(const ConsulDoorOptions& options, const Caller& caller, const std::string& node,
                           const internal::HostList& list);

// Names the instance in its present generation.
v1::Heartbeat HeartbeatOf(const v1::Instance& instance);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_HOSTS_HOST_COMPARISON_H_
