// Networks, as the flags and the plans of rollouts name them.
//
// Thread safety: value types and free functions.
#ifndef CAIRN_COMMON_CIDR_H_
#define CAIRN_COMMON_CIDR_H_

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "boost/asio/ip/address.hpp"
#include "boost/asio/ip/address_v6.hpp"

namespace cairn::server {

// A network: an address and how many of its leading bits count. IPv4's are in IPv6's clothes: 10.0.0.0/8 is
// ::ffff:10.0.0.0/104, and ::/0 has the addresses of both.
struct Cidr {
  static constexpr int kIpv4Bits = 96;  // which all IPv4 addresses have in common

  boost::asio::ip::address_v6::bytes_type address = {};
  int bits = 0;

  bool Contains(const boost::asio::ip::address& other) const;
};

// "10.0.0.0/8" or "fd00::/8"; an address alone is a network of one. INVALID_ARGUMENT.
absl::StatusOr<Cidr> ParseCidr(const std::string& text);
// Several, with commas between; or none.
absl::StatusOr<std::vector<Cidr>> ParseCidrs(std::string_view text);

}  // namespace cairn::server

#endif  // CAIRN_COMMON_CIDR_H_
