#include "server/api/consul/shared/host_binding.h"

#include <algorithm>
#include <string>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/names/consul_host.h"
#include "server/api/consul/shared/host_agent.h"
#include "server/api/consul/shared/session_request.h"
#include "storage/tables/registry/instance_record.h"

namespace cairn::server {
namespace {

constexpr char kBoundToHostKey[] = "consul-bound-to-host";
constexpr uint32_t kDeadHostStaysS = 72 * 3600;  // Consul keeps a failed node as long.

}  // namespace

absl::StatusOr<uint32_t> HostTtlOf(const HttpRequest& request, const ConsulCallers& callers) {
  const std::string* header = request.Header(consul_host::kTtlHeader);
  uint32_t ttl_s = 0;
  if (header == nullptr || callers.IsHiddenByProxy(request)) return ttl_s;
  if (absl::SimpleAtoi(*header, &ttl_s) && ttl_s >= consul_host::kShortestTtlS &&
      ttl_s <= consul_host::kLongestTtlS)
    return ttl_s;
  return absl::InvalidArgumentError(absl::StrCat("X-Cairn-Host-TTL must be a number of seconds from ",
                                                 consul_host::kShortestTtlS, " to ",
                                                 consul_host::kLongestTtlS));
}

void BindToHost(uint32_t ttl_s, v1::Instance* instance) {
  if (!instance->checks().empty() && std::ranges::none_of(instance->checks(), IsRunByAgent)) {
    if (!IsBoundToHost(*instance)) return;
    instance->clear_ttl_s();
    instance->clear_remove_after_s();
    instance->clear_state();
    instance->mutable_metadata()->erase(kBoundToHostKey);
    return;
  }
  if (ttl_s == 0) return;
  uint32_t stays_s = kDeadHostStaysS;
  for (const v1::Check& check : instance->checks()) {
    if (check.remove_after_s() != 0) stays_s = std::min(stays_s, check.remove_after_s());
  }
  instance->set_ttl_s(ttl_s);
  instance->set_remove_after_s(stays_s);
  instance->set_state(v1::INSTANCE_STATE_PASSING);
  (*instance->mutable_metadata())[kBoundToHostKey] = "true";
}

void BindToHost(uint32_t ttl_s, internal::ConsulSession* session) {
  if (session->ttl_s() == 0 && std::ranges::count(session->node_checks(), kNodeHealthCheck) > 0)
    session->set_ttl_s(ttl_s);
}

bool IsBoundToHost(const v1::Instance& instance) {
  return instance.ttl_s() != 0 && instance.metadata().contains(kBoundToHostKey);
}

// It has a lease, although its client has asked for no TTL.
bool IsBoundToHost(const internal::ConsulSession& session) {
  absl::Duration asked;
  return session.ttl_s() != 0 &&
         (!absl::ParseDuration(session.ttl(), &asked) || asked == absl::ZeroDuration());
}

bool HasSilentHost(const v1::Instance& instance) {
  return instance.expired() && !storage::IsHealthy(instance.state()) && IsBoundToHost(instance);
}

}  // namespace cairn::server
