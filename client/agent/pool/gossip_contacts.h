// Gives the gossip state machine the addresses that it starts from: those of `join`, and peers of the last
// run. Without `join`, it also takes the agents that answer by multicast, if `mdns` is on.
//
// Thread safety: the thread that runs the io_context. It borrows what it is given.

#ifndef CAIRN_CLIENT_AGENT_POOL_GOSSIP_CONTACTS_H_
#define CAIRN_CLIENT_AGENT_POOL_GOSSIP_CONTACTS_H_

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "boost/asio/io_context.hpp"
#include "boost/asio/ip/udp.hpp"
#include "client/agent/shared/agent_log.h"
#include "client/agent/shared/settings.h"
#include "client/gossip/node.h"

namespace cairn::agent {

class GossipContacts {
 public:
  // Peers are not remembered if `snapshot_dir` is empty.
  GossipContacts(boost::asio::io_context& io, AgentLog& log, gossip::Node& node,
                 const std::string& snapshot_dir);

  void Apply(const GossipConfig& config, const std::optional<MdnsConfig>& mdns);
  // Looks up names again and saves the peers, when that is due.
  void Tick(gossip::Millis now);

 private:
  void LookUp(const HostPort& address);
  void Browse();
  void UpdateNode();
  // Returns false after an error.
  bool SavePeers();

  boost::asio::io_context& io_;
  AgentLog& log_;
  gossip::Node& node_;
  const std::string peers_file_;
  boost::asio::ip::udp::resolver resolver_;
  std::vector<HostPort> join_;
  std::map<std::string, std::vector<std::string>> resolved_;  // the ids behind each NAME:PORT of `join`
  size_t running_lookups_ = 0;
  std::string pool_name_;  // in multicast DNS; empty: the agent does not browse
  std::string interface_;
  std::vector<std::string> browsed_;
  std::optional<gossip::Millis> browsed_at_;
  std::vector<std::string> saved_peers_;
  gossip::Millis next_lookup_ = 0;
  gossip::Millis next_save_ = 0;
  // A handler may run after the destructor.
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_POOL_GOSSIP_CONTACTS_H_
