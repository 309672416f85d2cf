#include "client/agent/pool/gossip_link.h"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <optional>
#include <random>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "client/agent/pool/gossip_record.h"
#include "client/gossip/wire.h"

namespace cairn::agent {
namespace {

using boost::asio::ip::udp;
using gossip::Millis;

constexpr Millis kLongestWaitForChecks = 2 * gossip::kSecond;
constexpr Millis kFirstAloneWarning = 6 * gossip::kSecond;  // the first agent of a pool is ready by then
constexpr int kGossipReceiveBufferBytes = 1 << 20;

// Unlike the steady clock, this one counts the time in which the machine sleeps.
Millis BootTime() {
  timespec time{};
  clock_gettime(CLOCK_BOOTTIME, &time);
  return Millis{time.tv_sec} * gossip::kSecond + time.tv_nsec / 1'000'000;
}

gossip::NodeOptions NodeOptionsOf(const GossipConfig& config) {
  std::random_device device;
  return {.id = config.id,
          .seed = uint64_t{device()} << 32 | device(),
          .first_version = static_cast<uint64_t>(std::max<int64_t>(1, absl::ToUnixMillis(absl::Now())))};
}

}  // namespace

GossipLink::GossipLink(boost::asio::io_context& io, AgentLog& log, const GossipConfig& config,
                       const std::string& snapshot_dir, std::function<void()> on_change)
    : log_(log),
      config_(config),
      on_change_(std::move(on_change)),
      started_at_(BootTime()),
      seal_(config.id, config.keys),
      node_(NodeOptionsOf(config), started_at_),
      pool_(log),
      contacts_(io, log, node_, snapshot_dir),
      socket_(io),
      tick_timer_(io),
      stop_timer_(io),
      next_alone_warning_(started_at_ + kFirstAloneWarning) {}

absl::Status GossipLink::Listen() {
  boost::system::error_code error;
  const udp::endpoint endpoint(boost::asio::ip::make_address(config_.listen.host, error),
                               config_.listen.port);
  if (!error) error = socket_.open(endpoint.protocol(), error);
  if (!error) error = socket_.bind(endpoint, error);
  if (!error) error = socket_.non_blocking(true, error);
  if (error) {
    return absl::UnavailableError(absl::StrCat("cannot gossip on ", config_.listen.host, ":",
                                               config_.listen.port, ": ", error.message(),
                                               "; give gossip another listen: …"));
  }
  // The kernel lowers the size to its own limit.
  error = socket_.set_option(udp::socket::receive_buffer_size(kGossipReceiveBufferBytes), error);
  pool_.Update(node_);
  ScheduleTick();
  log_.Info("gossiping", {{"address", config_.id}});
  return absl::OkStatus();
}

void GossipLink::Apply(const GossipConfig& config, const std::optional<MdnsConfig>& mdns) {
  config_ = config;
  seal_.SetKeys(config.keys);
  contacts_.Apply(config, mdns);
}

void GossipLink::Announce(const std::vector<v1::Instance>& instances) {
  node_.SetRecord(EncodeRecord(instances), BootTime());
  const auto is_starting = [](const v1::Instance& each) {
    return each.state() == v1::INSTANCE_STATE_STARTING;
  };
  if (std::ranges::none_of(instances, is_starting)) BeginGossip();
  Flush();
}

void GossipLink::BeginGossip() {
  if (!std::exchange(is_gossiping_, true)) AwaitDatagram();
}

void GossipLink::Stop(bool leave, std::function<void()> done) {
  if (leave) node_.Leave(BootTime());
  Flush();
  stop_timer_.expires_after(std::chrono::milliseconds(gossip::kLeaveTime));
  stop_timer_.async_wait([done = std::move(done)](const boost::system::error_code& error) {
    if (!error) done();
  });
}

void GossipLink::ScheduleTick() {
  tick_timer_.expires_after(std::chrono::milliseconds(gossip::kTickInterval));
  tick_timer_.async_wait([this, alive = std::weak_ptr<bool>(alive_)](const boost::system::error_code& error) {
    if (error || alive.expired()) return;
    Tick();
    ScheduleTick();
  });
}

void GossipLink::Tick() {
  const Millis now = BootTime();
  if (now - started_at_ >= kLongestWaitForChecks) BeginGossip();
  if (!is_gossiping_) return;
  contacts_.Tick(now);
  node_.Tick(now);
  Flush();
  if (now >= next_alone_warning_ && !node_.ready() && node_.table().peer_count() == 0) {
    log_.Warn("no other agent answers: check join, the key, and that UDP passes both ways");
    next_alone_warning_ = now + gossip::kMinute;
  }
}

void GossipLink::AwaitDatagram() {
  socket_.async_receive_from(
      boost::asio::buffer(buffer_), source_,
      [this, alive = std::weak_ptr<bool>(alive_)](const boost::system::error_code& error, size_t size) {
        if (alive.expired()) return;
        if (!error) Take({buffer_.data(), size});
        AwaitDatagram();
      });
}

void GossipLink::Take(std::string_view datagram) {
  std::string bytes;
  const gossip::Seal::Verdict verdict = seal_.Open(datagram, &bytes);
  if (verdict == gossip::Seal::Verdict::kReplay) {
    ++counts_.replayed_datagrams;
    return;
  }
  const Millis now = BootTime();
  const std::optional<gossip::Message> message =
      verdict == gossip::Seal::Verdict::kAccepted ? gossip::ParseMessage(bytes) : std::nullopt;
  if (message) {
    ++counts_.received_datagrams;
    node_.Receive(*message, now);
    return Flush();
  }
  ++counts_.unreadable_datagrams;
  if (now < next_datagram_warning_) return;
  next_datagram_warning_ = now + gossip::kMinute;
  log_.Warn(
      "a datagram cannot be read: its sender needs this agent's key, and must send to the advertised address",
      {{"from", source_.address().to_string()}, {"advertised", config_.id}});
}

void GossipLink::Flush() {
  for (const gossip::Outgoing& outgoing : node_.TakeOutgoing()) {
    const std::optional<gossip::AgentAddress> to = gossip::ParseId(outgoing.to);
    if (!to) continue;
    const std::string datagram = seal_.Close(outgoing.message.SerializeAsString(), outgoing.to);
    // A datagram that the kernel refuses is lost like one on the network.
    boost::system::error_code error;
    const udp::endpoint endpoint(boost::asio::ip::make_address(to->ip, error), to->port);
    counts_.sent_bytes += socket_.send_to(boost::asio::buffer(datagram), endpoint, 0, error);
    counts_.sent_datagrams += error ? 0 : 1;
  }
  if (pool_.Update(node_)) on_change_();
}

client::Json GossipLink::Report() const {
  client::Json report = pool_.Report();
  report["sent_datagrams"] = counts_.sent_datagrams;
  report["sent_bytes"] = counts_.sent_bytes;
  report["received_datagrams"] = counts_.received_datagrams;
  report["unreadable_datagrams"] = counts_.unreadable_datagrams;
  report["replayed_datagrams"] = counts_.replayed_datagrams;
  return report;
}

}  // namespace cairn::agent
