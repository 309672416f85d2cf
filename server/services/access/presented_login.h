// Reads the login that a call presents in its token or its Authorization header.
//
// Thread safety: free functions.
#ifndef CAIRN_SERVER_SERVICES_ACCESS_PRESENTED_LOGIN_H_
#define CAIRN_SERVER_SERVICES_ACCESS_PRESENTED_LOGIN_H_

#include <optional>
#include <string>
#include <string_view>

#include "common/crypto/secret.h"

namespace cairn::server {

struct BasicLogin {
  std::string user;
  Secret password;
};

// Returns nothing unless `text` has the scheme Basic. A malformed text gives an empty user.
std::optional<BasicLogin> ReadBasicLogin(std::string_view text);

// Removes the scheme Bearer, if `text` has it.
std::string_view WithoutBearer(std::string_view text);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_ACCESS_PRESENTED_LOGIN_H_
