// The DNS door as a member opens it: --listen-dns-urls, --dns-domain, --dns-ttl, --dns-rate-limit.
//
// Thread safety: none; the loop's thread.
// Lifetime:      kernel, registry and random source outlive it.
#ifndef CAIRN_SERVER_API_DNS_DNS_DOOR_H_
#define CAIRN_SERVER_API_DNS_DNS_DOOR_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "boost/asio/io_context.hpp"
#include "common/url.h"
#include "server/api/dns/dns_name.h"
#include "server/api/dns/dns_responder.h"
#include "server/api/dns/dns_server.h"
#include "server/core/kernel/kernel.h"
#include "server/telemetry/families.h"
#include "server/wire/rpc/tcp_listener.h"

namespace cairn::server {

class DnsDoor {
 public:
  struct Options {
    std::vector<Url> urls;  // Empty if DNS is not served.
    DnsLabels domain;
    absl::Duration ttl;
    int64_t rate_limit = 0;  // UDP answers per second for each source network. 0 means no limit.
    std::string datacenter;
  };

  DnsDoor(const Options& options, boost::asio::io_context& io, const Kernel& kernel, const Registry& registry,
          Random& random);

  // On all of the options' addresses, there may be none.
  absl::Status Listen(const rpc::TcpListener::OnTurnedAway& on_turned_away);
  void Stop() { server_.Stop(); }

  void AddMetrics(MetricFamilies* out) const;

 private:
  const std::vector<Url> urls_;
  DnsResponder responder_;
  DnsServer server_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_DNS_DNS_DOOR_H_
