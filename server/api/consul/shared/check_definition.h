// Reads what a check of Consul's does, and how often: everything but its id, name and notes.
//
// Thread safety: pure functions.
#ifndef CAIRN_SERVER_API_CONSUL_SHARED_CHECK_DEFINITION_H_
#define CAIRN_SERVER_API_CONSUL_SHARED_CHECK_DEFINITION_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "proto/cairn/v1/registry.pb.h"
#include "server/api/consul/shared/consul_instance.h"

namespace cairn::server {

// Scripts are refused unless there is a `command` for their words. Their result has no kind. Errors are
// INVALID_ARGUMENT.
absl::StatusOr<cairn::v1::Check> ReadCheckDefinition(const ConsulJson& definition,
                                                     std::vector<std::string>* command);

// For a check that the members run: loopback means the machine of the service, which has this address.
void AimAtService(const std::string& address, cairn::v1::Check* check);

// Returns the host in the URL of an HTTP check if that is loopback, and thus differs from the address that
// members connect to. Returns an empty text otherwise.
std::string LoopbackHostOf(const ConsulJson& definition, const std::string& address);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_SHARED_CHECK_DEFINITION_H_
