// The rule of the calls that manage users, roles and tokens.
#ifndef CAIRN_SERVER_API_ACCESS_ROOT_RULE_H_
#define CAIRN_SERVER_API_ACCESS_ROOT_RULE_H_

#include "server/access/route.h"

namespace cairn::server {

// Accounts checks the caller again when it answers.
inline constexpr RouteRule kRootCall(Rule::kRoot, kChangesLogins);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ACCESS_ROOT_RULE_H_
