#include "server/joining/member_mdns.h"

#include <algorithm>
#include <utility>

#include "common/mdns/announcer.h"
#include "common/mdns/cluster_records.h"
#include "common/mdns/lookup.h"

namespace cairn::server {
namespace {

constexpr absl::Duration kUpdateInterval = absl::Seconds(1);

// Returns the address of a listener that other machines can reach, or nullptr. It prefers https.
const Url* AnnouncedClientUrl(const Options& options) {
  const Url* found = nullptr;
  for (const Url& url : options.listen_client_urls) {
    if (!url.IsLoopback() && (found == nullptr || (url.tls && !found->tls))) found = &url;
  }
  return found;
}

// A new member's store lists nobody. An agent reads the list only once, and would never learn of the others.
std::vector<std::string> OrThoseOfFounders(std::vector<std::string> peer_urls, const Options& options) {
  if (!peer_urls.empty()) return peer_urls;
  for (const InitialMember& member : options.initial_cluster) {
    for (const Url& url : member.peer_urls) peer_urls.push_back(url.ToString());
  }
  return peer_urls;
}

bool ListensOn(const Options& options, const boost::asio::ip::address_v4& address) {
  const auto takes_it = [text = address.to_string()](const Url& url) {
    return url.IsUnspecified() || url.host == text;
  };
  return std::ranges::any_of(options.listen_peer_urls, takes_it) ||
         std::ranges::any_of(options.listen_client_urls, takes_it);
}

}  // namespace

NameLookups::Resolve PeerResolver(const std::string& cluster) {
  return [cluster](const std::string& host, const std::string& port, boost::system::error_code& failed) {
    const std::optional<std::string> member = mdns::MemberOfHost(host, cluster);
    if (!member) return NameLookups::AskTheSystem(host, port, failed);
    const std::string name = mdns::NameOfMember(*member, cluster);
    const mdns::Found found = mdns::LookUpAndWait({name, DnsType::kA});
    std::vector<boost::asio::ip::tcp::endpoint> endpoints;
    for (const auto& address : mdns::AddressesOf(found.value_or(std::set<mdns::Record>()), name))
      endpoints.emplace_back(address, static_cast<uint16_t>(std::stoi(port)));
    if (!found.ok()) {
      failed = boost::asio::error::network_down;
    } else if (endpoints.empty()) {
      failed = boost::asio::error::host_not_found;
    }
    return NameLookups::Found::create(endpoints.begin(), endpoints.end(), host, port);
  };
}

MemberMdns::MemberMdns(const Options& options, AsioLoop& loop, Logger& log, PeerUrls peer_urls)
    : options_(options),
      loop_(loop),
      peer_urls_(std::move(peer_urls)),
      announcer_(std::make_unique<mdns::Announcer>(loop.io(), log, /*interface=*/"")) {
  Update();
}

MemberMdns::~MemberMdns() { announcer_->Set({}); }

void MemberMdns::Update() {
  std::set<mdns::Record> for_clients;
  if (const Url* client_url = AnnouncedClientUrl(options_)) {
    std::set<std::string> members;
    for (const std::string& text : OrThoseOfFounders(peer_urls_(), options_)) {
      const std::string host = ParseUrl(text).value_or(Url()).host;
      if (const auto member = mdns::MemberOfHost(host, options_.mdns_cluster)) members.insert(*member);
    }
    for_clients = mdns::ClientPortRecords(options_.name, options_.mdns_cluster, client_url->port,
                                          client_url->tls, {members.begin(), members.end()});
  }
  announcer_->SetByInterface([this, for_clients](const mdns::Interface& interface) {
    std::set<mdns::Record> records;
    for (const mdns::Interface::Address& address : interface.addresses) {
      if (!ListensOn(options_, address.own)) continue;
      records.insert({mdns::NameOfMember(options_.name, options_.mdns_cluster), DnsType::kA,
                      DnsAddressData(address.own)});
    }
    if (!records.empty()) records.insert(for_clients.begin(), for_clients.end());
    return records;
  });
  timer_ = loop_.After(kUpdateInterval, [this] { Update(); });
}

}  // namespace cairn::server
