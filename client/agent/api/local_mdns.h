// Announces the agent's healthy instances by multicast DNS, as DNS-SD services. It also announces the
// address for gossip.
//
// Thread safety: the thread that runs the io_context. It borrows the log.

#ifndef CAIRN_CLIENT_AGENT_API_LOCAL_MDNS_H_
#define CAIRN_CLIENT_AGENT_API_LOCAL_MDNS_H_

#include <set>
#include <string>
#include <vector>

#include "boost/asio/io_context.hpp"
#include "client/agent/shared/agent_log.h"
#include "client/agent/shared/settings.h"
#include "common/mdns/announcer.h"

namespace cairn::agent {

class LocalMdns {
 public:
  LocalMdns(boost::asio::io_context& io, AgentLog& log, const MdnsConfig& config);

  // Logs once why an instance is left out.
  void Announce(const std::vector<v1::Instance>& instances);
  void AnnouncePool(const std::string& id, const std::vector<gossip::Key>& keys);

 private:
  void Publish();

  AgentLog& log_;
  const std::string agent_id_;
  mdns::Announcer announcer_;
  std::set<mdns::Record> of_instances_;
  std::set<mdns::Record> of_pool_;
  std::set<std::vector<std::string>> skipped_;  // namespace, service and id
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_API_LOCAL_MDNS_H_
