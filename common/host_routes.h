// Lets a program's clients look up some hosts at a DNS server of its own. gRPC has no other way to replace
// the resolver. The command line uses this for multicast DNS.
//
// Thread safety: free functions, from any thread.

#ifndef CAIRN_COMMON_HOST_ROUTES_H_
#define CAIRN_COMMON_HOST_ROUTES_H_

#include <string>
#include <string_view>

namespace cairn::client {

// The server's answer for a host that nobody has claimed. A connection to it fails at once. After "no such
// name", gRPC would wait up to two minutes before it asks again.
inline constexpr const char* kAddressOfSilentHost = "255.255.255.255";

// Clients that are created later ask `name_server` (IP:PORT) for all hosts that end in `suffix`.
void RouteHosts(std::string suffix, std::string name_server);

// Returns the name server for the host of HOST:PORT, or an empty text if the system looks it up.
std::string NameServerFor(std::string_view host_and_port);

}  // namespace cairn::client

#endif  // CAIRN_COMMON_HOST_ROUTES_H_
