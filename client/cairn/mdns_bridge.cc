#include "client/cairn/mdns_bridge.h"

#include <pthread.h>

#include <array>
#include <csignal>
#include <map>
#include <memory>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "boost/asio/io_context.hpp"
#include "boost/asio/ip/udp.hpp"
#include "common/host_routes.h"
#include "common/mdns/cluster_records.h"
#include "common/mdns/lookup.h"

namespace cairn::client {
namespace {

// Every user of the machine can ask, so the bridge limits what it keeps and sends.
constexpr size_t kMostBridgedNames = 32;
constexpr size_t kMostAskersOfName = 64;

class MdnsBridge {
 public:
  using Udp = boost::asio::ip::udp;

  explicit MdnsBridge(std::string cluster) : cluster_(std::move(cluster)), socket_(io_) {}

  // Returns the bridge's address.
  absl::StatusOr<std::string> Listen() {
    Udp::endpoint address(boost::asio::ip::address_v4::loopback(), 0);
    boost::system::error_code error;
    error = socket_.open(Udp::v4(), error);
    if (!error) error = socket_.bind(address, error);
    if (!error) address = socket_.local_endpoint(error);
    if (error)
      return absl::UnavailableError("--discovery-mdns needs a UDP port on loopback: " + error.message());
    return absl::StrCat("127.0.0.1:", address.port());
  }

  void Run() {
    AwaitQuestion();
    io_.run();
  }

 private:
  struct Asker {
    Udp::endpoint address;
    server::DnsQuery query;
  };

  void AwaitQuestion() {
    socket_.async_receive_from(boost::asio::buffer(buffer_), source_,
                               [this](const boost::system::error_code& error, size_t size) {
                                 if (!error) Take({source_, server::ParseDnsQuery({buffer_.data(), size})});
                                 AwaitQuestion();
                               });
  }

  void Take(const Asker& asker) {
    if (asker.query.verdict != server::DnsQuery::Verdict::kQuery) return;
    const std::optional<std::string> member =
        mdns::MemberOfHost(absl::AsciiStrToLower(absl::StrJoin(asker.query.name, ".")), cluster_);
    if (!member) return Reply(asker, server::DnsCode::kNameError, {});
    if (asker.query.type != server::DnsType::kA) return Reply(asker, server::DnsCode::kNoError, {});
    const std::string name = mdns::NameOfMember(*member, cluster_);
    if (!waiting_.contains(name)) {
      if (waiting_.size() >= kMostBridgedNames) return;
      mdns::LookUp(io_, {name, server::DnsType::kA}, {},
                   [this, name](const mdns::Found& found) { Answer(name, found); });
    }
    if (waiting_[name].size() < kMostAskersOfName) waiting_[name].push_back(asker);
  }

  void Answer(const std::string& name, const mdns::Found& found) {
    std::vector<boost::asio::ip::address_v4> addresses;
    if (found.ok()) addresses = mdns::AddressesOf(*found, name);
    if (addresses.empty()) addresses = {boost::asio::ip::make_address_v4(kAddressOfSilentHost)};
    for (const Asker& asker : waiting_[name]) Reply(asker, server::DnsCode::kNoError, addresses);
    waiting_.erase(name);
  }

  void Reply(const Asker& asker, server::DnsCode code,
             const std::vector<boost::asio::ip::address_v4>& addresses) {
    constexpr size_t kMostAddresses = 16;  // They must fit into a datagram, because the bridge has no TCP.
    server::DnsAnswer answer;
    answer.code = code;
    for (const auto& address : addresses) {
      if (answer.answers.size() < kMostAddresses)
        answer.answers.push_back(
            {asker.query.name, server::DnsType::kA, /*ttl_s=*/0, server::DnsAddressData(address)});
    }
    boost::system::error_code ignored;
    socket_.send_to(
        boost::asio::buffer(server::RenderDnsAnswer(asker.query, answer, server::kDnsPlainUdpBytes)),
        asker.address, 0, ignored);
  }

  const std::string cluster_;
  boost::asio::io_context io_;
  Udp::socket socket_;
  Udp::endpoint source_;
  std::array<char, server::kDnsPlainUdpBytes> buffer_{};
  std::map<std::string, std::vector<Asker>> waiting_;  // by the name that is being looked up
};

}  // namespace

absl::Status StartMdnsBridge(const std::string& cluster) {
  auto bridge = std::make_unique<MdnsBridge>(cluster);
  const absl::StatusOr<std::string> address = bridge->Listen();
  if (!address.ok()) return address.status();
  RouteHosts(mdns::HostOfMember("", cluster), *address);
  std::thread([bridge = std::move(bridge)] {
    // Commands wait for signals on threads of their own.
    sigset_t all;
    sigfillset(&all);
    for (const int fault : {SIGSEGV, SIGBUS, SIGILL, SIGFPE})
      sigdelset(&all, fault);  // A crash needs its report.
    pthread_sigmask(SIG_BLOCK, &all, nullptr);
    bridge->Run();
  }).detach();
  return absl::OkStatus();
}

}  // namespace cairn::client
