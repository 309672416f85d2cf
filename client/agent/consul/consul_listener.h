// Consul's API for the programs of this machine (docs/protocols/consul.md). It runs on a thread of its own,
// so that the agent's other work delays neither a request nor the host's heartbeat.
//
// Thread safety: safe.
#ifndef CAIRN_CLIENT_AGENT_CONSUL_CONSUL_LISTENER_H_
#define CAIRN_CLIENT_AGENT_CONSUL_CONSUL_LISTENER_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "client/agent/shared/settings.h"
#include "client/client.h"
#include "common/log.h"
#include "nlohmann/json.hpp"

namespace cairn::agent {

class ConsulListener {
 public:
  // It does not wait for the cluster. FAILED_PRECONDITION: the port is taken. INVALID_ARGUMENT: a file cannot
  // be used. `log` is borrowed. The listener's thread calls `on_node` within seconds, and after each change,
  // with the name of the host's node. That is empty if the host is no node of its own.
  static absl::StatusOr<std::unique_ptr<ConsulListener>> Start(
      const ConsulConfig& config, const client::ClientOptions& cluster, Logger& log,
      std::function<void(const std::string&)> on_node);
  // Closes all connections. The host's sessions and services last until their TTL ends.
  virtual ~ConsulListener() = default;

  // For /health. It is at most a quarter of a second old.
  virtual nlohmann::ordered_json Report() const = 0;
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_CONSUL_CONSUL_LISTENER_H_
