// The form of a fixed token: a UUID, as Consul's clients expect it.
//
// Thread safety: free functions.
#ifndef CAIRN_SERVER_SERVICES_ACCESS_FIXED_TOKEN_H_
#define CAIRN_SERVER_SERVICES_ACCESS_FIXED_TOKEN_H_

#include <cstddef>
#include <string_view>

#include "common/crypto/secret.h"

namespace cairn::server {

// A token's id is the beginning of its digest.
inline constexpr size_t kTokenIdBytes = 8;

Secret NewFixedToken();
bool HasFormOfFixedToken(std::string_view text);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_ACCESS_FIXED_TOKEN_H_
