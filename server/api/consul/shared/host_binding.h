// Binds what has no other sign of life to the heartbeat of its host's agent: a service without a check or
// with one that the agent runs, and a session without a TTL.
//
// Thread safety: pure functions.
#ifndef CAIRN_SERVER_API_CONSUL_SHARED_HOST_BINDING_H_
#define CAIRN_SERVER_API_CONSUL_SHARED_HOST_BINDING_H_

#include <cstdint>

#include "absl/status/statusor.h"
#include "proto/cairn/v1/registry.pb.h"
#include "proto/internal/consul.pb.h"
#include "server/api/consul/shared/callers.h"

namespace cairn::server {

// Returns the seconds that the agent's header names, or 0 if nothing is to be bound.
absl::StatusOr<uint32_t> HostTtlOf(const HttpRequest& request, const ConsulCallers& callers);

// These two bind nothing for 0 seconds. An instance that has got another sign of life is released.
void BindToHost(uint32_t ttl_s, v1::Instance* instance);
void BindToHost(uint32_t ttl_s, internal::ConsulSession* session);

bool IsBoundToHost(const v1::Instance& instance);
bool IsBoundToHost(const internal::ConsulSession& session);
// True if callers no longer get the instance, because its host's heartbeat has stopped.
bool HasSilentHost(const v1::Instance& instance);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_SHARED_HOST_BINDING_H_
