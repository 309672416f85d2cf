#include "server/core/kernel/audit.h"

#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/zookeeper/requests.h"
#include "storage/auth/need_text.h"
#include "storage/tables/zookeeper/node_access.h"

namespace cairn::server {
namespace {

using storage::QuoteName;

std::string TargetOfPermission(const internal::AuthCommand::RolePermission& change) {
  using Kind = storage::Need::Kind;
  const authpb::Permission& permission = change.permission();
  const Kind kind = permission.permtype() == authpb::Permission::READ ? Kind::kRead : Kind::kWrite;
  return absl::StrCat(QuoteName(change.role()),
                      permission.permtype() == authpb::Permission::READWRITE ? ": read and " : ": ",
                      storage::DescribeNeed({kind, permission.key(), permission.range_end()}));
}

std::string TargetOfGrant(const internal::AuthCommand::RoleGrant& change) {
  const internal::GrantRecord& grant = change.grant();
  return absl::StrCat(
      QuoteName(change.role()), ": ",
      storage::DescribeNeed(storage::Need::Service(grant.right(), grant.namespace_(), grant.name())),
      grant.prefix() ? " (prefix)" : "");
}

std::string TargetOfToken(const internal::AuthCommand::FixedToken& token) {
  return absl::StrCat("token ", absl::BytesToHexString(token.digest().substr(0, 4)), " of user ",
                      QuoteName(token.user()));
}

std::string TargetOfAuth(const internal::AuthCommand& change) {
  using internal::AuthCommand;
  switch (change.change_case()) {
    case AuthCommand::kSetEnabled:
      return change.set_enabled() ? "enable authentication" : "disable authentication";
    case AuthCommand::kAddUser:
      return "add user " + QuoteName(change.add_user().user());
    case AuthCommand::kDeleteUser:
      return "delete user " + QuoteName(change.delete_user());
    case AuthCommand::kChangePassword:
      return "set the password of user " + QuoteName(change.change_password().user());
    case AuthCommand::kGrantRole:
      return absl::StrCat("give role ", QuoteName(change.grant_role().role()), " to user ",
                          QuoteName(change.grant_role().user()));
    case AuthCommand::kRevokeRole:
      return absl::StrCat("take role ", QuoteName(change.revoke_role().role()), " from user ",
                          QuoteName(change.revoke_role().user()));
    case AuthCommand::kAddRole:
      return "add role " + QuoteName(change.add_role());
    case AuthCommand::kDeleteRole:
      return "delete role " + QuoteName(change.delete_role());
    case AuthCommand::kGrantPermission:
      return "give to role " + TargetOfPermission(change.grant_permission());
    case AuthCommand::kRevokePermission:
      return absl::StrCat("take from role ", QuoteName(change.revoke_permission().role()),
                          ": the permission at key ",
                          QuoteName(change.revoke_permission().permission().key()));
    case AuthCommand::kSetEverything:
      return absl::StrCat(change.set_everything() ? "give to" : "take from",
                          " role \"anonymous\": everything");
    case AuthCommand::kResetRoot:
      return "reset the password of user \"root\"";
    case AuthCommand::kAddGrant:
      return "give to role " + TargetOfGrant(change.add_grant());
    case AuthCommand::kRemoveGrant:
      return "take from role " + TargetOfGrant(change.remove_grant());
    case AuthCommand::kAddFixedToken:
      return "add " + TargetOfToken(change.add_fixed_token());
    case AuthCommand::kRemoveFixedToken:
      return "remove " + TargetOfToken(change.remove_fixed_token());
    case AuthCommand::kAddToken:
    case AuthCommand::CHANGE_NOT_SET:
      break;
  }
  return "";
}

std::string TargetOfTreeImport(const internal::ZooKeeperCommand::Import& step) {
  using Import = internal::ZooKeeperCommand::Import;
  const std::string import = absl::StrCat("ZooKeeper import ", absl::Hex(step.id(), absl::kZeroPad16), ": ");
  if (step.nodes().empty()) return import + absl::AsciiStrToLower(Import::Step_Name(step.step()));
  return absl::StrCat(import, "write nodes from ", QuoteName(step.nodes(0).path()), " to ",
                      QuoteName(step.nodes().rbegin()->path()), ", ", step.nodes_size(), " in all");
}

std::string TargetOfTreeRepair(const internal::ZooKeeperCommand::Repair& repair) {
  return absl::StrCat(repair.acl().empty() ? "delete" : "set the ACL of", " ZooKeeper's node ",
                      QuoteName(repair.path()), repair.recursive() ? " and all nodes below it" : "");
}

// Returns one line for each write, and the audit log makes an event of each line. A target's size is limited,
// so a single target would hide most of a pipeline's writes.
std::string TargetsOfTreeWrites(std::string_view frames) {
  std::string lines;
  while (const std::optional<std::string_view> frame = zookeeper::TakeFrame(&frames)) {
    const std::optional<zookeeper::Request> request = zookeeper::DecodeRequest(*frame);
    if (!request.has_value() || !zookeeper::IsWrite(request->operation.op)) continue;
    const auto needs = [&request](storage::NeedVisitor visit) { zookeeper::NeedsOfWrite(*request, visit); };
    absl::StrAppend(&lines, lines.empty() ? "" : "\n", Audit::TargetOf(needs));
  }
  return lines;
}

}  // namespace

std::string Audit::TargetOf(const internal::Command& command) {
  if (command.has_auth()) return TargetOfAuth(command.auth());
  if (command.has_lease_grant()) return absl::StrCat("lease ", absl::Hex(command.lease_grant().id()));
  if (command.has_compact()) return absl::StrCat("compact at revision ", command.compact().revision());
  if (command.zookeeper().has_import()) return TargetOfTreeImport(command.zookeeper().import());
  if (command.zookeeper().has_repair()) return TargetOfTreeRepair(command.zookeeper().repair());
  if (command.zookeeper().has_requests()) return TargetsOfTreeWrites(command.zookeeper().requests().frames());
  if (command.has_backup()) {
    const internal::BackupCommand& backup = command.backup();
    return absl::StrCat(backup.has_start() ? "start" : "end", " the continuous backup ",
                        absl::Hex(backup.has_start() ? backup.start().id() : backup.end(), absl::kZeroPad16));
  }
  if (command.has_alarm_change()) {
    const internal::AlarmChange& alarm = command.alarm_change();
    return absl::StrCat(alarm.clear() ? "clear" : "raise", " alarm ",
                        etcdserverpb::AlarmType_Name(alarm.type()), " of member ",
                        absl::Hex(alarm.member_id()));
  }
  return TargetOf([&command](storage::NeedVisitor visit) { storage::NeedsOf(command, visit); });
}

std::string Audit::TargetOf(const internal::MemberChange& change) {
  return absl::StrCat(
      absl::AsciiStrToLower(internal::MemberChange::Kind_Name(change.kind())), " member ",
      absl::Hex(change.member_id()),
      change.peer_urls().empty() ? "" : " at " + QuoteName(absl::StrJoin(change.peer_urls(), ",")));
}

std::string Audit::TargetOf(storage::NeedSource needs) {
  constexpr size_t kMaxTargetBytes = 4096;
  std::string target;
  size_t left_out = 0;
  needs([&](const storage::Need& need) {
    if (need.kind == storage::Need::Kind::kLogin || need.kind == storage::Need::Kind::kEverythingBeforeGrants)
      return;
    if (target.size() >= kMaxTargetBytes) {
      ++left_out;
      return;
    }
    absl::StrAppend(&target, target.empty() ? "" : ", ", storage::DescribeNeed(need));
  });
  if (left_out != 0) absl::StrAppend(&target, ", and ", left_out, " more");
  return target;
}

}  // namespace cairn::server
