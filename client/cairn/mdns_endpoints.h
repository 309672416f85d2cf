// Finds the members of a cluster by multicast DNS (--discovery-mdns).
//
// Thread safety: a free function that blocks for up to a second.

#ifndef CAIRN_CLIENT_CAIRN_MDNS_ENDPOINTS_H_
#define CAIRN_CLIENT_CAIRN_MDNS_ENDPOINTS_H_

#include <string>

#include "absl/status/statusor.h"

namespace cairn::client {

// Returns the client URLs, separated by commas, and lets later clients resolve their hosts. It returns http
// URLs only without `needs_tls`, and if no member offers https.
//
// It keeps the list in `cache_dir`, unless that is empty, and uses it when no member answers. An agent can
// therefore start during an outage.
absl::StatusOr<std::string> FindEndpointsByMulticast(const std::string& cluster, bool needs_tls,
                                                     const std::string& cache_dir);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CAIRN_MDNS_ENDPOINTS_H_
