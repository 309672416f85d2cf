#include "common/dns/rate_limit.h"

#include <algorithm>

namespace cairn::server {
namespace {

constexpr double kBurstSeconds = 2;
constexpr size_t kBytesPerToken = 1232;
constexpr uint64_t kV6Mark = uint64_t{1} << 63;  // tells the two families' prefixes apart

uint64_t PrefixOf(const boost::asio::ip::address& address) {
  if (address.is_v4()) return address.to_v4().to_uint() >> 8;
  const auto bytes = address.to_v6().to_bytes();
  uint64_t prefix = 0;
  for (size_t i = 0; i < 7; ++i) prefix = prefix << 8 | bytes[i];
  return kV6Mark | prefix;
}

}  // namespace

DnsRateLimit::Verdict DnsRateLimit::Judge(const boost::asio::ip::address& source, absl::Duration now) {
  last_answered_ = nullptr;
  if (rate_ <= 0) return Verdict::kAnswer;
  const bool mapped = source.is_v6() && source.to_v6().is_v4_mapped();
  const boost::asio::ip::address address =
      mapped ? boost::asio::ip::make_address_v4(boost::asio::ip::v4_mapped, source.to_v6()) : source;
  if (address.is_loopback()) return Verdict::kAnswer;

  const uint64_t prefix = PrefixOf(address);
  const auto [known, fresh] = by_prefix_.try_emplace(prefix);
  if (fresh) {
    known->second = networks_.insert(networks_.end(), Network{prefix, kBurstSeconds * rate_, now});
    if (networks_.size() > max_networks_) {
      by_prefix_.erase(networks_.front().prefix);
      networks_.pop_front();
    }
  } else {
    networks_.splice(networks_.end(), networks_, known->second);
  }
  Network& network = networks_.back();
  network.tokens = std::min(kBurstSeconds * rate_,
                            network.tokens + rate_ * absl::ToDoubleSeconds(now - network.filled_at));
  network.filled_at = now;
  if (network.tokens >= 1) {
    network.tokens -= 1;
    last_answered_ = &network;
    return Verdict::kAnswer;
  }
  network.truncated_last = !network.truncated_last;
  return network.truncated_last ? Verdict::kTruncate : Verdict::kDrop;
}

void DnsRateLimit::ChargeLastAnswer(size_t bytes) {
  if (last_answered_ == nullptr || bytes == 0) return;
  const size_t more_tokens = (bytes - 1) / kBytesPerToken;
  last_answered_->tokens -= static_cast<double>(more_tokens);
}

}  // namespace cairn::server
