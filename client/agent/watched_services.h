// The services that programs of this machine look for: followed while the cluster answers, and known from
// disk while it does not. With `cluster: none`, gossip is the only source, and knows every service.
//
// Thread safety: the thread that runs the io_context.
// Lifetime:      borrows the client, the pool and the log.
#ifndef CAIRN_CLIENT_AGENT_WATCHED_SERVICES_H_
#define CAIRN_CLIENT_AGENT_WATCHED_SERVICES_H_

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/agent/agent_config.h"
#include "client/agent/agent_log.h"
#include "client/agent/gossip_pool.h"
#include "client/service_resolver.h"
#include "client/terminal/json.h"

namespace cairn::agent {

class WatchedServices {
 public:
  // Snapshots are kept in `snapshot_dir`, a file each; empty: nowhere.
  // Any thread may call `on_change`, whenever the instances of a service have changed.
  // `pool` is nullptr if the agent uses a cluster.
  WatchedServices(client::Client& client, const GossipPool* pool, AgentLog& log, std::string snapshot_dir,
                  std::function<void()> on_change);

  // Returns nullptr if the service is not watched. The pointer changes when the instances do.
  std::shared_ptr<const client::ServiceState> StateOf(const WatchConfig& watch) const;

  // True if the agent can answer for the service.
  bool Knows(const WatchConfig& watch) const;
  // For the header X-Cairn-Source.
  const char* SourceOf(const WatchConfig& watch) const;

  // These are all from now on.
  void Set(const std::vector<WatchConfig>& watches);

  // As a member answers it (proto/cairn/v1/registry.proto), with the age of what is known. NOT_FOUND: it is
  // not watched. UNAVAILABLE: nothing is known of it yet, or what is known is older than `read.max_age_ms`.
  absl::StatusOr<v1::DiscoverResponse> Discover(const v1::DiscoverRequest& request) const;
  // Returns the error that Discover would.
  absl::Status CheckAnswerable(const WatchConfig& what, const v1::ReadOptions& read) const;

  // For a person.
  client::Json Report() const;

 private:
  std::string FileOf(const WatchConfig& watch) const;

  client::Client& client_;
  const GossipPool* const pool_;
  AgentLog& log_;
  const std::string snapshot_dir_;
  const std::function<void()> on_change_;
  std::map<WatchConfig, std::unique_ptr<client::ServiceResolver>> resolvers_;
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_WATCHED_SERVICES_H_
