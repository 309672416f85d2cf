#include "client/cli/apply/rights_reader.h"

#include <cstdint>
#include <limits>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "client/cli/arguments.h"
#include "client/cli/security/auth_client.h"
#include "client/terminal/text.h"

namespace cairn::client::apply {
namespace {

using agent::YamlFile;
using agent::YamlSection;
using formats::Node;

uint64_t ReadSize(YamlFile& file, const Node& node) {
  std::string text = node.text;
  uint64_t bytes = 0;
  if (const std::string problem = AsBytes()(text); !problem.empty() || !absl::SimpleAtoi(text, &bytes))
    file.Fail(node.key_position, absl::StrCat(node.key, ": ", problem));
  return bytes;
}

v1::Limits ReadLimits(YamlFile& file, const Node& node) {
  YamlSection section(file, node, "limits");
  v1::Limits limits;
  for (const LimitField& field : kLimitFields) {
    if (!section.Has(field.name)) continue;
    SetLimitField(field,
                  field.is_size ? ReadSize(file, *node.Find(field.name))
                                : static_cast<uint64_t>(
                                      section.Number(field.name, 0, 0, std::numeric_limits<uint32_t>::max())),
                  &limits);
  }
  const bool report_only = ReadFlag(section, "report-only");
  section.RefuseOthers();
  if (report_only && limits.ByteSizeLong() == 0)
    section.Fail("report-only", "it needs a limit, such as rate: 500");
  limits.set_report_only(report_only);
  return limits;
}

void ReadRole(YamlFile& file, const Node& entry, DeclaredRights* rights) {
  const std::string what = "role " + Quoted(entry.key);
  if (entry.key.empty() || entry.key == kRootName)
    return file.Fail(entry.key_position, what + " cannot be declared: choose another name");
  if (IsAbsent(file, entry)) {
    rights->absent.roles[entry.key];
    return;
  }
  if (!entry.IsList())
    return file.Fail(entry.key_position, what + ": write a list of rights, [] for none, or {absent: true}");
  v1::AccessRole& role = rights->present.roles[entry.key];
  for (const Node& right : entry.children) {
    if (right.IsMap())
      file.Fail(right,
                what + ": YAML reads a colon before a blank as a map, so put this right in single quotes");
    if (const absl::Status added = AddRight(right.text, &role); !added.ok())
      file.Fail(right, absl::StrCat(what, ": ", added.message()));
  }
}

void ReadUser(YamlFile& file, const Node& entry, DeclaredRights* rights) {
  const std::string what = "user " + Quoted(entry.key);
  if (entry.key.empty()) return file.Fail(entry.key_position, "a user needs a name");
  const bool is_absent = IsAbsent(file, entry);
  User& user = (is_absent ? rights->absent : rights->present).users[entry.key];
  if (!is_absent) {
    YamlSection section(file, entry, what);
    const bool has_roles = section.Has("roles");
    for (const std::string& role : section.Texts("roles")) {
      if (!user.roles.insert(role).second) section.Fail("roles", Quoted(role) + " is there twice");
      if (rights->absent.roles.contains(role)) section.Fail("roles", Quoted(role) + " is marked absent");
    }
    if (section.Has("limits")) user.limits = ReadLimits(file, *entry.Find("limits"));
    section.RefuseOthers();
    if (!has_roles) file.Fail(entry.key_position, what + ": write roles: [NAME, …], or roles: [] for none");
  }
  if (entry.key == kRootName && (!user.roles.contains(kRootName) || user.limits.ByteSizeLong() > 0))
    file.Fail(entry.key_position, what + " must keep role root, and can have no limits");
}

void ReadQuota(YamlFile& file, const Node& entry, DeclaredRights* rights) {
  const std::string what = "quota " + Printable(entry.key);
  const absl::StatusOr<QuotaName> name = ParseQuotaName(entry.key);
  if (!name.ok()) return file.Fail(entry.key_position, absl::StrCat(what, ": ", name.status().message()));
  if (rights->present.quotas.contains(*name) || rights->absent.quotas.contains(*name))
    return file.Fail(entry.key_position, what + " is there twice");
  if (IsAbsent(file, entry)) {
    rights->absent.quotas[*name];
    return;
  }
  const uint64_t bytes = rights->present.quotas[*name] = ReadSize(file, entry);
  if (bytes == 0) file.Fail(entry.key_position, what + ": write a size above 0, or {absent: true}");
}

void ReadProtection(YamlFile& file, const Node& entry, DeclaredRights* rights) {
  const std::string what = "protection " + Quoted(entry.key);
  if (!IsScope(entry.key))
    return file.Fail(entry.key_position, what + ": write TENANT, TENANT/ENVIRONMENT or a whole namespace");
  if (IsAbsent(file, entry)) {
    rights->absent.protections[entry.key];
    return;
  }
  YamlSection section(file, entry, what);
  v1::ConfigProtection& protection = rights->present.protections[entry.key];
  protection.set_scope(entry.key);
  protection.set_review(ReadFlag(section, "review"));
  if (section.Has("min-bake")) {
    const absl::Duration bake = PeriodOrZero(section.Text("min-bake"));
    if (bake < absl::Seconds(1) || bake > absl::Hours(7 * 24))
      return section.Fail("min-bake", "write 1s to 7d, as in 5m");
    protection.set_min_bake_s(
        static_cast<uint32_t>(absl::ToInt64Seconds(absl::Ceil(bake, absl::Seconds(1)))));
  }
  const std::vector<std::string> listed = section.Texts("pipeline");
  const std::set<std::string> users(listed.begin(), listed.end());
  protection.mutable_pipeline_users()->Assign(users.begin(), users.end());
  section.RefuseOthers();
  if (!protection.review() && protection.min_bake_s() == 0)
    file.Fail(entry.key_position, what + ": write review: true, min-bake: TIME, or {absent: true}");
  if (!protection.review() && !users.empty()) section.Fail("pipeline", "it needs review: true");
  if (users.size() > 16) section.Fail("pipeline", "name at most 16 users");
}

}  // namespace

const std::vector<Node>& EntriesOf(YamlFile& file, const Node& node, const std::string& key) {
  static const auto& none = *new std::vector<Node>();
  const Node* section = node.Find(key);
  if (section == nullptr || section->IsNull()) return none;
  if (section->IsMap()) return section->children;
  file.Fail(section->key_position, key + ": write NAME: VALUE, one on each line");
  return none;
}

bool ReadFlag(YamlSection& section, const std::string& key) {
  const std::string text = absl::AsciiStrToLower(section.Text(key, "false"));
  if (text != "true" && text != "false") section.Fail(key, "write true or false");
  return text == "true";
}

bool IsAbsent(YamlFile& file, const Node& entry) {
  if (!entry.IsMap() || entry.Find("absent") == nullptr) return false;
  YamlSection section(file, entry, Printable(entry.key));
  if (!ReadFlag(section, "absent")) section.Fail("absent", "write absent: true, or leave it out");
  if (entry.children.size() > 1) section.Fail("absent", "it deletes the entry, so remove the other settings");
  return true;
}

DeclaredRights ReadRights(YamlFile& file, const std::string& file_name, const Node& root) {
  DeclaredRights rights;
  for (const Node& entry : EntriesOf(file, root, "roles")) ReadRole(file, entry, &rights);
  for (const Node& entry : EntriesOf(file, root, "users")) {
    ReadUser(file, entry, &rights);
    rights.user_places[entry.key] = absl::StrCat(file_name, ":", entry.key_position.line);
  }
  for (const Node& entry : EntriesOf(file, root, "quotas")) ReadQuota(file, entry, &rights);
  for (const Node& entry : EntriesOf(file, root, "protections")) {
    ReadProtection(file, entry, &rights);
    rights.protection_places[entry.key] = absl::StrCat(file_name, ":", entry.key_position.line);
  }
  return rights;
}

}  // namespace cairn::client::apply
