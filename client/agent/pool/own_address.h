// Finds the address at which other agents can reach this machine. It sends nothing.
//
// Thread safety: a free function.

#ifndef CAIRN_CLIENT_AGENT_POOL_OWN_ADDRESS_H_
#define CAIRN_CLIENT_AGENT_POOL_OWN_ADDRESS_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace cairn::agent {

struct AddressSearch {
  bool is_ipv6 = false;
  std::string interface;  // empty: any
  bool needs_multicast = false;
  std::vector<std::string> join;  // IP addresses
  std::string peer;               // the IP address of an agent that was known; empty: none
  std::string current;            // empty: none yet
  // The last address at which other agents have answered, and its interface. Empty: there was none.
  std::string proven;
  std::string proven_interface;
};

struct OwnAddress {
  std::string ip;
  std::string interface;
  std::string reason;  // for the log
};

// Prefers the proven address, its interface, an address in `join`, the source of a route to `join` or to the
// peer, and then that of the default route. UNAVAILABLE if the machine has no usable address.
absl::StatusOr<OwnAddress> FindOwnAddress(const AddressSearch& search);

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_POOL_OWN_ADDRESS_H_
