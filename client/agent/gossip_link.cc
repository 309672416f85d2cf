#include "client/agent/gossip_link.h"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <optional>
#include <random>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "client/agent/gossip_record.h"
#include "client/gossip/wire.h"
#include "client/snapshot_envelope.h"

namespace cairn::agent {
namespace {

using boost::asio::ip::udp;
using gossip::Millis;

constexpr Millis kLongestWaitForChecks = 2 * gossip::kSecond;
constexpr Millis kLookupInterval = 30 * gossip::kSecond;
constexpr Millis kLookupIntervalWhileAlone = 2 * gossip::kSecond;
constexpr Millis kSaveInterval = 2 * gossip::kSecond;
constexpr Millis kFirstAloneWarning = 5 * gossip::kSecond;
constexpr size_t kRememberedPeers = 32;
constexpr int kGossipReceiveBufferBytes = 1 << 20;
constexpr client::SnapshotFormat kPeersFormat{"CAIRNGPE", 1, "list of peers"};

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

std::string JoinKey(const HostPort& address) { return absl::StrCat(address.host, ":", address.port); }

}  // namespace

GossipLink::GossipLink(boost::asio::io_context& io, AgentLog& log, const GossipConfig& config,
                       const std::string& snapshot_dir, std::function<void()> on_change)
    : log_(log),
      config_(config),
      peers_file_(snapshot_dir.empty() ? "" : snapshot_dir + "/peers.gossip"),
      on_change_(std::move(on_change)),
      started_at_(BootTime()),
      seal_(config.id, config.keys),
      node_(NodeOptionsOf(config), started_at_),
      pool_(log),
      socket_(io),
      resolver_(io),
      tick_timer_(io),
      stop_timer_(io),
      next_alone_warning_(started_at_ + kFirstAloneWarning) {}

absl::Status GossipLink::Listen() {
  boost::system::error_code error;
  const udp::endpoint endpoint(boost::asio::ip::make_address(config_.listen.host, error),
                               config_.listen.port);
  if (!error) socket_.open(endpoint.protocol(), error);
  if (!error) socket_.bind(endpoint, error);
  if (!error) socket_.non_blocking(true, error);
  if (error) {
    return absl::UnavailableError(absl::StrCat("cannot gossip on ", JoinKey(config_.listen), ": ",
                                               error.message(), "; give gossip another listen: …"));
  }
  // The kernel lowers the size to its own limit.
  socket_.set_option(udp::socket::receive_buffer_size(kGossipReceiveBufferBytes), error);
  LoadPeers();
  ResolveJoin();
  pool_.Update(node_);
  ScheduleTick();
  log_.Info("gossiping", {{"address", config_.id}});
  return absl::OkStatus();
}

void GossipLink::Apply(const GossipConfig& config) {
  config_ = config;
  seal_.SetKeys(config.keys);
  ResolveJoin();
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
  node_.Tick(now);
  Flush();
  if (now >= next_lookup_) ResolveJoin();
  if (peers_changed_ && now >= next_save_) SavePeers();
  if (now >= next_alone_warning_ && !node_.ready() && !config_.join.empty() &&
      node_.table().peer_count() == 0) {
    log_.Warn("no agent under join answers: check the addresses, the key, and that UDP passes both ways");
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
  if (!pool_.Update(node_)) return;
  peers_changed_ = true;
  on_change_();
}

void GossipLink::ResolveJoin() {
  next_lookup_ = BootTime() + (node_.table().peer_count() == 0 ? kLookupIntervalWhileAlone : kLookupInterval);
  const bool is_looking_up = lookups_ > 0;
  for (const HostPort& address : config_.join) {
    if (std::optional<std::string> id = gossip::IdOf({address.host, address.port})) {
      resolved_[JoinKey(address)] = {*std::move(id)};
      continue;
    }
    if (is_looking_up) continue;
    ++lookups_;
    const udp protocol = config_.id.starts_with('[') ? udp::v6() : udp::v4();
    resolver_.async_resolve(
        protocol, address.host, absl::StrCat(address.port), udp::resolver::numeric_service,
        [this, address, alive = std::weak_ptr<bool>(alive_)](const boost::system::error_code& error,
                                                             const udp::resolver::results_type& results) {
          if (alive.expired()) return;
          --lookups_;
          if (error) return;  // The last addresses stay.
          std::vector<std::string> ids;
          for (const auto& result : results) {
            std::optional<std::string> id =
                gossip::IdOf({result.endpoint().address().to_string(), address.port});
            if (id) ids.push_back(*std::move(id));
          }
          std::ranges::sort(ids);
          resolved_[JoinKey(address)] = std::move(ids);
          UpdateContacts();
        });
  }
  UpdateContacts();
}

void GossipLink::UpdateContacts() {
  std::vector<std::string> join;
  for (const HostPort& address : config_.join) {
    const std::vector<std::string>& ids = resolved_[JoinKey(address)];
    join.insert(join.end(), ids.begin(), ids.end());
    // Flush sends nothing to a name. It stays in the list, so that the node does not take itself for the
    // first.
    if (ids.empty()) join.push_back(JoinKey(address));
  }
  node_.SetContacts(std::move(join), saved_peers_);
}

void GossipLink::LoadPeers() {
  if (peers_file_.empty()) return;
  const absl::StatusOr<client::SnapshotEnvelope> file =
      client::ReadSnapshotEnvelope(peers_file_, kPeersFormat, "");
  if (file.ok()) {
    saved_peers_ = absl::StrSplit(file->content, '\n', absl::SkipEmpty());
  } else if (!absl::IsNotFound(file.status())) {
    log_.Warn("the list of peers cannot be read, and will be written again", {{"file", peers_file_}});
  }
}

void GossipLink::SavePeers() {
  peers_changed_ = false;
  next_save_ = BootTime() + kSaveInterval;
  std::vector<std::string> peers;
  // Lost peers fill the free places, because they may return while this agent is down.
  for (const bool live : {true, false}) {
    node_.table().ForEach([&](const gossip::Member& member) {
      if (member.IsLive() == live && member.id != config_.id && peers.size() < kRememberedPeers)
        peers.push_back(member.id);
    });
  }
  std::ranges::sort(peers);
  if (peers_file_.empty() || peers.empty() || peers == saved_peers_) return;
  saved_peers_ = std::move(peers);
  const absl::Status saved = client::WriteSnapshotEnvelope(
      peers_file_, kPeersFormat, {absl::Now(), "", absl::StrJoin(saved_peers_, "\n")});
  if (!saved.ok()) log_.Warn("the list of peers cannot be written", {{"error", saved}});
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
