// The agents and the instances that gossip has brought, by service.
//
// Thread safety: the thread that runs the io_context. It borrows the log.

#ifndef CAIRN_CLIENT_AGENT_POOL_GOSSIP_POOL_H_
#define CAIRN_CLIENT_AGENT_POOL_GOSSIP_POOL_H_

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "client/agent/shared/agent_log.h"
#include "client/agent/shared/settings.h"
#include "client/gossip/node.h"
#include "client/service_resolver.h"
#include "client/terminal/json.h"

namespace cairn::agent {

class GossipPool {
 public:
  explicit GossipPool(AgentLog& log) : log_(log) {}

  // Takes the node's changes. Returns true if there were any.
  bool Update(gossip::Node& node);

  // Never returns nullptr. The source is kNone until the whole pool is known.
  std::shared_ptr<const client::ServiceState> StateOf(const WatchConfig& service) const;
  std::vector<WatchConfig> Names() const;
  bool ready() const { return ready_; }
  // True if the lists may be incomplete or out of date.
  bool degraded() const { return degraded_ || !ready_; }

  client::Json Report() const;
  client::Json Members() const;

 private:
  struct Peer {
    gossip::State state = gossip::ALIVE;
    bool held = false;
    std::shared_ptr<const std::string> record;
    std::vector<v1::Instance> instances;

    bool IsServed() const { return held || state == gossip::ALIVE || state == gossip::SUSPECT; }
  };
  struct Service {
    std::set<std::string> peers;
    mutable std::shared_ptr<const client::ServiceState> state;  // nullptr after a change
  };

  void UpdatePeer(const std::string& id, const gossip::Node& node);
  void Index(const std::string& id, const Peer& peer, bool add);
  void LogState(const std::string& id, gossip::State state);
  std::vector<v1::Instance> InstancesOf(const WatchConfig& name, const Service& service) const;

  AgentLog& log_;
  std::string own_id_;
  bool ready_ = false;
  bool degraded_ = false;
  std::map<std::string, Peer> peers_;
  std::map<WatchConfig, Service> services_;
  std::shared_ptr<const client::ServiceState> no_instances_ = std::make_shared<client::ServiceState>();
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_POOL_GOSSIP_POOL_H_
