#include "common/mdns/announcer.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/str_cat.h"
#include "boost/asio/ip/udp.hpp"
#include "common/mdns/group.h"

namespace cairn::mdns {
namespace {

using boost::asio::ip::udp;
using Clock = std::chrono::steady_clock;

// Answers wait for the next tick. That spreads the answers of many machines over 100 ms, as RFC 6762 asks.
constexpr std::chrono::milliseconds kTickInterval{100};
constexpr std::chrono::seconds kInterfaceInterval{2};

}  // namespace

// The socket and the responder of one interface.
class Announcer::Link : public std::enable_shared_from_this<Link> {
 public:
  Link(boost::asio::io_context& io, Interface interface) : interface_(std::move(interface)), socket_(io) {}

  boost::system::error_code Open() {
    boost::system::error_code error = BindToGroup(socket_);
    if (!error) error = JoinGroup(socket_, interface_);
    if (!error) error = SendThrough(socket_, interface_);
    if (!error) AwaitQuery();
    return error;
  }

  const Interface& interface() const { return interface_; }

  void Set(std::set<Record> records) {
    if (records == records_) return;
    records_ = std::move(records);
    responder_.Set(records_, Clock::now());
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
  std::set<Record> records_;
  Responder responder_;
  std::array<char, kLargestPacketBytes + 1> buffer_{};
};

Announcer::Announcer(boost::asio::io_context& io, Logger& log, std::string interface)
    : io_(io), log_(log), interface_(std::move(interface)), timer_(io) {
  Tick();
}

Announcer::~Announcer() = default;

void Announcer::Set(std::set<Record> records) {
  SetByInterface([records = std::move(records)](const Interface&) { return records; });
}

void Announcer::SetByInterface(RecordsOf records_of) {
  records_of_ = std::move(records_of);
  for (const auto& [name, link] : links_) link->Set(records_of_(link->interface()));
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
  timer_.async_wait(lifetime_.Guard([this](const boost::system::error_code& error) {
    if (!error) Tick();
  }));
}

std::string Announcer::UpdateLinks() {
  absl::StatusOr<std::vector<Interface>> interfaces = ListInterfaces(interface_);
  if (!interfaces.ok()) return std::string(interfaces.status().message());
  std::erase_if(links_, [&](const auto& each) {
    return std::ranges::find(*interfaces, each.second->interface()) == interfaces->end();
  });
  if (interfaces->empty()) return NoInterfaceText(interface_);
  std::string trouble;
  for (const Interface& interface : *interfaces) {
    if (links_.contains(interface.name)) continue;
    const auto link = std::make_shared<Link>(io_, interface);
    if (const boost::system::error_code error = link->Open()) {
      trouble = absl::StrCat("UDP port ", kPort, " of ", interface.name, ": ", error.message());
      continue;
    }
    log_.Info("announcing by multicast", {{"interface", interface.name}});
    if (records_of_ != nullptr) link->Set(records_of_(interface));
    links_[interface.name] = link;
  }
  return trouble;
}

}  // namespace cairn::mdns
