// A session token is 22 random letters and digits, a dot, and the index of the log entry that stored its
// digest.
//
// Thread safety: free functions.
#ifndef CAIRN_SERVER_SERVICES_ACCESS_SESSION_TOKEN_H_
#define CAIRN_SERVER_SERVICES_ACCESS_SESSION_TOKEN_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "common/crypto/secret.h"

namespace cairn::server {

// The part before the dot. The index is known only after the proposal, so the digest covers this part alone.
Secret NewTokenSecret();
Secret CompleteToken(const Secret& secret, std::string_view index);

// Both functions take a token with or without "Bearer " in front.
std::string DigestOfToken(std::string_view token);
uint64_t IndexOfToken(std::string_view token);  // 0 if the token has none

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_ACCESS_SESSION_TOKEN_H_
