// The services that programs of this machine look for: followed while the cluster answers, and known from
// disk and from gossip while it does not. With `cluster: none`, gossip is the only source, and knows every
// service.
//
// Thread safety: the thread that runs the io_context.
// Lifetime:      borrows the client, the pool and the log.
#ifndef CAIRN_CLIENT_AGENT_SERVICES_WATCHED_SERVICES_H_
#define CAIRN_CLIENT_AGENT_SERVICES_WATCHED_SERVICES_H_

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/agent/pool/gossip_pool.h"
#include "client/agent/services/gossip_fallback.h"
#include "client/agent/services/seen_deaths.h"
#include "client/agent/shared/agent_log.h"
#include "client/agent/shared/settings.h"
#include "client/service_resolver.h"
#include "client/terminal/json.h"

namespace cairn::agent {

bool Matches(const v1::Instance& instance, const v1::Selector& selector);

class WatchedServices {
 public:
  // Snapshots are kept in the `snapshot_dir` of `config`, a file each; empty: nowhere.
  // Any thread may call `on_change`, whenever the instances of a service have changed.
  // `pool` is nullptr if the agent does not gossip.
  WatchedServices(client::Client& client, const GossipPool* pool, AgentLog& log, const AgentConfig& config,
                  std::function<void()> on_change);

  // Returns nullptr if the service is not watched. The pointer changes when the instances do.
  std::shared_ptr<const client::ServiceState> StateOf(const WatchConfig& watch) const;

  // The services for which StateOf can have instances.
  std::vector<WatchConfig> Names() const;
  // True if the agent can answer for the service.
  bool Knows(const WatchConfig& watch) const;
  // For the header X-Cairn-Source.
  const char* SourceOf(const WatchConfig& watch) const;

  // Replaces all watches. With gossip or multicast, the agent also follows the services of its own instances,
  // to learn of drains. It does not answer for those.
  void Set(const std::vector<WatchConfig>& watches, const std::vector<ServiceConfig>& own);

  // Starts, renews and ends the fall-back to gossip. Call it after each change. Returns true if that changes
  // a result of StateOf.
  bool UpdateFallbacks();
  // The same as time passes, for an agent with gossip and a cluster. Call it several times a second.
  bool Tick();
  // See SeenDeaths.
  std::vector<uint64_t> DeathsToAnnounce() const;
  // Gives the agent's own instances their drains and manual states, before it announces them.
  void ImposeStates(std::vector<v1::Instance>& own) const;

  // As a member answers it (proto/cairn/v1/registry.proto), with the age of what is known. NOT_FOUND: it is
  // not watched. UNAVAILABLE: nothing is known of it yet, or what is known is older than `read.max_age_ms`.
  absl::StatusOr<v1::DiscoverResponse> Discover(const v1::DiscoverRequest& request) const;
  // Returns the error that Discover would.
  absl::Status CheckAnswerable(const WatchConfig& what, const v1::ReadOptions& read) const;

  // For a person.
  client::Json Report() const;

 private:
  struct Followed {
    std::unique_ptr<client::ServiceResolver> resolver;
    bool is_watched = false;
    std::chrono::steady_clock::time_point started_at = std::chrono::steady_clock::now();
    GossipFallback fallback;
    // What the fall-back has seen last.
    std::shared_ptr<const client::ServiceState> cached;
    std::shared_ptr<const client::ServiceState> gossiped;
    bool may_add = false;
    uint64_t deaths_version = 0;
    bool falls_back = false;
    std::shared_ptr<const client::ServiceState> merged;  // nullptr unless gossip changes or replaces the list
  };

  void Follow(const WatchConfig& watch);
  // Returns nullptr if the service is not watched.
  const Followed* Find(const WatchConfig& watch) const;
  static bool IsAway(const Followed& followed);
  bool AnswersByGossip(const WatchConfig& watch) const;
  bool UpdateFallback(const WatchConfig& watch, Followed& followed);
  std::string FileOf(const WatchConfig& watch) const;

  client::Client& client_;
  const GossipPool* const pool_;
  const bool has_cluster_;
  const bool follows_own_;
  AgentLog& log_;
  const std::string snapshot_dir_;
  const std::function<void()> on_change_;
  const std::unique_ptr<SeenDeaths> deaths_;  // nullptr without gossip or without a cluster
  std::map<WatchConfig, Followed> followed_;
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_SERVICES_WATCHED_SERVICES_H_
