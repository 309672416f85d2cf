// The agent's DNS server. It answers as a member does, from what the agent knows.
//
// Thread safety: the thread that runs the io_context. It borrows what it is given.

#ifndef CAIRN_CLIENT_AGENT_API_LOCAL_DNS_H_
#define CAIRN_CLIENT_AGENT_API_LOCAL_DNS_H_

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "boost/asio/io_context.hpp"
#include "boost/asio/ip/tcp.hpp"
#include "boost/asio/steady_timer.hpp"
#include "client/agent/consul/consul_listener.h"
#include "client/agent/services/watched_services.h"
#include "client/agent/shared/settings.h"
#include "common/dns/dns_responder.h"
#include "common/dns/dns_server.h"
#include "common/lifetime.h"

namespace cairn::agent {

class LocalDns final : private server::DnsSource {
 public:
  // `consul` may be null. It fetches the services that are not watched.
  LocalDns(boost::asio::io_context& io, const DnsConfig& config, const WatchedServices& watched,
           ConsulListener* consul);

  // UNAVAILABLE if the port cannot be used.
  absl::Status Listen();
  // Drops the kept answers that are not about one watched service.
  void NoteChange() { ++changes_; }

 private:
  bool Fetch(const server::DnsSubject& subject) override;
  void UpdateDatacenter(std::string* name) const override;
  bool Knows(const server::DnsSubject& subject) const override;
  void Visit(const std::string& name_space, const std::string& service, const Visitor& visit) const override;
  Version VersionOf(const std::string& name_space, const std::string& service) const override;
  uint32_t Serial() const override { return static_cast<uint32_t>(changes_); }

  bool IsWatched(const server::DnsSubject& subject) const;
  void Accept();

  const HostPort address_;
  const WatchedServices& watched_;
  ConsulListener* const consul_;
  uint64_t changes_ = 0;
  server::DnsResponder responder_;
  server::DnsServer server_;
  boost::asio::ip::tcp::acceptor acceptor_;
  boost::asio::steady_timer pause_;
  // A handler may run after the destructor.
  Lifetime lifetime_;
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_API_LOCAL_DNS_H_
