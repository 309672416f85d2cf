// The agents and the instances that gossip has brought, by service.
//
// Thread safety: the thread that runs the io_context. It borrows the log.

#ifndef CAIRN_CLIENT_AGENT_POOL_GOSSIP_POOL_H_
#define CAIRN_CLIENT_AGENT_POOL_GOSSIP_POOL_H_

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "client/agent/pool/gossip_record.h"
#include "client/agent/shared/agent_log.h"
#include "client/agent/shared/settings.h"
#include "client/gossip/node.h"
#include "client/service_resolver.h"
#include "client/terminal/json.h"

namespace cairn::agent {

class GossipPool {
 public:
  // What one id at two addresses is. In a registry, it is an instance that has moved.
  enum class EqualIds : uint8_t { kOneInstance, kTwoInstances };

  GossipPool(AgentLog& log, EqualIds equal_ids) : log_(log), equal_ids_(equal_ids) {}

  // Takes the node's changes. Returns true if there were any.
  bool Update(gossip::Node& node);

  // Never returns nullptr. The source is kNone until the whole pool is known.
  std::shared_ptr<const client::ServiceState> StateOf(const WatchConfig& service) const;
  std::vector<WatchConfig> Names() const;
  bool ready() const { return ready_; }
  // True if the lists may be incomplete or out of date.
  bool degraded() const { return degraded_ || !ready_; }
  // Rises with each change.
  uint64_t version() const { return version_; }
  size_t agent_count() const { return agent_count_; }
  // The deaths that other agents announce, each with the number of those agents.
  const std::map<uint64_t, int>& announced_deaths() const { return announced_deaths_; }

  client::Json Report() const;
  client::Json Members() const;

 private:
  struct Peer {
    gossip::State state = gossip::ALIVE;
    bool held = false;
    bool is_self = false;
    std::shared_ptr<const std::string> record;
    AgentRecord content;

    bool IsServed() const { return held || state == gossip::ALIVE || state == gossip::SUSPECT; }
  };
  struct Service {
    std::set<std::string> peers;
    mutable std::shared_ptr<const client::ServiceState> state;  // nullptr after a change
  };

  // One agent's word on one instance.
  struct Offer {
    std::string id;  // as it is shown
    const Peer* peer = nullptr;
    const v1::Instance* instance = nullptr;
    bool is_reachable = false;  // It is healthy, and its agent answers.
  };

  void UpdatePeer(const std::string& id, const gossip::Node& node);
  void Index(const std::string& id, const Peer& peer, bool add);
  void LogState(const std::string& id, gossip::State state);
  std::vector<Offer> OffersOf(const WatchConfig& name, const Service& service) const;
  std::vector<v1::Instance> InstancesOf(const WatchConfig& name, const Service& service) const;

  AgentLog& log_;
  const EqualIds equal_ids_;
  std::string own_id_;
  bool ready_ = false;
  bool degraded_ = false;
  bool is_cut_off_ = false;  // Nobody answers, so a peer that counts as alive may be dead.
  uint64_t version_ = 0;
  size_t agent_count_ = 1;
  std::map<uint64_t, int> announced_deaths_;
  std::map<std::string, Peer> peers_;
  std::map<WatchConfig, Service> services_;
  std::shared_ptr<const client::ServiceState> no_instances_ = std::make_shared<client::ServiceState>();
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_POOL_GOSSIP_POOL_H_
