#include "server/core/kernel/audit.h"

#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "storage/ports/need_text.h"
#include "storage/tables/all/all_tables.h"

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
  constexpr size_t kIdBytes = 8;  // as the list of tokens shows it
  return absl::StrCat("token ", absl::BytesToHexString(token.digest().substr(0, kIdBytes)), " of user ",
                      QuoteName(token.user()));
}

std::string TargetOfBinding(const internal::AuthCommand::Binding& change) {
  std::string text =
      absl::StrCat("user ", QuoteName(change.binding().user()), " at issuer ", QuoteName(change.issuer()));
  for (const auto& claim : change.binding().claims())
    absl::StrAppend(&text, " ", QuoteName(claim.name()), "=", QuoteName(claim.value()));
  return text;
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
    case AuthCommand::kSetLimits:
      return absl::StrCat("limit user ", QuoteName(change.set_limits().user()), " to {",
                          change.set_limits().limits().ShortDebugString(), "}");
    case AuthCommand::kSetQuota:
      return absl::StrCat("set the quota of ", storage::DescribeQuota(change.set_quota()), " to ",
                          change.set_quota().bytes(), " bytes");
    case AuthCommand::kRemoveQuota:
      return "remove the quota of " + storage::DescribeQuota(change.remove_quota());
    case AuthCommand::kPutIssuer:
      return absl::StrCat("set issuer ", QuoteName(change.put_issuer().issuer().name()), " to ",
                          QuoteName(change.put_issuer().issuer().url()));
    case AuthCommand::kRemoveIssuer:
      return "remove issuer " + QuoteName(change.remove_issuer());
    case AuthCommand::kAddBinding:
      return "bind " + TargetOfBinding(change.add_binding());
    case AuthCommand::kRemoveBinding:
      return "unbind " + TargetOfBinding(change.remove_binding());
    case AuthCommand::kSetIssuerKeys:
      return "store the keys of issuer " + QuoteName(change.set_issuer_keys().issuer());
    case AuthCommand::kAddToken:
    case AuthCommand::CHANGE_NOT_SET:
      break;
  }
  return "";
}

}  // namespace

std::string Audit::TargetOf(const internal::Command& command, const storage::TableCommand* table) {
  if (command.has_auth()) return TargetOfAuth(command.auth());
  if (command.has_lease_grant()) return absl::StrCat("lease ", absl::Hex(command.lease_grant().id()));
  if (command.has_compact()) return absl::StrCat("compact at revision ", command.compact().revision());
  if (storage::IsTableCommand(command)) {
    if (table == nullptr) return "a write with text that is not UTF-8";
    if (std::optional<std::string> target = table->AuditTarget()) return *std::move(target);
    return storage::DescribeNeeds([table](storage::NeedVisitor visit) { storage::NeedsOf(*table, visit); });
  }
  if (command.has_alarm_change()) {
    const internal::AlarmChange& alarm = command.alarm_change();
    return absl::StrCat(alarm.clear() ? "clear" : "raise", " alarm ",
                        etcdserverpb::AlarmType_Name(alarm.type()), " of member ",
                        absl::Hex(alarm.member_id()));
  }
  return storage::DescribeNeeds([&command](storage::NeedVisitor visit) { storage::NeedsOf(command, visit); });
}

std::string Audit::TargetOf(const internal::MemberChange& change) {
  return absl::StrCat(
      absl::AsciiStrToLower(internal::MemberChange::Kind_Name(change.kind())), " member ",
      absl::Hex(change.member_id()),
      change.peer_urls().empty() ? "" : " at " + QuoteName(absl::StrJoin(change.peer_urls(), ",")));
}

}  // namespace cairn::server
