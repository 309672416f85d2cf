// Drives the gossip state machine with a UDP socket, a timer and the clock.
//
// Thread safety: the thread that runs the io_context, also for `on_change`.
// Lifetime:      borrows what it is given. It must not be destroyed from a handler of its own.

#ifndef CAIRN_CLIENT_AGENT_POOL_GOSSIP_LINK_H_
#define CAIRN_CLIENT_AGENT_POOL_GOSSIP_LINK_H_

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "boost/asio/io_context.hpp"
#include "boost/asio/ip/udp.hpp"
#include "boost/asio/steady_timer.hpp"
#include "client/agent/pool/gossip_contacts.h"
#include "client/agent/pool/gossip_pool.h"
#include "client/agent/shared/agent_log.h"
#include "client/agent/shared/settings.h"
#include "client/gossip/node.h"
#include "client/gossip/seal.h"
#include "client/terminal/json.h"

namespace cairn::agent {

class GossipLink {
 public:
  GossipLink(boost::asio::io_context& io, AgentLog& log, const GossipConfig& config,
             const std::string& snapshot_dir, std::function<void()> on_change);

  // UNAVAILABLE if the port cannot be used.
  absl::Status Listen();
  // Takes the keys and the `join` addresses. Call it after Listen, and after each reload.
  void Apply(const GossipConfig& config, const std::optional<MdnsConfig>& mdns);

  // The agent stays silent for up to two seconds after its start while instances are STARTING. A restart
  // therefore does not take them out of use.
  void Announce(const std::vector<v1::Instance>& instances);
  // Sends the last news, and then calls `done`. Without `leave`, the others see a crash.
  void Stop(bool leave, std::function<void()> done);

  const GossipConfig& config() const { return config_; }
  const GossipPool& pool() const { return pool_; }
  client::Json Report() const;

 private:
  struct Counts {
    uint64_t sent_datagrams = 0;
    uint64_t sent_bytes = 0;
    uint64_t received_datagrams = 0;
    uint64_t unreadable_datagrams = 0;
    uint64_t replayed_datagrams = 0;
  };

  void BeginGossip();
  void ScheduleTick();
  void Tick();
  void AwaitDatagram();
  void Take(std::string_view datagram);
  void Flush();

  AgentLog& log_;
  GossipConfig config_;
  const std::function<void()> on_change_;
  const gossip::Millis started_at_;
  gossip::Seal seal_;
  gossip::Node node_;
  GossipPool pool_;
  GossipContacts contacts_;
  boost::asio::ip::udp::socket socket_;
  boost::asio::steady_timer tick_timer_;
  boost::asio::steady_timer stop_timer_;
  // One byte more than any valid datagram, so that a longer one shows.
  std::array<char, gossip::kDatagramBytes + 1> buffer_{};
  boost::asio::ip::udp::endpoint source_;
  bool is_gossiping_ = false;
  gossip::Millis next_alone_warning_;
  gossip::Millis next_datagram_warning_ = 0;
  Counts counts_;
  // A handler may run after the destructor.
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_POOL_GOSSIP_LINK_H_
