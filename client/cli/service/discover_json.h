// Prints the answer to Discover as JSON, and parses only one instance at a time. All parsed instances
// together would take seven times the answer's size.
#ifndef CAIRN_CLIENT_CLI_SERVICE_DISCOVER_JSON_H_
#define CAIRN_CLIENT_CLI_SERVICE_DISCOVER_JSON_H_

#include <cstddef>
#include <ostream>

#include "absl/status/statusor.h"
#include "client/client.h"
#include "proto/cairn/v1/registry.pb.h"

namespace cairn::client {

// Returns the number of instances.
absl::StatusOr<size_t> PrintDiscoveredJson(Client& client, const v1::DiscoverRequest& request,
                                           std::ostream& out);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_SERVICE_DISCOVER_JSON_H_
