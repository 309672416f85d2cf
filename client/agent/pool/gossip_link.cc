#include "client/agent/pool/gossip_link.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <random>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "client/agent/shared/boot_time.h"
#include "client/gossip/wire.h"

namespace cairn::agent {
namespace {

using boost::asio::ip::udp;
using gossip::Millis;

constexpr Millis kLongestWaitForChecks = 2 * gossip::kSecond;
constexpr Millis kProblemAfter = 6 * gossip::kSecond;  // the first agent of a pool is ready by then
constexpr Millis kLongestWarningPause = 60 * gossip::kMinute;
constexpr Millis kAddressCheckInterval = 2 * gossip::kSecond;
constexpr int kGossipReceiveBufferBytes = 1 << 20;

bool UsesIpv6(const GossipConfig& config) { return config.listen.host.find(':') != std::string::npos; }

// A node needs an id. It sends nothing under the loopback address that it has until the real one is found.
gossip::NodeOptions NodeOptionsOf(const GossipConfig& config) {
  std::random_device device;
  return {.id = config.id.empty()
                    ? absl::StrCat(UsesIpv6(config) ? "[::1]:" : "127.0.0.1:", config.listen.port)
                    : config.id,
          .seed = uint64_t{device()} << 32 | device(),
          .first_version = static_cast<uint64_t>(std::max<int64_t>(1, absl::ToUnixMillis(absl::Now())))};
}

// Returns the IP address of some agent that has not left, or an empty text.
std::string AddressOfPeer(const gossip::Table& table) {
  for (const gossip::Table::Bucket& bucket : table.buckets()) {
    for (const auto& [id, member] : bucket) {
      if (&member != &table.self() && member.state != gossip::LEFT)
        return gossip::ParseId(id).value_or(gossip::AgentAddress()).ip;
    }
  }
  return "";
}

std::vector<uint32_t> ShortFingerprintsOf(const std::vector<gossip::Key>& keys) {
  std::vector<uint32_t> fingerprints(keys.size());
  std::ranges::transform(keys, fingerprints.begin(), [](const gossip::Key& key) {
    return static_cast<uint32_t>(std::stoul(gossip::FingerprintOf(key).substr(0, 8), nullptr, 16));
  });
  return fingerprints;
}

}  // namespace

GossipLink::GossipLink(boost::asio::io_context& io, AgentLog& log, const AgentConfig& config,
                       const GossipConfig& gossip, std::function<void()> on_change,
                       std::function<void()> on_move)
    : log_(log),
      config_(gossip),
      id_(gossip.id),
      on_change_(std::move(on_change)),
      on_move_(std::move(on_move)),
      started_at_(BootTime()),
      seal_(gossip.id, gossip.keys),
      node_(NodeOptionsOf(gossip), started_at_),
      pool_(log,
            config.has_cluster ? GossipPool::EqualIds::kOneInstance : GossipPool::EqualIds::kTwoInstances),
      contacts_(io, log, node_, config.snapshot_dir),
      socket_(io),
      tick_timer_(io),
      stop_timer_(io),
      next_problem_warning_(started_at_ + kProblemAfter) {}

absl::Status GossipLink::Listen() {
  boost::system::error_code error;
  const udp::endpoint endpoint(boost::asio::ip::make_address(config_.listen.host, error),
                               config_.listen.port);
  if (!error) error = socket_.open(endpoint.protocol(), error);
  if (!error) error = socket_.bind(endpoint, error);
  if (!error) error = socket_.non_blocking(true, error);
  if (error) {
    return absl::UnavailableError(absl::StrCat(
        "cannot gossip on ", config_.listen.host, ":", config_.listen.port, ": ", error.message(),
        "; give gossip another listen: …, or leave it out to find the address"));
  }
  // The kernel lowers the size to its own limit.
  error = socket_.set_option(udp::socket::receive_buffer_size(kGossipReceiveBufferBytes), error);
  pool_.Update(node_);
  ScheduleTick();
  if (!id_.empty()) log_.Info("gossiping", {{"address", id_}});
  return absl::OkStatus();
}

void GossipLink::Apply(const GossipConfig& config, const std::optional<MdnsConfig>& mdns) {
  config_ = config;
  interface_ = config.interface.empty() && mdns && config.join.empty() ? mdns->interface : config.interface;
  seal_.SetKeys(config.keys);
  contacts_.Apply(config, mdns);
  record_.keys = ShortFingerprintsOf(config.keys);
  Publish();
  UpdateAddress(BootTime());
}

std::string GossipLink::ip() const { return gossip::ParseId(id_).value_or(gossip::AgentAddress()).ip; }

void GossipLink::UpdateAddress(Millis now) {
  next_address_check_ = now + kAddressCheckInterval;
  if (!config_.id.empty() || is_stopping_) return;
  if (!IsAlone() && !node_.hears_nobody() && counts_.received_datagrams > received_before_move_)
    proven_ = own_;
  const absl::StatusOr<OwnAddress> found = FindOwnAddress({.is_ipv6 = UsesIpv6(config_),
                                                           .interface = interface_,
                                                           .needs_multicast = contacts_.browses(),
                                                           .join = contacts_.JoinAddresses(),
                                                           .peer = AddressOfPeer(node_.table()),
                                                           .current = own_.ip,
                                                           .proven = proven_.ip,
                                                           .proven_interface = proven_.interface});
  address_status_ = found.status();
  if (!found.ok() || found->ip == own_.ip) return;
  own_ = *found;
  received_before_move_ = counts_.received_datagrams;
  const std::string before = std::exchange(id_, gossip::IdOf({found->ip, config_.listen.port}).value_or(id_));
  log_.Info(before.empty() ? "gossiping" : "gossiping at a new address",
            {{"address", id_}, {"interface", found->interface}, {"reason", found->reason}});
  send_error_.clear();
  seal_.SetOwnId(id_);
  node_.Move(id_, now);
  contacts_.NoteMove();
  on_move_();
  Flush();
}

void GossipLink::Announce(std::vector<v1::Instance> instances) {
  const auto is_starting = [](const v1::Instance& each) {
    return each.state() == v1::INSTANCE_STATE_STARTING;
  };
  if (std::ranges::none_of(instances, is_starting)) BeginGossip();
  const std::set<std::string> logged = std::exchange(left_out_, {});
  for (const size_t fitting = CountFitting(instances); instances.size() > fitting; instances.pop_back()) {
    const v1::Instance& instance = instances.back();
    if (logged.contains(*left_out_.insert(absl::StrCat(instance.service(), "/", instance.id())).first))
      continue;
    log_.Warn("left out of gossip, because the agent's record is full: unregister instances that have ended",
              {{"service", instance.service()}, {"id", instance.id()}});
  }
  record_.instances = std::move(instances);
  Publish();
}

void GossipLink::AnnounceDeaths(std::vector<uint64_t> deaths) {
  if (std::exchange(record_.deaths, std::move(deaths)) != record_.deaths) Publish();
}

void GossipLink::Publish() {
  node_.SetRecord(EncodeRecord(record_), BootTime());
  Flush();
}

void GossipLink::BeginGossip() {
  if (!std::exchange(is_gossiping_, true)) AwaitDatagram();
}

void GossipLink::Stop(bool leave, std::function<void()> done) {
  is_stopping_ = true;
  if (leave) node_.Leave(BootTime());
  Flush();
  stop_timer_.expires_after(std::chrono::milliseconds(gossip::kLeaveTime));
  stop_timer_.async_wait([done = std::move(done)](const boost::system::error_code& error) {
    if (!error) done();
  });
}

void GossipLink::ScheduleTick() {
  tick_timer_.expires_after(std::chrono::milliseconds(gossip::kTickInterval));
  tick_timer_.async_wait(lifetime_.Guard([this](const boost::system::error_code& error) {
    if (error) return;
    Tick();
    ScheduleTick();
  }));
}

void GossipLink::Tick() {
  const Millis now = BootTime();
  if (now >= next_address_check_) UpdateAddress(now);
  if (now - started_at_ >= kLongestWaitForChecks) BeginGossip();
  if (is_gossiping_ && !id_.empty()) {
    contacts_.Tick(now);
    node_.Tick(now);
    Flush();
  }
  LogProblem(now);
}

bool GossipLink::IsAlone() const { return node_.table().peer_count() == 0; }

std::string GossipLink::Problem() const {
  if (!address_status_.ok()) return std::string(address_status_.message());
  if (BootTime() - started_at_ < kProblemAfter) return "";
  if (IsAlone() && !send_error_.empty()) {
    return absl::StrCat(
        "cannot send to ", send_error_,
        config_.id.empty() ? "" : "; without listen and advertise, the agent follows a new address");
  }
  std::string problem = IsAlone() ? contacts_.WhyAlone() : "";
  if (problem.empty() && node_.misses_remembered())
    return "most agents of the last run are missing, and the agent waits up to 15 minutes for them";
  return problem;
}

// The pause grows, because the only agent of a network is alone for good.
void GossipLink::LogProblem(Millis now) {
  if (!IsAlone() && node_.ready()) {
    next_problem_warning_ = now + gossip::kSecond;
    problem_warning_pause_ = gossip::kMinute;
  }
  if (now < next_problem_warning_) return;
  const std::string problem = Problem();
  next_problem_warning_ = now + (problem.empty() ? gossip::kSecond : problem_warning_pause_);
  if (problem.empty()) return;
  problem_warning_pause_ = std::min(2 * problem_warning_pause_, kLongestWarningPause);
  log_.Warn(IsAlone() ? "no other agent answers" : "the pool is incomplete", {{"reason", problem}});
}

void GossipLink::AwaitDatagram() {
  socket_.async_receive_from(boost::asio::buffer(buffer_), source_,
                             lifetime_.Guard([this](const boost::system::error_code& error, size_t size) {
                               if (!error) Take({buffer_.data(), size});
                               AwaitDatagram();
                             }));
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
      {{"from", source_.address().to_string()}, {"advertised", id_}});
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
    ++(error ? counts_.unsent_datagrams : counts_.sent_datagrams);
    send_error_ = error ? absl::StrCat(outgoing.to, ": ", error.message()) : "";
  }
  if (pool_.Update(node_)) on_change_();
}

client::Json GossipLink::Report() const {
  client::Json report = pool_.Report();
  report["address"] = id_;
  const std::string problem = Problem();
  report["alone"] = IsAlone() && !problem.empty();
  if (!problem.empty()) report["problem"] = problem;
  report["record_bytes"] = node_.table().self().size;
  report["left_out"] = left_out_;
  report["unsent_datagrams"] = counts_.unsent_datagrams;
  report["sent_datagrams"] = counts_.sent_datagrams;
  report["sent_bytes"] = counts_.sent_bytes;
  report["received_datagrams"] = counts_.received_datagrams;
  report["unreadable_datagrams"] = counts_.unreadable_datagrams;
  report["replayed_datagrams"] = counts_.replayed_datagrams;
  return report;
}

}  // namespace cairn::agent
