// Drives the gossip state machine with a UDP socket, a timer and the clock.
//
// Thread safety: the thread that runs the io_context, also for the callbacks.
// Lifetime:      borrows what it is given. It must not be destroyed from a handler of its own.

#ifndef CAIRN_CLIENT_AGENT_POOL_GOSSIP_LINK_H_
#define CAIRN_CLIENT_AGENT_POOL_GOSSIP_LINK_H_

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "boost/asio/io_context.hpp"
#include "boost/asio/ip/udp.hpp"
#include "boost/asio/steady_timer.hpp"
#include "client/agent/pool/gossip_contacts.h"
#include "client/agent/pool/gossip_pool.h"
#include "client/agent/pool/gossip_record.h"
#include "client/agent/pool/own_address.h"
#include "client/agent/shared/agent_log.h"
#include "client/agent/shared/settings.h"
#include "client/gossip/node.h"
#include "client/gossip/seal.h"
#include "client/terminal/json.h"
#include "common/lifetime.h"

namespace cairn::agent {

class GossipLink {
 public:
  // `on_change` follows each change of the pool, and `on_move` each new address of this agent.
  GossipLink(boost::asio::io_context& io, AgentLog& log, const AgentConfig& config,
             const GossipConfig& gossip, std::function<void()> on_change, std::function<void()> on_move);

  // UNAVAILABLE if the port cannot be used.
  absl::Status Listen();
  // Takes the keys and the `join` addresses. Call it after Listen, and after each reload.
  void Apply(const GossipConfig& config, const std::optional<MdnsConfig>& mdns);

  // The agent stays silent for up to two seconds after its start while instances are STARTING. A restart
  // therefore does not take them out of use. If the record is full, the last instances are left out.
  void Announce(std::vector<v1::Instance> instances);
  void AnnounceDeaths(std::vector<uint64_t> deaths);
  // Sends the last news, and then calls `done`. Without `leave`, the others see a crash.
  void Stop(bool leave, std::function<void()> done);

  const GossipConfig& config() const { return config_; }
  // The agent's address and port. It is empty until the machine has an address.
  const std::string& id() const { return id_; }
  std::string ip() const;
  const GossipPool& pool() const { return pool_; }
  client::Json Report() const;

 private:
  struct Counts {
    uint64_t sent_datagrams = 0;
    uint64_t sent_bytes = 0;
    uint64_t unsent_datagrams = 0;
    uint64_t received_datagrams = 0;
    uint64_t unreadable_datagrams = 0;
    uint64_t replayed_datagrams = 0;
  };

  void BeginGossip();
  void ScheduleTick();
  void Tick();
  void UpdateAddress(gossip::Millis now);
  void Publish();
  bool IsAlone() const;
  // Says why the agent is alone or misses most of its pool. Returns an empty text if all is well.
  std::string Problem() const;
  void LogProblem(gossip::Millis now);
  void AwaitDatagram();
  void Take(std::string_view datagram);
  void Flush();

  AgentLog& log_;
  GossipConfig config_;
  std::string id_;
  std::string interface_;  // in which the agent looks for its address
  const std::function<void()> on_change_;
  const std::function<void()> on_move_;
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
  bool is_stopping_ = false;
  AgentRecord record_;
  std::set<std::string> left_out_;  // SERVICE/ID
  OwnAddress own_;                  // if the agent has found it
  OwnAddress proven_;               // the last one at which others have answered
  uint64_t received_before_move_ = 0;
  absl::Status address_status_;
  std::string send_error_;  // of the last datagram
  gossip::Millis next_address_check_ = 0;
  gossip::Millis next_problem_warning_;
  gossip::Millis problem_warning_pause_ = gossip::kMinute;
  gossip::Millis next_datagram_warning_ = 0;
  Counts counts_;
  Lifetime lifetime_;
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_POOL_GOSSIP_LINK_H_
