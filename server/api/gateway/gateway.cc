#include "server/api/gateway/gateway.h"

#include <algorithm>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "server/api/etcd/etcd_error.h"
#include "server/api/gateway/json_call.h"

namespace cairn::server {
namespace {

struct EtcdPath {
  std::string_view path;  // below /v3/
  std::string_view method;
};

constexpr EtcdPath kEtcdPaths[] = {
    {"kv/range", "/etcdserverpb.KV/Range"},
    {"kv/rangestream", "/etcdserverpb.KV/RangeStream"},
    {"kv/put", "/etcdserverpb.KV/Put"},
    {"kv/deleterange", "/etcdserverpb.KV/DeleteRange"},
    {"kv/txn", "/etcdserverpb.KV/Txn"},
    {"kv/compaction", "/etcdserverpb.KV/Compact"},
    {"watch", "/etcdserverpb.Watch/Watch"},
    {"lease/grant", "/etcdserverpb.Lease/LeaseGrant"},
    {"lease/revoke", "/etcdserverpb.Lease/LeaseRevoke"},
    {"kv/lease/revoke", "/etcdserverpb.Lease/LeaseRevoke"},
    {"lease/keepalive", "/etcdserverpb.Lease/LeaseKeepAlive"},
    {"lease/timetolive", "/etcdserverpb.Lease/LeaseTimeToLive"},
    {"kv/lease/timetolive", "/etcdserverpb.Lease/LeaseTimeToLive"},
    {"lease/leases", "/etcdserverpb.Lease/LeaseLeases"},
    {"kv/lease/leases", "/etcdserverpb.Lease/LeaseLeases"},
    {"cluster/member/add", "/etcdserverpb.Cluster/MemberAdd"},
    {"cluster/member/remove", "/etcdserverpb.Cluster/MemberRemove"},
    {"cluster/member/update", "/etcdserverpb.Cluster/MemberUpdate"},
    {"cluster/member/list", "/etcdserverpb.Cluster/MemberList"},
    {"cluster/member/promote", "/etcdserverpb.Cluster/MemberPromote"},
    {"maintenance/alarm", "/etcdserverpb.Maintenance/Alarm"},
    {"maintenance/status", "/etcdserverpb.Maintenance/Status"},
    {"maintenance/defragment", "/etcdserverpb.Maintenance/Defragment"},
    {"maintenance/hash", "/etcdserverpb.Maintenance/Hash"},
    {"maintenance/hashkv", "/etcdserverpb.Maintenance/HashKV"},
    {"maintenance/snapshot", "/etcdserverpb.Maintenance/Snapshot"},
    {"maintenance/transfer-leadership", "/etcdserverpb.Maintenance/MoveLeader"},
    {"auth/enable", "/etcdserverpb.Auth/AuthEnable"},
    {"auth/disable", "/etcdserverpb.Auth/AuthDisable"},
    {"auth/status", "/etcdserverpb.Auth/AuthStatus"},
    {"auth/authenticate", "/etcdserverpb.Auth/Authenticate"},
    {"auth/user/add", "/etcdserverpb.Auth/UserAdd"},
    {"auth/user/get", "/etcdserverpb.Auth/UserGet"},
    {"auth/user/list", "/etcdserverpb.Auth/UserList"},
    {"auth/user/delete", "/etcdserverpb.Auth/UserDelete"},
    {"auth/user/changepw", "/etcdserverpb.Auth/UserChangePassword"},
    {"auth/user/grant", "/etcdserverpb.Auth/UserGrantRole"},
    {"auth/user/revoke", "/etcdserverpb.Auth/UserRevokeRole"},
    {"auth/role/add", "/etcdserverpb.Auth/RoleAdd"},
    {"auth/role/get", "/etcdserverpb.Auth/RoleGet"},
    {"auth/role/list", "/etcdserverpb.Auth/RoleList"},
    {"auth/role/delete", "/etcdserverpb.Auth/RoleDelete"},
    {"auth/role/grant", "/etcdserverpb.Auth/RoleGrantPermission"},
    {"auth/role/revoke", "/etcdserverpb.Auth/RoleRevokePermission"},
    {"lock/lock", "/v3lockpb.Lock/Lock"},
    {"lock/unlock", "/v3lockpb.Lock/Unlock"},
    {"election/campaign", "/v3electionpb.Election/Campaign"},
    {"election/proclaim", "/v3electionpb.Election/Proclaim"},
    {"election/leader", "/v3electionpb.Election/Leader"},
    {"election/observe", "/v3electionpb.Election/Observe"},
    {"election/resign", "/v3electionpb.Election/Resign"},
};

constexpr std::string_view kServicesWithOwnRoutes[] = {"/cairn.v1.Config/", "/cairn.v1.Registry/"};

// The requests of these services carry keys and values, or come as a stream.
constexpr std::string_view kServicesWithLargeBodies[] = {"/etcdserverpb.KV/", "/etcdserverpb.Watch/",
                                                         "/etcdserverpb.Lease/LeaseKeepAlive",
                                                         "/v3lockpb.Lock/", "/v3electionpb.Election/"};

bool BelongsTo(const rpc::Method& method, std::span<const std::string_view> prefixes) {
  return std::ranges::any_of(prefixes,
                             [&](std::string_view prefix) { return method.path.starts_with(prefix); });
}

}  // namespace

void RegisterGateway(HttpRouter& router, const rpc::Server& server, Loop& loop, JsonWorkers workers,
                     const GatewayOptions& options) {
  const size_t max_message_bytes = options.max_message_bytes;
  for (const rpc::Method* method : server.methods()) {
    const auto serve = [&loop, workers, method, max_message_bytes](const HttpRequest& request,
                                                                   HttpReply reply) {
      ServeAsJson(loop, workers, *method, max_message_bytes, request, std::move(reply));
    };
    // base64 makes four characters of three bytes.
    const size_t max_body_bytes =
        HttpRouter::kDefaultMaxBodyBytes +
        (BelongsTo(*method, kServicesWithLargeBodies) ? max_message_bytes / 3 * 4 : 0);
    const Route& route = method->route;
    // etcd's methods word their own refusals, and a watch's stream outlives a refused watch.
    const RouteRule rule(route.rule, route.traits | (route.dialect == &kEtcdDialect ? kGuardsOwnReads : 0) |
                                         (route.lane == Limiter::Lane::kReads ? kOnlyReads : 0));
    router.UseDialect(*route.dialect);
    const bool is_cairns = method->path.starts_with("/cairn.v1.");
    if (method->unary && is_cairns && !BelongsTo(*method, kServicesWithOwnRoutes))
      router.Add("POST", method->path, rule, serve, max_body_bytes);
    if (!options.serves_etcd) continue;
    for (const EtcdPath& etcd : kEtcdPaths) {
      if (etcd.method != method->path) continue;
      for (const char* prefix : {"/v3/", "/v3beta/"})
        router.Add("POST", std::string(prefix).append(etcd.path), rule, serve, max_body_bytes);
    }
  }
}

}  // namespace cairn::server
