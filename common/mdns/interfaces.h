// The network interfaces on which multicast DNS can run.
//
// Thread safety: a value type and a free function.

#ifndef CAIRN_COMMON_MDNS_INTERFACES_H_
#define CAIRN_COMMON_MDNS_INTERFACES_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "boost/asio/ip/address_v4.hpp"

namespace cairn::mdns {

struct Interface {
  struct Address {
    boost::asio::ip::address_v4 own;
    boost::asio::ip::address_v4 mask;

    bool operator==(const Address&) const = default;
  };

  std::string name;
  int index = 0;
  std::vector<Address> addresses;  // at least one

  // True if `other` is in one of the interface's networks, or link-local.
  bool Reaches(const boost::asio::ip::address_v4& other) const;
  bool operator==(const Interface&) const = default;
};

// Returns the running interfaces with multicast and IPv4, other than loopback and point-to-point links. If
// `only` is not empty, it is the name of the one interface that counts.
absl::StatusOr<std::vector<Interface>> ListInterfaces(const std::string& only);
// Says why ListInterfaces has found none.
std::string NoInterfaceText(const std::string& only);

}  // namespace cairn::mdns

#endif  // CAIRN_COMMON_MDNS_INTERFACES_H_
