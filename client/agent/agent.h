// `cairn agent`: one process a machine that answers for the services there. Its parts: LocalServices keeps
// them registered and checked, WatchedServices knows those that programs here look for, RenderedFiles writes
// their configuration files, LocalHttp, LocalDns and ConsulListener answer, GossipLink talks to other agents.
// A further part gets a section of AgentConfig, is set from it in Apply and ended in Stop.
//
// Thread safety: the thread that runs the io_context.
// Lifetime:      borrows everything it is given.
#ifndef CAIRN_CLIENT_AGENT_AGENT_H_
#define CAIRN_CLIENT_AGENT_AGENT_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "boost/asio/io_context.hpp"
#include "boost/asio/steady_timer.hpp"
#include "client/agent/api/local_api.h"
#include "client/agent/api/local_dns.h"
#include "client/agent/api/local_http.h"
#include "client/agent/api/local_mdns.h"
#include "client/agent/api/registrations.h"
#include "client/agent/files/rendered_files.h"
#include "client/agent/pool/gossip_link.h"
#include "client/agent/services/local_services.h"
#include "client/agent/services/watched_services.h"
#include "client/agent/shared/agent_log.h"
#include "client/agent/shared/settings.h"
#include "client/client.h"

namespace cairn::agent {

class Agent {
 public:
  // Does not wait for the cluster. UNAVAILABLE: the endpoint's port cannot be had; FAILED_PRECONDITION: there
  // is no place for the snapshots.
  static absl::StatusOr<std::unique_ptr<Agent>> Start(boost::asio::io_context& io, client::Client& client,
                                                      AgentLog& log, const AgentConfig& config);

  // The file has changed. FAILED_PRECONDITION: a setting that needs a new start has; then all stays as it
  // was.
  absl::Status Apply(const AgentConfig& config);

  // Ends everything in good order, then calls `done`; waits for the registry meanwhile.
  void Stop(std::function<void()> done);
  // Call it after Stop(). Returns false if the disk of a rendered file hangs. The destructor would then hang
  // too.
  bool AwaitFiles() { return files_.AwaitStop(); }

  // Of the endpoint; 0: there is none.
  uint16_t port() const { return http_ == nullptr ? 0 : http_->port(); }

 private:
  Agent(boost::asio::io_context& io, client::Client& client, AgentLog& log, const AgentConfig& config);

  absl::Status Listen(const client::ClientOptions& cluster);
  absl::Status CheckUnchanged(const AgentConfig& config) const;
  void InstancesChanged();
  void Announce();
  void FollowAddress();
  void ScheduleTick();

  boost::asio::io_context& io_;
  AgentLog& log_;
  const std::string listen_host_;
  const uint16_t listen_port_;
  const std::string snapshot_dir_;
  const bool has_cluster_;
  const std::optional<DnsConfig> dns_config_;
  const std::optional<MdnsConfig> mdns_config_;
  const std::optional<ConsulConfig> consul_config_;
  // A handler that a watch has posted may run after the destructor.
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  client::RegistryClient registry_;
  const std::unique_ptr<GossipLink> gossip_;  // may be nullptr
  LocalServices services_;
  const std::unique_ptr<Registrations> registrations_;  // nullptr with a cluster
  WatchedServices watched_;
  RenderedFiles files_;
  LocalApi api_;
  std::unique_ptr<LocalHttp> http_;
  std::unique_ptr<ConsulListener> consul_;
  std::unique_ptr<LocalDns> dns_;
  std::unique_ptr<LocalMdns> mdns_;
  boost::asio::steady_timer tick_timer_;
  bool has_started_ = false;
  bool is_stopping_ = false;
  bool update_is_posted_ = false;
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_AGENT_H_
