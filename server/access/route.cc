#include "server/access/route.h"

#include <algorithm>
#include <iterator>

namespace cairn {
namespace {

using enum Api;
using enum Rule;

struct RuleRow {
  std::string_view path;  // A "*" at the end stands for any rest.
  Rule rule;
  Api api;
};

// The first matching row counts.
constexpr RuleRow kRules[] = {
    {"/etcdserverpb.KV/Range", kByRequest, kEtcd},
    {"/etcdserverpb.KV/Put", kByRequest, kEtcd},
    {"/etcdserverpb.KV/DeleteRange", kByRequest, kEtcd},
    {"/etcdserverpb.KV/Txn", kByRequest, kEtcd},
    {"/etcdserverpb.KV/Compact", kEverything, kEtcd},
    {"/etcdserverpb.Watch/Watch", kByRequest, kEtcd},
    {"/etcdserverpb.Lease/*", kLogin, kEtcd},  // The kernel also checks the keys of the lease.
    {"/etcdserverpb.Cluster/MemberList", kLogin, kEtcd},
    {"/etcdserverpb.Cluster/*", kEverything, kEtcd},
    {"/etcdserverpb.Maintenance/Status", kLogin, kEtcd},
    {"/etcdserverpb.Maintenance/Alarm", kLogin, kEtcd},  // The kernel asks for more before a change.
    {"/etcdserverpb.Maintenance/*", kEverything, kEtcd},
    {"/etcdserverpb.Auth/Authenticate", kOpen, kEtcd},
    {"/etcdserverpb.Auth/AuthStatus", kOpen, kEtcd},
    {"/etcdserverpb.Auth/UserGet", kByRequest, kEtcd},
    {"/etcdserverpb.Auth/RoleGet", kByRequest, kEtcd},
    {"/etcdserverpb.Auth/*", kRoot, kEtcd},
    {"/v3lockpb.Lock/Lock", kByRequest, kEtcd},
    {"/v3lockpb.Lock/Unlock", kByRequest, kEtcd},
    {"/v3electionpb.Election/Campaign", kByRequest, kEtcd},
    {"/v3electionpb.Election/Proclaim", kByRequest, kEtcd},
    {"/v3electionpb.Election/Resign", kByRequest, kEtcd},
    {"/v3electionpb.Election/Leader", kByRequest, kEtcd},
    {"/v3electionpb.Election/Observe", kByRequest, kEtcd},

    {"/cairn.v1.Access/WhoAmI", kLogin, kCairn},
    {"/cairn.v1.Access/*", kRoot, kCairn},
    {"/cairn.v1.Admin/ListMembers", kLogin, kCairn},
    {"/cairn.v1.Admin/*", kEverything, kCairn},
    {"/cairn.v1.Registry/*", kEverything, kCairn},
    {"/cairn.v1.Config/*", kEverything, kCairn},
    {"/grpc.health.v1.Health/*", kOpen, kCairn},
    {"/grpc.reflection.*", kOpen, kCairn},

    {"/health", kOpen, kCairn},
    {"/livez*", kOpen, kCairn},
    {"/readyz*", kOpen, kCairn},
    {"/version", kOpen, kCairn},
    {"/metrics", kOpen, kCairn},
    {"/register", kEverything, kCairn},
    {"/unregister/*", kEverything, kCairn},
    {"/discover/*", kEverything, kCairn},
    {"/kv/*", kEverything, kCairn},
    {"/v1/registry/*", kEverything, kCairn},
    {"/v1/config/*", kEverything, kCairn},
    {"/v1/*", kEverything, kConsul},
    {"/v2/*", kEverything, kV2},
};

// Older clients of Consul make these changes by GET.
constexpr std::string_view kChangingGets[] = {"/v1/agent/service/deregister/*", "/v1/agent/check/*"};

bool PathMatches(std::string_view pattern, std::string_view path) {
  return pattern.ends_with('*') ? path.starts_with(pattern.substr(0, pattern.size() - 1)) : path == pattern;
}

}  // namespace

Route RouteOfMethod(std::string_view path) {
  Route route{std::string(path)};
  const RuleRow* row =
      std::ranges::find_if(kRules, [path](const RuleRow& one) { return PathMatches(one.path, path); });
  if (row == std::end(kRules)) return route;
  route.rule = row->rule;
  route.api = row->api;
  return route;
}

Route RouteOfHttp(std::string_view method, std::string_view path) {
  Route route = RouteOfMethod(path);
  route.name = std::string(method).append(" ").append(path);
  route.changes = method != "GET" || std::ranges::any_of(kChangingGets, [path](std::string_view one) {
                    return PathMatches(one, path);
                  });
  return route;
}

std::string_view NameOf(Rule rule) {
  constexpr std::string_view kNames[] = {"missing", "open", "login", "request", "everything", "root"};
  return kNames[static_cast<size_t>(rule)];
}

std::string_view NameOf(Api api) {
  constexpr std::string_view kNames[] = {"etcd", "cairn", "consul", "v2"};
  return kNames[static_cast<size_t>(api)];
}

}  // namespace cairn
