// The body of PUT session/create, and a session as clients see it.
//
// Thread safety: free functions.
#ifndef CAIRN_SERVER_API_CONSUL_SHARED_SESSION_REQUEST_H_
#define CAIRN_SERVER_API_CONSUL_SHARED_SESSION_REQUEST_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "proto/internal/consul.pb.h"
#include "server/api/consul/shared/consul_instance.h"
#include "storage/ports/tables.h"

namespace cairn::server {

// Every node has this check. It fails only for what host_binding.h has bound to a host.
inline constexpr std::string_view kNodeHealthCheck = "serfHealth";

// Of a body that may be empty; `node` stays empty where it is not given. INVALID_ARGUMENT.
absl::StatusOr<internal::ConsulSession> ParseSession(const std::string& body);

ConsulJson SessionJson(std::string_view id, const storage::TableValue& stored);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_SHARED_SESSION_REQUEST_H_
