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
  std::string current;            // empty: none yet
  // True if other agents answer at the current address. It then stays for as long as the machine has it.
  bool is_in_use = false;
};

struct OwnAddress {
  std::string ip;
  std::string interface;
  std::string reason;  // for the log
};

// Prefers an address in `join`, then the source of the route to `join`, and then that of the default route.
// UNAVAILABLE if the machine has no usable address.
absl::StatusOr<OwnAddress> FindOwnAddress(const AddressSearch& search);

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_POOL_OWN_ADDRESS_H_
