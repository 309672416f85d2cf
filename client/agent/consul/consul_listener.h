// Consul's API for the programs of this machine (docs/protocols/consul.md). It runs on a thread of its own,
// so that the agent's other work delays neither a request nor the host's heartbeat.
//
// Thread safety: safe.
#ifndef CAIRN_CLIENT_AGENT_CONSUL_CONSUL_LISTENER_H_
#define CAIRN_CLIENT_AGENT_CONSUL_CONSUL_LISTENER_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "client/agent/shared/settings.h"
#include "client/client.h"
#include "common/log.h"
#include "nlohmann/json.hpp"

namespace cairn::agent {

struct FetchedService {
  std::shared_ptr<const v1::DiscoverResponse> list;  // null until a member has answered
  uint64_t version = 0;                              // Each new list has a higher one.
};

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

  // Reads the folder of Consul's definitions again, in the background.
  virtual void Reload() = 0;

  // For DNS. Fetch() asks a member for a service whose list is old or missing. It returns true if the answer
  // is worth a short wait.
  virtual bool Fetch(const WatchConfig& service) = 0;
  virtual FetchedService Find(const WatchConfig& service) const = 0;

  // These two are at most a quarter of a second old. The name stays as it is until a member has told it.
  virtual void UpdateDatacenter(std::string* name) const = 0;
  virtual nlohmann::ordered_json Report() const = 0;  // for /health
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_CONSUL_CONSUL_LISTENER_H_
