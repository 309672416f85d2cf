// Compares two clusters' users, roles and authentication switch. No call shows passwords.
#include <map>
#include <set>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/cli/migrate/comparison.h"
#include "client/terminal/text.h"
#include "proto/errors.h"
#include "proto/etcd/auth.grpc.pb.h"

namespace cairn::client {
namespace {

using EtcdAuth = etcdserverpb::Auth::Stub;

struct ClusterAccess {
  bool is_enabled = false;
  Comparison::Descriptions users;
  Comparison::Descriptions roles;
};

template <typename Request, typename Response>
absl::StatusOr<Response> AskAuth(Client& client,
                                 grpc::Status (EtcdAuth::*method)(grpc::ClientContext*, const Request&,
                                                                  Response*),
                                 const std::type_identity_t<Request>& request = {}) {
  Response response;
  absl::Status status =
      client.Run(CallKind::kRead, [&](grpc::ClientContext& context, const Endpoint& endpoint) {
        response.Clear();
        return (endpoint.auth().*method)(&context, request, &response);
      });
  if (!status.ok()) return status;
  return response;
}

absl::StatusOr<bool> IsAuthEnabled(Client& client) {
  const auto status = AskAuth(client, &EtcdAuth::AuthStatus);
  if (status.ok()) return status->enabled();
  if (!absl::IsUnimplemented(status.status())) return status.status();
  // etcd 3.4 has no AuthStatus. Its refusal of a login without a name tells the state.
  absl::Status login = AskAuth(client, &EtcdAuth::Authenticate).status();
  const std::string refusal(login.message());
  if (refusal == InfoOf(ClientError::kAuthNotEnabled).text) return false;
  if (login.ok() || refusal == InfoOf(ClientError::kAuthFailed).text) return true;
  return login;
}

std::string DescribeUserRoles(const etcdserverpb::AuthUserGetResponse& user) {
  std::set<std::string> roles;
  for (const std::string& role : user.roles()) roles.insert(Quoted(role));
  return roles.empty() ? "no role" : absl::StrCat("the roles ", absl::StrJoin(roles, " "));
}

// etcd can list one range several times, so the description unites the rights on each range.
std::string DescribeRolePermissions(const etcdserverpb::AuthRoleGetResponse& role) {
  struct Rights {
    bool read = false;
    bool write = false;
  };
  std::map<std::pair<std::string, std::string>, Rights> ranges;
  for (const authpb::Permission& permission : role.perm()) {
    Rights& rights = ranges[{permission.key(), permission.range_end()}];
    rights.read |= permission.permtype() != authpb::Permission::WRITE;
    rights.write |= permission.permtype() != authpb::Permission::READ;
  }
  std::vector<std::string> parts;
  parts.reserve(ranges.size());
  for (const auto& [range, rights] : ranges) {
    parts.push_back(absl::StrCat(rights.read ? "read" : "", rights.write ? "write" : "", " on ",
                                 Quoted(range.first),
                                 range.second.empty() ? "" : " to " + Quoted(range.second)));
  }
  return parts.empty() ? "no permission" : absl::StrJoin(parts, " and ");
}

absl::StatusOr<ClusterAccess> ReadClusterAccess(ComparedCluster* cluster, Progress& progress) {
  Client& client = cluster->client;
  progress.Text(absl::StrCat("reading the ", cluster->name, "'s users and roles"));
  ClusterAccess access;
  const auto users = AskAuth(client, &EtcdAuth::UserList);
  if (!users.ok()) return cluster->Answered(users.status());
  for (const std::string& name : users->users()) {
    etcdserverpb::AuthUserGetRequest request;
    request.set_name(name);
    const auto user = AskAuth(client, &EtcdAuth::UserGet, request);
    if (!user.ok()) return cluster->Answered(user.status());
    access.users[name] = DescribeUserRoles(*user);
  }
  const auto roles = AskAuth(client, &EtcdAuth::RoleList);
  if (!roles.ok()) return cluster->Answered(roles.status());
  for (const std::string& name : roles->roles()) {
    etcdserverpb::AuthRoleGetRequest request;
    request.set_role(name);
    const auto role = AskAuth(client, &EtcdAuth::RoleGet, request);
    if (!role.ok()) return cluster->Answered(role.status());
    // Role root may do everything, but versions of etcd list different permissions for it.
    access.roles[name] = name == "root" ? "every right" : DescribeRolePermissions(*role);
  }
  const absl::StatusOr<bool> is_enabled = IsAuthEnabled(client);
  if (!is_enabled.ok()) return cluster->Answered(is_enabled.status());
  access.is_enabled = *is_enabled;
  cluster->users = access.users.size();
  cluster->roles = access.roles.size();
  return access;
}

}  // namespace

absl::Status CompareClusterAccess(Comparison* comparison, Progress& progress) {
  const auto source = ReadClusterAccess(&comparison->source, progress);
  if (!source.ok()) return source.status();
  const auto target = ReadClusterAccess(&comparison->target, progress);
  if (!target.ok()) return target.status();
  comparison->AddDifferences("user", source->users, target->users);
  comparison->AddDifferences("role", source->roles, target->roles);
  if (source->is_enabled != target->is_enabled) {
    comparison->Add(
        {"auth", "",
         absl::StrCat("authentication is on only in the ", source->is_enabled ? "source" : "target")});
  }
  return absl::OkStatus();
}

}  // namespace cairn::client
