// Reads what a check of Consul's does, and how often: everything but its id, name and notes.
//
// Consul's agent runs on the service's machine, so a check that names loopback means the service's address.
//
// Thread safety: pure functions.
#ifndef CAIRN_SERVER_API_CONSUL_SHARED_CHECK_DEFINITION_H_
#define CAIRN_SERVER_API_CONSUL_SHARED_CHECK_DEFINITION_H_

#include <string>

#include "absl/status/statusor.h"
#include "proto/cairn/v1/registry.pb.h"
#include "server/api/consul/shared/consul_instance.h"

namespace cairn::server {

// `address` is that of the service. Errors are INVALID_ARGUMENT.
absl::StatusOr<cairn::v1::Check> ReadCheckDefinition(const ConsulJson& definition,
                                                     const std::string& address);

// Returns the host in the URL of an HTTP check if that is loopback, and thus differs from the address that
// members connect to. Returns an empty text otherwise.
std::string LoopbackHostOf(const ConsulJson& definition, const std::string& address);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_SHARED_CHECK_DEFINITION_H_
