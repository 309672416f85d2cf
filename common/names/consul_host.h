// What agents and members tell each other about a host's life in Consul's API (docs/reference/consul.md).
#ifndef CAIRN_COMMON_NAMES_CONSUL_HOST_H_
#define CAIRN_COMMON_NAMES_CONSUL_HOST_H_

#include <cstdint>

namespace cairn::consul_host {

// Its value is a number of seconds.
inline constexpr char kTtlHeader[] = "x-cairn-host-ttl";
inline constexpr uint32_t kShortestTtlS = 20, kLongestTtlS = 600;

// The agent sets it on each program's request, so that the agent's certificate is never that program's login.
// With kAdmitted, the certificate still admits the request, because the agent gives every program a token.
inline constexpr char kForwardedHeader[] = "x-cairn-forwarded";
inline constexpr char kAdmitted[] = "admitted", kStranger[] = "stranger";

// The answer to status/leader has it while the member's data is so old that agents should use another member.
inline constexpr char kBehindHeader[] = "X-Cairn-Behind";

// An agent gives the services of its file this key of metadata. Its value is the node of the agent's host.
inline constexpr char kHostKey[] = "consul-host";

// The metadata of a service that is in an agent's list (proto/internal/consul_agent.proto).
inline constexpr char kAgentKey[] = "consul-agent";
// It has the list's secret. The member then answers a change of a service with a HostChange of this type.
inline constexpr char kListHeader[] = "x-cairn-list";
inline constexpr char kMessageType[] = "application/x-protobuf";
// The request comes from a file of the agent, so its checks may be scripts.
inline constexpr char kFromFileHeader[] = "x-cairn-from-file";
// The agent sends an entry of its list again. That may have scripts too, and the first Status of its checks
// is old.
inline constexpr char kRestoreHeader[] = "x-cairn-restore";

// With ?slot=NUMBER, it returns a new fence as text. A write whose header has an older one gets kLateStatus,
// and has no effect. The slot keeps several agents of one node apart.
inline constexpr char kFencePath[] = "/v1/agent/host/fence";
// The same for callers without a login, who may write keys or services.
inline constexpr char kKeysFencePath[] = "/v1/agent/host/fence/keys";
inline constexpr char kServicesFencePath[] = "/v1/agent/host/fence/services";
inline constexpr char kFenceHeader[] = "x-cairn-fence";
inline constexpr unsigned kLateStatus = 412;

// It takes a HostList, and answers with a HostAdvice.
inline constexpr char kSyncPath[] = "/v1/agent/host/sync";
// With ?namespace, ?service and ?index, it returns a DiscoverResponse, or 204 if the index is current.
inline constexpr char kInstancesPath[] = "/v1/agent/host/instances";

// The answer has the field Node. If the member binds nothing to the host, Ignored has this reason. From
// feature level 15 on, a HostList in the body adds Datacenter, and Differs if the agent must call kSyncPath.
inline constexpr char kRenewalPath[] = "/v1/agent/host/renew";
inline constexpr char kHiddenByProxy[] = "a proxy hides the host: name the members themselves in --endpoints";

}  // namespace cairn::consul_host

#endif  // CAIRN_COMMON_NAMES_CONSUL_HOST_H_
