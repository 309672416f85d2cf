// Where a member listens for clients, as people write it: "host:port", "http://host:port" or
// "https://host:port".
//
// Thread safety: free functions.
#ifndef CAIRN_CLIENT_ENDPOINT_H_
#define CAIRN_CLIENT_ENDPOINT_H_

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace cairn::client {

inline constexpr std::string_view kDefaultEndpoint = "127.0.0.1:2379";

inline constexpr std::string_view kPlainScheme = "http://";
inline constexpr std::string_view kTlsScheme = "https://";

// Returns "https://host:port" for an https URL, else "host:port". The port is 2379 when none is given.
// INVALID_ARGUMENT for anything else.
absl::StatusOr<std::string> ParseEndpoint(std::string_view text);

// ParseEndpoint for a client whose endpoints without a scheme use TLS. The result always has a scheme.
absl::StatusOr<std::string> ParseEndpointPreferringTls(std::string_view text);

// Splits a list at its commas, and checks nothing.
std::vector<std::string> SplitEndpoints(std::string_view text);

// A list separated by commas; at least one.
absl::StatusOr<std::vector<std::string>> ParseEndpoints(std::string_view text);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_ENDPOINT_H_
