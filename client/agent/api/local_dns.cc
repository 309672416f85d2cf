#include "client/agent/api/local_dns.h"

#include <chrono>
#include <random>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "boost/asio/ip/udp.hpp"
#include "common/listen_backlog.h"

namespace cairn::agent {
namespace {

// The rate is a member's default. The connections stay well below the usual limit of 1,024 open files.
server::DnsServerOptions DnsLimits() { return {.answers_per_second = 1000, .max_connections = 128}; }
// An accept fails when no descriptor is free, and an immediate retry would spin.
constexpr std::chrono::milliseconds kDnsAcceptPause{100};

server::DnsResponderOptions ResponderOptionsOf(const DnsConfig& config) {
  server::DnsResponderOptions options;
  options.domain = *server::ParseDnsDomain(config.domain);
  options.ttl = absl::Seconds(1);
  options.name_servers = [own = boost::asio::ip::make_address(config.listen.host)] {
    return own.is_unspecified() ? std::vector<boost::asio::ip::address>() : std::vector{own};
  };
  options.serving = [] { return true; };
  options.lists_services = config.browse;
  options.kept_bytes = 4 << 20;
  return options;
}

}  // namespace

LocalDns::LocalDns(boost::asio::io_context& io, const DnsConfig& config, const WatchedServices& watched)
    : address_(config.listen),
      watched_(watched),
      responder_(ResponderOptionsOf(config), *this, std::random_device{}()),
      server_(io, DnsLimits(), responder_),
      acceptor_(io),
      pause_(io) {}

absl::Status LocalDns::Listen() {
  const boost::asio::ip::address ip = boost::asio::ip::make_address(address_.host);
  const boost::asio::ip::udp::endpoint udp_endpoint(ip, address_.port);
  const boost::asio::ip::tcp::endpoint tcp_endpoint(ip, address_.port);
  boost::asio::ip::udp::socket socket(acceptor_.get_executor());
  boost::system::error_code error;
  error = socket.open(udp_endpoint.protocol(), error);
  if (!error) error = socket.bind(udp_endpoint, error);
  if (!error) error = acceptor_.open(tcp_endpoint.protocol(), error);
  if (!error) error = acceptor_.set_option(boost::asio::socket_base::reuse_address(true), error);
  if (!error) error = acceptor_.bind(tcp_endpoint, error);
  if (!error) error = acceptor_.listen(kListenBacklog, error);
  if (error) {
    return absl::UnavailableError(absl::StrCat("cannot answer DNS on ", address_.host, ":", address_.port,
                                               ": ", error.message(), "; give it another address by dns: …"));
  }
  Accept();
  return server_.ServeUdp(std::move(socket));
}

void LocalDns::Accept() {
  acceptor_.async_accept(
      lifetime_.Guard([this](const boost::system::error_code& error, boost::asio::ip::tcp::socket socket) {
        if (!error) {
          server_.ServeTcp(std::move(socket));
          return Accept();
        }
        pause_.expires_after(kDnsAcceptPause);
        pause_.async_wait(lifetime_.Guard([this](const boost::system::error_code&) { Accept(); }));
      }));
}

bool LocalDns::Knows(const server::DnsSubject& subject) const {
  return subject.kind != server::DnsSubject::Kind::kService ||
         watched_.Knows(
             {absl::AsciiStrToLower(subject.name_space), absl::AsciiStrToLower(subject.service)}) ||
         watched_.Knows({subject.name_space, subject.service});
}

void LocalDns::Visit(const std::string& name_space, const std::string& service, const Visitor& visit) const {
  if (service.empty()) {
    for (const WatchConfig& each : watched_.Names()) {
      if (each.name_space == name_space) Visit(name_space, each.service, visit);
    }
    return;
  }
  const std::shared_ptr<const client::ServiceState> state = watched_.StateOf({name_space, service});
  if (state == nullptr) return;
  for (const v1::Instance& instance : state->instances) {
    if (!visit(instance)) return;
  }
}

}  // namespace cairn::agent
