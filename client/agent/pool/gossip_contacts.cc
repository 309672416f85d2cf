#include "client/agent/pool/gossip_contacts.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "client/agent/pool/pool_records.h"
#include "client/gossip/wire.h"
#include "client/snapshot_envelope.h"
#include "common/mdns/lookup.h"

namespace cairn::agent {
namespace {

constexpr gossip::Millis kLookupInterval = 30 * gossip::kSecond;
constexpr gossip::Millis kLookupIntervalWhileAlone = 2 * gossip::kSecond;
// Every agent answers each query. With this pause for each peer, a whole pool asks once in about five
// seconds.
constexpr gossip::Millis kBrowsePausePerPeer = 5 * gossip::kSecond;
constexpr gossip::Millis kSaveInterval = 2 * gossip::kSecond;
constexpr gossip::Millis kSaveIntervalAfterError = gossip::kMinute;
constexpr size_t kRememberedPeers = 32;
constexpr client::SnapshotFormat kPeersFormat{"CAIRNGPE", 1, "list of peers"};

std::string NameAndPort(const HostPort& address) { return absl::StrCat(address.host, ":", address.port); }

}  // namespace

GossipContacts::GossipContacts(boost::asio::io_context& io, AgentLog& log, gossip::Node& node,
                               const std::string& snapshot_dir)
    : io_(io),
      log_(log),
      node_(node),
      peers_file_(snapshot_dir.empty() ? "" : snapshot_dir + "/peers.gossip"),
      resolver_(io) {
  if (peers_file_.empty()) return;
  const absl::StatusOr<client::SnapshotEnvelope> file =
      client::ReadSnapshotEnvelope(peers_file_, kPeersFormat, "");
  if (file.ok()) {
    saved_peers_ = absl::StrSplit(file->content, '\n', absl::SkipEmpty());
  } else if (!absl::IsNotFound(file.status())) {
    log_.Warn("the list of peers cannot be read, and will be written again", {{"file", peers_file_}});
  }
}

void GossipContacts::Apply(const GossipConfig& config, const std::optional<MdnsConfig>& mdns) {
  join_ = config.join;
  pool_name_ = mdns && join_.empty() ? NameOfPool(config.keys.front()) : "";
  interface_ = mdns ? mdns->interface : "";
  next_lookup_ = 0;
  UpdateNode();
}

void GossipContacts::Tick(gossip::Millis now) {
  if (now >= next_lookup_ && running_lookups_ == 0) {
    next_lookup_ = now + (node_.table().peer_count() == 0 ? kLookupIntervalWhileAlone : kLookupInterval);
    for (const HostPort& address : join_) {
      if (!gossip::IdOf({address.host, address.port})) LookUp(address);
    }
  }
  // A pool keeps asking, so that two pools that began apart become one.
  const gossip::Millis pause = kLookupIntervalWhileAlone +
                               kBrowsePausePerPeer * static_cast<gossip::Millis>(node_.table().peer_count());
  if (!pool_name_.empty() && (!browsed_at_ || now >= *browsed_at_ + pause)) {
    browsed_at_ = now;
    Browse();
  }
  if (now >= next_save_ && !peers_file_.empty() && node_.table().peer_count() > 0) {
    next_save_ = now + (SavePeers() ? kSaveInterval : kSaveIntervalAfterError);
  }
}

void GossipContacts::LookUp(const HostPort& address) {
  using boost::asio::ip::udp;
  ++running_lookups_;
  const udp protocol = node_.table().self().id.starts_with('[') ? udp::v6() : udp::v4();
  resolver_.async_resolve(
      protocol, address.host, absl::StrCat(address.port), udp::resolver::numeric_service,
      [this, address, alive = std::weak_ptr<bool>(alive_)](const boost::system::error_code& error,
                                                           const udp::resolver::results_type& results) {
        if (alive.expired()) return;
        --running_lookups_;
        if (error) return;  // The last addresses stay.
        std::vector<std::string> ids;
        for (const auto& result : results) {
          std::optional<std::string> id =
              gossip::IdOf({result.endpoint().address().to_string(), address.port});
          if (id) ids.push_back(*std::move(id));
        }
        std::ranges::sort(ids);
        resolved_[NameAndPort(address)] = std::move(ids);
        UpdateNode();
      });
}

void GossipContacts::Browse() {
  mdns::LookUp(io_, {pool_name_, server::DnsType::kPtr}, interface_,
               [this, pool = pool_name_, alive = std::weak_ptr<bool>(alive_)](const mdns::Found& found) {
                 if (alive.expired() || !found.ok()) return;  // The announcer logs a missing interface.
                 browsed_ = AgentsIn(*found, pool);
                 UpdateNode();
               });
}

void GossipContacts::UpdateNode() {
  std::vector<std::string> join;
  if (!pool_name_.empty()) join = browsed_;
  for (const HostPort& address : join_) {
    const std::vector<std::string>& ids = resolved_[NameAndPort(address)];
    join.insert(join.end(), ids.begin(), ids.end());
    // Nothing is sent to an unresolved name. It is listed, so that the node does not take itself for the
    // first.
    if (ids.empty())
      join.push_back(gossip::IdOf({address.host, address.port}).value_or(NameAndPort(address)));
  }
  node_.SetContacts(std::move(join), saved_peers_);
}

bool GossipContacts::SavePeers() {
  const gossip::Table& table = node_.table();
  std::vector<std::string> peers;
  // Lost peers fill the free places, because they may return while this agent is down.
  for (const bool live : {true, false}) {
    table.ForEach([&](const gossip::Member& member) {
      if (member.IsLive() == live && &member != &table.self() && peers.size() < kRememberedPeers)
        peers.push_back(member.id);
    });
  }
  std::ranges::sort(peers);
  if (peers == saved_peers_) return true;
  const absl::Status saved =
      client::WriteSnapshotEnvelope(peers_file_, kPeersFormat, {absl::Now(), "", absl::StrJoin(peers, "\n")});
  if (saved.ok()) {
    saved_peers_ = std::move(peers);
  } else {
    log_.Warn("the list of peers cannot be written", {{"error", saved}});
  }
  return saved.ok();
}

}  // namespace cairn::agent
