// Groups client addresses for the limits by address.
//
// Thread safety: a free function.
#ifndef CAIRN_SERVER_ACCESS_NETWORK_H_
#define CAIRN_SERVER_ACCESS_NETWORK_H_

#include <string>
#include <string_view>

namespace cairn {

// Returns the same text for addresses that one client can choose among: an IPv4 address, or an IPv6 /64.
// `address` has no port.
std::string NetworkOf(std::string_view address);

}  // namespace cairn

#endif  // CAIRN_SERVER_ACCESS_NETWORK_H_
