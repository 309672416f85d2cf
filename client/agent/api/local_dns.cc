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
// Keeps the count of all changes apart from the versions of single services.
constexpr uint64_t kAnyService = uint64_t{1} << 63U;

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

WatchConfig InLowerCase(const server::DnsSubject& subject) {
  return {absl::AsciiStrToLower(subject.name_space), absl::AsciiStrToLower(subject.service)};
}

}  // namespace

LocalDns::LocalDns(boost::asio::io_context& io, const DnsConfig& config, const WatchedServices& watched,
                   ConsulListener* consul)
    : address_(config.listen),
      watched_(watched),
      consul_(consul),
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

bool LocalDns::IsWatched(const server::DnsSubject& subject) const {
  return watched_.Knows(InLowerCase(subject)) || watched_.Knows({subject.name_space, subject.service});
}

// As in the responder, the query's own spelling counts only if the name in lower case has no instances.
bool LocalDns::Fetch(const server::DnsSubject& subject) {
  if (consul_ == nullptr || subject.kind != server::DnsSubject::Kind::kService || IsWatched(subject))
    return false;
  if (consul_->Fetch(InLowerCase(subject))) return true;
  const FetchedService lower = consul_->Find(InLowerCase(subject));
  return lower.list != nullptr && lower.list->instances().empty() &&
         consul_->Fetch({subject.name_space, subject.service});
}

void LocalDns::UpdateDatacenter(std::string* name) const {
  if (consul_ != nullptr) consul_->UpdateDatacenter(name);
}

bool LocalDns::Knows(const server::DnsSubject& subject) const {
  if (subject.kind != server::DnsSubject::Kind::kService || IsWatched(subject)) return true;
  if (consul_ == nullptr) return false;
  const FetchedService lower = consul_->Find(InLowerCase(subject));
  return lower.list != nullptr && (!lower.list->instances().empty() ||
                                   consul_->Find({subject.name_space, subject.service}).list != nullptr);
}

LocalDns::Version LocalDns::VersionOf(const std::string& name_space, const std::string& service) const {
  const std::shared_ptr<const client::ServiceState> state = watched_.StateOf({name_space, service});
  const uint64_t watched =
      service.empty() || state == nullptr ? kAnyService | changes_ : state->instances.version();
  return {watched, consul_ == nullptr ? 0 : consul_->Find({name_space, service}).version};
}

void LocalDns::Visit(const std::string& name_space, const std::string& service, const Visitor& visit) const {
  if (service.empty()) {
    for (const WatchConfig& each : watched_.Names()) {
      if (each.name_space == name_space) Visit(name_space, each.service, visit);
    }
    return;
  }
  const std::shared_ptr<const client::ServiceState> state = watched_.StateOf({name_space, service});
  const auto visit_all = [&visit](const auto& instances) {
    for (const v1::Instance& instance : instances) {
      if (!visit(instance)) return;
    }
  };
  if (state != nullptr) return visit_all(state->instances);
  const FetchedService fetched = consul_ == nullptr ? FetchedService() : consul_->Find({name_space, service});
  if (fetched.list != nullptr) visit_all(fetched.list->instances());
}

}  // namespace cairn::agent
