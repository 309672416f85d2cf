// Lets gRPC connect to members by their multicast names. A DNS server on loopback answers gRPC's questions by
// multicast lookups. TLS still checks the member's name, and no request passes through the bridge.
//
// Thread safety: a free function. The server has its own thread, and runs until the process ends.

#ifndef CAIRN_CLIENT_CAIRN_MDNS_BRIDGE_H_
#define CAIRN_CLIENT_CAIRN_MDNS_BRIDGE_H_

#include <string>

#include "absl/status/status.h"

namespace cairn::client {

// Clients that are created later use the bridge for the hosts of this cluster.
absl::Status StartMdnsBridge(const std::string& cluster);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CAIRN_MDNS_BRIDGE_H_
