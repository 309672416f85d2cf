// Says why a registry's server has not served a request. The cause travels in the status.
//
// Thread safety: pure functions.
#ifndef CAIRN_CLIENT_BRIDGE_REFUSALS_H_
#define CAIRN_CLIENT_BRIDGE_REFUSALS_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "common/http/server_links.h"

namespace cairn::client::bridge {

enum class Product : uint8_t { kCairn, kConsul, kEureka };

enum class Cause : uint8_t {
  kOther,
  kUnreachable,  // Nothing takes a connection at the address.
  kTls,
  kWrongAddress,  // Something answers, but not with this API.
  kLogin,
  kRight,
  kRightOnKeys,
  kRateLimit,
  kEurekaStarts,
  kEurekaCsrf,
};

absl::Status WithCause(absl::Status status, Cause cause);
Cause CauseOf(const absl::Status& status);
// Puts the text and a colon before the message, and keeps the code and all payloads.
absl::Status InContext(std::string_view context, const absl::Status& status);

// Judges a call that has ended. Its codes are those of Servers::Ask. `path` is for the message.
absl::Status JudgeCall(Product product, const ServerCall& call, const std::string& path);

}  // namespace cairn::client::bridge

#endif  // CAIRN_CLIENT_BRIDGE_REFUSALS_H_
