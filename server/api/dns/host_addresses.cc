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
bool MeansOwnMachine(const boost::asio::ip::address& address) {
  if (address.is_v6() && address.to_v6().is_v4_mapped())
    return MeansOwnMachine(boost::asio::ip::make_address_v4(boost::asio::ip::v4_mapped, address.to_v6()));
  return address.is_loopback() || address.is_unspecified() ||
         (address.is_v6() && address.to_v6().is_link_local());
}

bool NamesLoopback(const std::string& host) {
  return absl::EndsWithIgnoreCase("." + host, ".localhost") ||
         absl::EqualsIgnoreCase(host, "localhost.localdomain") ||
         absl::EqualsIgnoreCase(host, "ip6-localhost");
}

}  // namespace

NameLookups::Found ResolveForOtherMachines(const std::string& host, const std::string& port,
                                           boost::system::error_code& failed) {
  NameLookups::Found found = NameLookups::AskTheSystem(host, port, failed);
  std::vector<boost::asio::ip::tcp::endpoint> endpoints;
  for (const auto& one : found) {
    if (!MeansOwnMachine(one.endpoint().address())) endpoints.push_back(one.endpoint());
  }
  if (failed || endpoints.size() == found.size() || NamesLoopback(host)) return found;
  const auto has_family = [kept = endpoints](const boost::asio::ip::address& address) {
    return std::ranges::any_of(kept,
                               [&](const auto& one) { return one.address().is_v4() == address.is_v4(); });
  };
  const absl::StatusOr<HostAddresses::Addresses> of_site = LookUpInDns(host);
  for (const boost::asio::ip::address& address : of_site.value_or(HostAddresses::Addresses())) {
    if (!MeansOwnMachine(address) && !has_family(address)) endpoints.emplace_back(address, 0);
  }
  if (!of_site.ok() && endpoints.empty()) failed = boost::asio::error::host_not_found_try_again;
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
