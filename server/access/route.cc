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

struct RuleText {
  std::string_view name;
  std::string_view right;
};

// In the order of the enum.
constexpr RuleText kRuleTexts[] = {
    {"missing", "role root"},
    {"open", "nothing"},
    {"login", "a login"},
    {"request", "the rights of its request"},
    {"keys", "read or write on the keys"},
    {"service-list", "a login"},
    {"service-read", "service read"},
    {"service-write", "service write"},
    {"config-list", "a login"},
    {"config-read", "config read"},
    {"config-draft", "config draft"},
    {"config-publish", "config publish"},
    {"config-rollout", "config rollout"},
    {"config-approve", "config approve"},
    {"cluster-read", "cluster read"},
    {"cluster-operate", "cluster operate"},
    {"cluster-backup", "cluster backup"},
    {"everything", "role root"},
    {"root", "role root"},
};
static_assert(std::size(kRuleTexts) == static_cast<size_t>(kRoot) + 1);

// The first matching row counts.
constexpr RuleRow kRules[] = {
    {"/etcdserverpb.KV/Range", kByRequest, kEtcd},
    {"/etcdserverpb.KV/Put", kByRequest, kEtcd},
    {"/etcdserverpb.KV/DeleteRange", kByRequest, kEtcd},
    {"/etcdserverpb.KV/Txn", kByRequest, kEtcd},
    {"/etcdserverpb.KV/Compact", kClusterOperate, kEtcd},
    {"/etcdserverpb.Watch/Watch", kByRequest, kEtcd},
    {"/etcdserverpb.Lease/*", kLogin, kEtcd},  // The kernel also checks the keys of the lease.
    {"/etcdserverpb.Cluster/MemberList", kLogin, kEtcd},
    {"/etcdserverpb.Cluster/*", kClusterOperate, kEtcd},
    {"/etcdserverpb.Maintenance/Status", kLogin, kEtcd},
    {"/etcdserverpb.Maintenance/Alarm", kLogin, kEtcd},  // The kernel asks for more before a change.
    {"/etcdserverpb.Maintenance/Snapshot", kClusterBackup, kEtcd},
    {"/etcdserverpb.Maintenance/*", kClusterOperate, kEtcd},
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
    {"/cairn.v1.Access/CheckAccess", kLogin, kCairn},
    {"/cairn.v1.Access/*", kRoot, kCairn},
    {"/cairn.v1.Admin/ListMembers", kLogin, kCairn},
    {"/cairn.v1.Admin/GetIntegrity", kClusterRead, kCairn},
    {"/cairn.v1.Admin/Diagnose", kClusterRead, kCairn},
    {"/cairn.v1.Admin/GetUpgrade", kClusterRead, kCairn},
    {"/cairn.v1.Admin/AddMember", kClusterOperate, kCairn},
    {"/cairn.v1.Admin/ReplaceMember", kClusterOperate, kCairn},
    {"/cairn.v1.Admin/FinishUpgrade", kClusterOperate, kCairn},
    {"/cairn.v1.Overview/GetOverview", kClusterRead, kCairn},
    {"/cairn.v1.Registry/ListServices", kServiceList, kCairn},
    {"/cairn.v1.Registry/Discover", kServiceRead, kCairn},
    {"/cairn.v1.Registry/Pick", kServiceRead, kCairn},
    {"/cairn.v1.Registry/Watch", kServiceRead, kCairn},
    {"/cairn.v1.Registry/Register", kServiceWrite, kCairn},
    {"/cairn.v1.Registry/Heartbeat", kServiceWrite, kCairn},
    {"/cairn.v1.Registry/Deregister", kServiceWrite, kCairn},
    {"/cairn.v1.Registry/Drain", kServiceWrite, kCairn},
    {"/cairn.v1.Registry/SetStatus", kServiceWrite, kCairn},
    {"/cairn.v1.Registry/Subscribers", kServiceWrite, kCairn},
    {"/cairn.v1.Config/ListConfigs", kConfigList, kCairn},
    {"/cairn.v1.Config/GetConfig", kConfigRead, kCairn},
    {"/cairn.v1.Config/WatchConfig", kConfigRead, kCairn},
    {"/cairn.v1.Config/ReportConfig", kConfigRead, kCairn},
    {"/cairn.v1.Config/DescribeConfig", kConfigRead, kCairn},
    {"/cairn.v1.Config/History", kConfigRead, kCairn},
    {"/cairn.v1.Config/GetRelease", kConfigRead, kCairn},
    {"/cairn.v1.Config/DiffReleases", kConfigRead, kCairn},
    {"/cairn.v1.Config/GetRollout", kConfigRead, kCairn},
    {"/cairn.v1.Config/ListConfigClients", kConfigRead, kCairn},
    {"/cairn.v1.Config/EditDraft", kConfigDraft, kCairn},
    {"/cairn.v1.Config/GetDraft", kConfigDraft, kCairn},
    {"/cairn.v1.Config/DiscardDraft", kConfigDraft, kCairn},
    {"/cairn.v1.Config/Publish", kConfigPublish, kCairn},
    {"/cairn.v1.Config/Rollback", kConfigPublish, kCairn},
    {"/cairn.v1.Config/PromoteRollout", kConfigRollout, kCairn},
    {"/cairn.v1.Config/AbortRollout", kConfigRollout, kCairn},
    {"/cairn.v1.Config/SetRetention", kConfigApprove, kCairn},
    {"/cairn.v1.Config/DeleteConfig", kConfigApprove, kCairn},
    {"/grpc.health.v1.Health/*", kOpen, kCairn},
    {"/grpc.reflection.*", kOpen, kCairn},

    {"/health", kOpen, kCairn},
    {"/livez*", kOpen, kCairn},
    {"/readyz*", kOpen, kCairn},
    {"/version", kOpen, kCairn},
    {"/metrics", kOpen, kCairn},
    {"/console*", kOpen, kCairn},
    {"/register", kServiceWrite, kCairn},
    {"/unregister/*", kServiceWrite, kCairn},
    {"/discover/*", kServiceRead, kCairn},
    {"/kv/*", kKeys, kCairn},
    {"/v1/registry/services", kServiceList, kCairn},
    {"/v1/registry/discover", kServiceRead, kCairn},
    {"/v1/registry/pick", kServiceRead, kCairn},
    {"/v1/registry/watch", kServiceRead, kCairn},
    {"/v1/registry/register", kServiceWrite, kCairn},
    {"/v1/registry/heartbeat", kServiceWrite, kCairn},
    {"/v1/registry/deregister", kServiceWrite, kCairn},
    {"/v1/registry/drain", kServiceWrite, kCairn},
    {"/v1/registry/set-status", kServiceWrite, kCairn},
    {"/v1/registry/subscribers", kServiceWrite, kCairn},
    {"/v1/config/list", kConfigList, kCairn},
    {"/v1/config/get", kConfigRead, kCairn},
    {"/v1/config/watch", kConfigRead, kCairn},
    {"/v1/config/report", kConfigRead, kCairn},
    {"/v1/config/describe", kConfigRead, kCairn},
    {"/v1/config/history", kConfigRead, kCairn},
    {"/v1/config/release", kConfigRead, kCairn},
    {"/v1/config/diff", kConfigRead, kCairn},
    {"/v1/config/rollout", kConfigRead, kCairn},
    {"/v1/config/clients", kConfigRead, kCairn},
    {"/v1/config/edit-draft", kConfigDraft, kCairn},
    {"/v1/config/draft", kConfigDraft, kCairn},
    {"/v1/config/discard-draft", kConfigDraft, kCairn},
    {"/v1/config/publish", kConfigPublish, kCairn},
    {"/v1/config/rollback", kConfigPublish, kCairn},
    {"/v1/config/promote-rollout", kConfigRollout, kCairn},
    {"/v1/config/abort-rollout", kConfigRollout, kCairn},
    {"/v1/config/set-retention", kConfigApprove, kCairn},
    {"/v1/config/delete", kConfigApprove, kCairn},

    {"/v1/status/*", kOpen, kConsul},
    {"/v1/kv", kKeys, kConsul},
    {"/v1/kv/*", kKeys, kConsul},
    {"/v1/txn", kKeys, kConsul},
    {"/v1/session/*", kLogin, kConsul},
    {"/v1/agent/self", kLogin, kConsul},
    {"/v1/agent/members", kLogin, kConsul},
    {"/v1/catalog/datacenters", kLogin, kConsul},
    {"/v1/event/*", kLogin, kConsul},
    {"/v1/events", kLogin, kConsul},
    {"/v1/query", kLogin, kConsul},
    {"/v1/query/*", kLogin, kConsul},
    {"/v1/operator", kLogin, kConsul},
    {"/v1/operator/*", kLogin, kConsul},
    {"/v1/acl/token/self", kLogin, kConsul},
    {"/v1/agent/service/register", kServiceWrite, kConsul},
    {"/v1/agent/service/deregister/*", kServiceWrite, kConsul},
    {"/v1/agent/service/maintenance/*", kServiceWrite, kConsul},
    {"/v1/agent/check/*", kServiceWrite, kConsul},
    {"/v1/agent/maintenance", kServiceWrite, kConsul},
    {"/v1/catalog/register", kServiceWrite, kConsul},
    {"/v1/catalog/deregister", kServiceWrite, kConsul},
    {"/v1/agent/service/*", kServiceRead, kConsul},
    {"/v1/agent/health/*", kServiceRead, kConsul},
    {"/v1/catalog/service/*", kServiceRead, kConsul},
    {"/v1/catalog/connect/*", kServiceRead, kConsul},
    {"/v1/health/service/*", kServiceRead, kConsul},
    {"/v1/health/checks/*", kServiceRead, kConsul},
    {"/v1/health/connect/*", kServiceRead, kConsul},
    {"/v1/health/ingress/*", kServiceRead, kConsul},
    {"/v1/agent/services", kServiceList, kConsul},
    {"/v1/agent/checks", kServiceList, kConsul},
    {"/v1/catalog/services", kServiceList, kConsul},
    {"/v1/catalog/nodes", kServiceList, kConsul},
    {"/v1/catalog/node/*", kServiceList, kConsul},
    {"/v1/catalog/node-services/*", kServiceList, kConsul},
    {"/v1/health/node/*", kServiceList, kConsul},
    {"/v1/health/state/*", kServiceList, kConsul},
    {"/v1/*", kEverything, kConsul},  // These routes answer that cairn does not serve them.

    {"/v2/keys", kKeys, kV2},
    {"/v2/keys/*", kKeys, kV2},
    {"/v2/members", kLogin, kV2},
    {"/v2/members/*", kLogin, kV2},
    {"/v2/machines", kLogin, kV2},
    {"/v2/stats/*", kLogin, kV2},
};

// Older clients of Consul make these changes by GET.
constexpr std::string_view kChangingGets[] = {"/v1/agent/service/deregister/*", "/v1/agent/check/*"};

constexpr std::string_view kStreamsThatKeepRights[] = {"/cairn.v1.Registry/Watch",
                                                       "/cairn.v1.Config/WatchConfig"};

// etcd keeps a watch stream open and refuses each watch, and its clients then log in again.
constexpr std::string_view kEtcdWatch = "/etcdserverpb.Watch/Watch";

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
  route.keeps_rights = std::ranges::count(kStreamsThatKeepRights, path) != 0;
  route.outlives_bad_token = path == kEtcdWatch;
  return route;
}

Route RouteOfHttp(std::string_view method, std::string_view path) {
  Route route = RouteOfMethod(path);
  route.name = std::string(method).append(" ").append(path);
  route.is_http = true;
  route.keeps_rights = route.api != kEtcd && route.rule != kOpen;
  route.changes = method != "GET" || std::ranges::any_of(kChangingGets, [path](std::string_view one) {
                    return PathMatches(one, path);
                  });
  return route;
}

std::string_view NameOf(Rule rule) { return kRuleTexts[static_cast<size_t>(rule)].name; }

std::string_view RightOf(Rule rule) { return kRuleTexts[static_cast<size_t>(rule)].right; }

std::string_view NameOf(Api api) {
  constexpr std::string_view kNames[] = {"etcd", "cairn", "consul", "v2"};
  return kNames[static_cast<size_t>(api)];
}

}  // namespace cairn
