// Finds out whether Consul hides something from the token. Its lists leave that out without an error.
//
// Thread safety: safe.
#ifndef CAIRN_CLIENT_BRIDGE_CONSUL_RIGHTS_H_
#define CAIRN_CLIENT_BRIDGE_CONSUL_RIGHTS_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/bridge/servers.h"

namespace cairn::client::bridge {

// Consul sends this header from version 1.11 on.
bool IsFilteredByRights(const Answer& answer);

// PERMISSION_DENIED: "the token may not read " and the text.
absl::Status MayNotRead(const std::string& what);

absl::Status NotConsul(const std::string& path);

// Asks Consul about these rights as its own web pages do, which also works before 1.11. Returns false if
// Consul cannot tell, for example because it has no ACLs.
absl::StatusOr<bool> CheckMayRead(Servers& servers, const std::vector<std::string>& services,
                                  const std::vector<std::string>& nodes);

}  // namespace cairn::client::bridge

#endif  // CAIRN_CLIENT_BRIDGE_CONSUL_RIGHTS_H_
