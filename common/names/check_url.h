// The URLs that health checks are given or redirected to.
//
// Thread safety: pure functions.
#ifndef CAIRN_COMMON_NAMES_CHECK_URL_H_
#define CAIRN_COMMON_NAMES_CHECK_URL_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "common/url.h"

namespace cairn::server {

// The host may be empty.
struct CheckUrl : Url {
  // Without the scheme's default port, as curl writes it. Some servers route by the exact text.
  std::string HostHeader() const;

  std::string path;         // with the query, percent-encoded; empty, or starts with "/"
  std::string credentials;  // "user:password", decoded; empty if the URL has none
};

// Reads "HOST:PORT" or "[IPV6]:PORT". The port may be missing if `default_port` is not 0. Errors are
// INVALID_ARGUMENT and start with the quoted input.
absl::StatusOr<CheckUrl> ParseCheckAuthority(std::string_view authority, uint16_t default_port);

// Reads an http or https URL, and drops its fragment. Errors are as above.
absl::StatusOr<CheckUrl> ParseCheckUrl(std::string_view url);

// Resolves an absolute or relative reference against `base`, as in RFC 3986, section 5.2.
absl::StatusOr<CheckUrl> ResolveCheckUrl(const CheckUrl& base, std::string_view reference);

}  // namespace cairn::server

#endif  // CAIRN_COMMON_NAMES_CHECK_URL_H_
