// DNS over UDP and TCP (RFC 7766) on addresses of its own. What is answered is the responder's.
//
// A turn of the loop answers a bounded number of packets, so that a flood does not keep the loop from its
// other work; what waits longer is dropped by the kernel, as UDP is.
//
// Thread safety: none; the thread that runs the io_context.
// Lifetime:      the responder and the io_context outlive it.
#ifndef CAIRN_COMMON_DNS_DNS_SERVER_H_
#define CAIRN_COMMON_DNS_DNS_SERVER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "boost/asio/io_context.hpp"
#include "boost/asio/ip/tcp.hpp"
#include "boost/asio/ip/udp.hpp"
#include "common/dns/dns_responder.h"

namespace cairn::server {

struct DnsServerOptions {
  double answers_per_second = 0;  // over UDP, for each source network; 0 = no limit
  size_t max_networks = 10'000;   // that are told apart
  // Over TCP. One more closes the one that has been quiet for longest.
  size_t max_connections = 1'000;
  absl::Duration idle_timeout = absl::Seconds(10);  // between two queries, and for a client to take an answer
  // Hears of each query, also of one that gets no answer. May be unset.
  std::function<void(const boost::asio::ip::address& source, size_t answer_bytes)> on_query = nullptr;
};

struct DnsServerStats {
  uint64_t udp_packets = 0;
  uint64_t udp_truncated = 0;  // over the limit: told to come by TCP
  uint64_t udp_dropped = 0;    // over the limit
  uint64_t tcp_queries = 0;
  size_t tcp_connections = 0;
};

class DnsServer {
 public:
  DnsServer(boost::asio::io_context& loop, const DnsServerOptions& options, DnsResponder& responder);
  ~DnsServer();  // stops
  DnsServer(const DnsServer&) = delete;
  DnsServer& operator=(const DnsServer&) = delete;

  // Serves a bound UDP socket, or an accepted connection.
  absl::Status ServeUdp(boost::asio::ip::udp::socket socket);
  void ServeTcp(boost::asio::ip::tcp::socket socket);
  void Stop();

  DnsServerStats stats() const;

 private:
  struct Core;
  class UdpSocket;
  class TcpConnection;
  std::shared_ptr<Core> core_;
};

}  // namespace cairn::server

#endif  // CAIRN_COMMON_DNS_DNS_SERVER_H_
