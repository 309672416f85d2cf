// The services that programs of this machine look for: followed while the cluster answers, and known from
// disk while it does not.
//
// Thread safety: the thread that runs the io_context.
// Lifetime:      borrows the client and the log.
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
#include "client/service_resolver.h"
#include "client/terminal/json.h"

namespace cairn::agent {

class WatchedServices {
 public:
  // Snapshots are kept in `snapshot_dir`, a file each; empty: nowhere.
  // Any thread may call `on_change`, whenever the instances of a service have changed.
  WatchedServices(client::Client& client, AgentLog& log, std::string snapshot_dir,
                  std::function<void()> on_change);

  // Returns nullptr if the service is not watched. The pointer changes when the instances do.
  std::shared_ptr<const client::ServiceState> StateOf(const WatchConfig& watch) const;

  // These are all from now on.
  void Set(const std::vector<WatchConfig>& watches);

  // As a member answers it (proto/cairn/v1/registry.proto), with the age of what is known. NOT_FOUND: it is
  // not watched. UNAVAILABLE: nothing is known of it yet, or what is known is older than `read.max_age_ms`.
  absl::StatusOr<v1::DiscoverResponse> Discover(const v1::DiscoverRequest& request) const;

  // For a person.
  client::Json Report() const;

 private:
  std::string FileOf(const WatchConfig& watch) const;

  client::Client& client_;
  AgentLog& log_;
  const std::string snapshot_dir_;
  const std::function<void()> on_change_;
  std::map<WatchConfig, std::unique_ptr<client::ServiceResolver>> resolvers_;
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_WATCHED_SERVICES_H_
