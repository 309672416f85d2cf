#include "server/api/dns/host_addresses.h"

#include <algorithm>
#include <boost/asio/error.hpp>

namespace cairn::server {
namespace {

// The machine's resolver tells no TTL. An answer is renewed after the first time, and unused after the
// second.
constexpr absl::Duration kHostIsFresh = absl::Seconds(5);
constexpr absl::Duration kHostIsUsable = absl::Seconds(30);
constexpr size_t kHostThreads = 8;
constexpr size_t kMostHostLookups = 256;
constexpr ptrdiff_t kMostAddressesOfFamily = 8;

}  // namespace

const HostAddresses::Addresses* HostAddresses::Find(const std::string& name) {
  const auto [known, is_new] = by_name_.try_emplace(name);
  if (is_new) known->second = hosts_.insert(hosts_.begin(), {name});
  hosts_.splice(hosts_.begin(), hosts_, known->second);
  if (hosts_.size() > kMostHosts) {
    by_name_.erase(hosts_.back().name);
    hosts_.pop_back();
  }
  Host& host = hosts_.front();
  const absl::Duration age = now_() - host.answered_at;
  if (age >= kHostIsFresh && !host.is_asked && under_way_ < kMostHostLookups) {
    host.is_asked = true;
    ++under_way_;
    if (lookups_ == nullptr) lookups_ = std::make_unique<NameLookups>(io_, kHostThreads, resolve_);
    lookups_->Begin(name, "0", lifetime_.Guard(std::bind_front(&HostAddresses::OnAnswer, this, name)));
  }
  return age < kHostIsUsable ? &host.addresses : nullptr;
}

void HostAddresses::OnAnswer(const std::string& name, boost::system::error_code failed,
                             const NameLookups::Found& found) {
  --under_way_;
  const auto known = by_name_.find(name);
  if (known == by_name_.end()) return;
  Host& host = *known->second;
  host.is_asked = false;
  host.answered_at = now_();
  // Keep the old addresses while the name servers are down.
  if (failed == boost::asio::error::host_not_found_try_again) return;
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
