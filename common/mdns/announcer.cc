#include "common/mdns/announcer.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "absl/strings/str_cat.h"
#include "boost/asio/ip/multicast.hpp"
#include "boost/asio/ip/udp.hpp"
#include "boost/asio/ip/unicast.hpp"
#include "common/mdns/interfaces.h"

namespace cairn::mdns {
namespace {

using boost::asio::ip::udp;
using Clock = std::chrono::steady_clock;

// Answers wait for the next tick. That spreads the answers of many machines over 100 ms, as RFC 6762 asks.
constexpr std::chrono::milliseconds kTickInterval{100};
constexpr std::chrono::seconds kInterfaceInterval{2};
constexpr int kHops = 255;

udp::endpoint Group() { return {boost::asio::ip::address_v4({224, 0, 0, 251}), kPort}; }

template <typename Value>
boost::system::error_code SetIpOption(udp::socket& socket, int option, const Value& value) {
  if (setsockopt(socket.native_handle(), IPPROTO_IP, option, &value, sizeof value) == 0) return {};
  return {errno, boost::system::system_category()};
}

}  // namespace

// The socket and the responder of one interface.
class Announcer::Link : public std::enable_shared_from_this<Link> {
 public:
  Link(boost::asio::io_context& io, Interface interface) : interface_(std::move(interface)), socket_(io) {}

  boost::system::error_code Open() {
    ip_mreqn membership{};
    membership.imr_multiaddr.s_addr = htonl(Group().address().to_v4().to_uint());
    membership.imr_address.s_addr = htonl(interface_.addresses.front().own.to_uint());
    membership.imr_ifindex = interface_.index;
    boost::system::error_code error;
    error = socket_.open(udp::v4(), error);
    if (!error) error = socket_.set_option(udp::socket::reuse_address(true), error);
    // A socket on 0.0.0.0 would take the unicast queries that are meant for Avahi.
    if (!error) error = socket_.bind(Group(), error);
    if (!error) error = SetIpOption(socket_, IP_MULTICAST_ALL, 0);  // only this interface's packets
    if (!error) error = SetIpOption(socket_, IP_ADD_MEMBERSHIP, membership);
    if (!error) error = SetIpOption(socket_, IP_MULTICAST_IF, membership);  // needs no multicast route
    if (!error) error = socket_.set_option(boost::asio::ip::multicast::hops(kHops), error);
    if (!error) error = socket_.set_option(boost::asio::ip::unicast::hops(kHops), error);
    if (!error) error = socket_.non_blocking(true, error);
    if (!error) AwaitQuery();
    return error;
  }

  const Interface& interface() const { return interface_; }

  void Set(const std::set<Record>& records) {
    responder_.Set(records, Clock::now());
    SendDue();
  }

  void SendDue() {
    for (const std::string& packet : responder_.TakeDue(Clock::now())) Send(packet, Group());
  }

 private:
  void AwaitQuery() {
    socket_.async_wait(udp::socket::wait_read,
                       [weak = weak_from_this()](const boost::system::error_code& error) {
                         const std::shared_ptr<Link> self = weak.lock();
                         if (self == nullptr || error) return;
                         self->ReadQuery();
                         self->AwaitQuery();
                       });
  }

  void ReadQuery() {
    udp::endpoint source;
    boost::system::error_code error;
    const size_t size = socket_.receive_from(boost::asio::buffer(buffer_), source, 0, error);
    const std::optional<Query> query = error ? std::nullopt : ParseQuery({buffer_.data(), size});
    if (!query) return;
    if (source.port() == kPort) return responder_.Receive(*query, Clock::now());
    // A forged source must not direct answers to another network.
    if (!interface_.Reaches(source.address().to_v4())) return;
    const std::string answer = responder_.AnswerOneShot(*query, Clock::now());
    if (!answer.empty()) Send(answer, source);
  }

  // A packet that the kernel refuses is lost like one on the network.
  void Send(const std::string& packet, const udp::endpoint& to) {
    boost::system::error_code ignored;
    socket_.send_to(boost::asio::buffer(packet), to, 0, ignored);
  }

  const Interface interface_;
  udp::socket socket_;
  Responder responder_;
  std::array<char, kLargestQueryBytes + 1> buffer_{};
};

Announcer::Announcer(boost::asio::io_context& io, Logger& log, std::string interface)
    : io_(io), log_(log), interface_(std::move(interface)), timer_(io) {
  Tick();
}

Announcer::~Announcer() = default;

void Announcer::Set(std::set<Record> records) {
  if (records == records_) return;
  records_ = std::move(records);
  for (const auto& [name, link] : links_) link->Set(records_);
}

void Announcer::Tick() {
  if (Clock::now() >= next_update_) {
    next_update_ = Clock::now() + kInterfaceInterval;
    const std::string before = std::exchange(trouble_, UpdateLinks());
    if (!trouble_.empty() && trouble_ != before)
      log_.Warn("cannot announce by multicast, trying again", {{"reason", trouble_}});
  }
  for (const auto& [name, link] : links_) link->SendDue();
  timer_.expires_after(kTickInterval);
  timer_.async_wait([this, alive = std::weak_ptr<bool>(alive_)](const boost::system::error_code& error) {
    if (!error && !alive.expired()) Tick();
  });
}

std::string Announcer::UpdateLinks() {
  absl::StatusOr<std::vector<Interface>> interfaces = ListInterfaces();
  if (!interfaces.ok()) return std::string(interfaces.status().message());
  std::erase_if(*interfaces,
                [this](const Interface& each) { return !interface_.empty() && each.name != interface_; });
  std::erase_if(links_, [&](const auto& each) {
    return std::ranges::find(*interfaces, each.second->interface()) == interfaces->end();
  });
  if (interfaces->empty()) {
    return absl::StrCat("no interface ", interface_, interface_.empty() ? "" : " ",
                        "is up with multicast and an IPv4 address");
  }
  std::string trouble;
  for (const Interface& interface : *interfaces) {
    if (links_.contains(interface.name)) continue;
    const auto link = std::make_shared<Link>(io_, interface);
    if (const boost::system::error_code error = link->Open()) {
      trouble = absl::StrCat("UDP port ", kPort, " of ", interface.name, ": ", error.message());
      continue;
    }
    log_.Info("announcing by multicast", {{"interface", interface.name}});
    link->Set(records_);
    links_[interface.name] = link;
  }
  return trouble;
}

}  // namespace cairn::mdns
