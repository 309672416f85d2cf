#include "server/api/dns/host_addresses.h"

#include <algorithm>
#include <boost/asio/error.hpp>

#include "absl/strings/match.h"
#include "common/dns/srv_lookup.h"

namespace cairn::server {
namespace {

// The machine's resolver tells no TTL. A name in use is renewed early, so that its queries never wait.
constexpr absl::Duration kHostIsFresh = absl::Seconds(3);
constexpr absl::Duration kHostIsCurrent = absl::Seconds(5);
constexpr size_t kHostThreads = 16;
// A service whose name servers are silent must leave threads for the others.
constexpr size_t kMostLookupsOfOwner = 2;
constexpr size_t kMostHostLookups = 256;
constexpr ptrdiff_t kMostAddressesOfFamily = 8;

// systemd also answers with the machine's link-local addresses, which are useless without their interface.
bool MeansOwnMachine(const boost::asio::ip::tcp::endpoint& endpoint) {
  const boost::asio::ip::address address = endpoint.address();
  return address.is_loopback() || address.is_unspecified() ||
         (address.is_v6() && address.to_v6().is_link_local());
}

}  // namespace

NameLookups::Found ResolveForOtherMachines(const std::string& host, const std::string& port,
                                           boost::system::error_code& failed) {
  NameLookups::Found found = NameLookups::AskTheSystem(host, port, failed);
  if (failed || absl::EndsWithIgnoreCase("." + host, ".localhost")) return found;
  std::vector<boost::asio::ip::tcp::endpoint> endpoints(found.begin(), found.end());
  std::erase_if(endpoints, MeansOwnMachine);
  if (endpoints.empty()) {
    const absl::StatusOr<HostAddresses::Addresses> of_site = LookUpInDns(host);
    if (!of_site.ok()) {
      failed = boost::asio::error::host_not_found_try_again;
      return {};
    }
    for (const boost::asio::ip::address& address : *of_site) endpoints.emplace_back(address, 0);
    std::erase_if(endpoints, MeansOwnMachine);
  }
  return NameLookups::Found::create(endpoints.begin(), endpoints.end(), host, port);
}

DnsHosts::Known HostAddresses::Find(const std::string& name) const {
  const auto known = by_name_.find(name);
  if (known == by_name_.end()) return {};
  const Host& host = *known->second;
  return {host.addresses,
          (host.has_timed_out && !host.addresses.empty()) || now_() - host.answered_at < kHostIsCurrent};
}

void HostAddresses::Refresh(const std::string& name, const std::string& owner) {
  const auto [known, is_new] = by_name_.try_emplace(name);
  if (is_new) known->second = hosts_.insert(hosts_.begin(), {name});
  hosts_.splice(hosts_.begin(), hosts_, known->second);
  if (hosts_.size() > kMostHosts) {
    by_name_.erase(hosts_.back().name);
    hosts_.pop_back();
  }
  Host& host = hosts_.front();
  if (host.is_asked || now_() - host.answered_at < kHostIsFresh) return;
  if (under_way_.size() >= kMostHostLookups || under_way_.count(owner) >= kMostLookupsOfOwner) return;
  host.is_asked = true;
  under_way_.insert(owner);
  if (lookups_ == nullptr) lookups_ = std::make_unique<NameLookups>(io_, kHostThreads, resolve_);
  lookups_->Begin(name, "0", lifetime_.Guard(std::bind_front(&HostAddresses::OnAnswer, this, name, owner)));
}

void HostAddresses::OnAnswer(const std::string& name, const std::string& owner,
                             boost::system::error_code failed, const NameLookups::Found& found) {
  under_way_.erase(under_way_.find(owner));
  const auto known = by_name_.find(name);
  if (known == by_name_.end()) return;
  Host& host = *known->second;
  host.is_asked = false;
  host.answered_at = now_();
  // Keep the old addresses while the name servers are down.
  host.has_timed_out = failed == boost::asio::error::host_not_found_try_again;
  if (host.has_timed_out) return;
  host.addresses.clear();
  for (const auto& one : found) {
    const boost::asio::ip::address address = one.endpoint().address();
    const auto of_family =
        std::ranges::count(host.addresses, address.is_v4(), &boost::asio::ip::address::is_v4);
    if (of_family < kMostAddressesOfFamily && std::ranges::count(host.addresses, address) == 0)
      host.addresses.push_back(address);
  }
}

}  // namespace cairn::server
