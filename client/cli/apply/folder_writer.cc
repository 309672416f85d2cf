#include "client/cli/apply/folder_writer.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "client/cli/apply/folder.h"
#include "client/cli/apply/folder_files.h"
#include "client/cli/config/config_text.h"
#include "client/cli/config/guard_text.h"
#include "client/cli/config/rollout_syntax.h"
#include "client/terminal/text.h"
#include "common/formats/tree_builder.h"
#include "common/formats/tree_files.h"

namespace cairn::client::apply {
namespace {

using formats::Node;

Node Map() { return formats::MakeNode(Node::Kind::kMap, {}); }
Node Text(std::string text) { return formats::MakeNode(Node::Kind::kString, {}, std::move(text)); }
Node Number(uint64_t number) { return formats::MakeNode(Node::Kind::kNumber, {}, absl::StrCat(number)); }
Node True() { return formats::MakeNode(Node::Kind::kBoolean, {}, "true"); }
Node Size(uint64_t bytes) { return bytes % 1024 == 0 ? Text(SizeText(bytes)) : Number(bytes); }

template <typename Values, typename ToNode>
Node ListOf(const Values& values, ToNode to_node) {
  Node list = formats::MakeNode(Node::Kind::kList, {});
  for (const auto& value : values) list.children.push_back(to_node(value));
  return list;
}

void Put(std::string key, Node value, Node* map) {
  value.key = std::move(key);
  map->children.push_back(std::move(value));
}

void PutUnlessEmpty(std::string key, Node value, Node* map) {
  if (!value.children.empty()) Put(std::move(key), std::move(value), map);
}

// Returns the items that a file of values gives back unchanged.
ConfigItems ItemsAsValues(const ConfigItems& all) {
  ConfigItems values = all;
  std::erase_if(values, [](const auto& entry) {
    return (!entry.second.hidden() && IsWrittenAsString(entry.second)) ||
           std::ranges::count(entry.first, '.') >= formats::kMaxDepth / 2;
  });
  for (size_t removed = 1; removed > 0 && !values.empty();) {
    const ConfigItems read =
        ReadDocument(WriteDocument(values, FileFormat::kYaml), FileFormat::kYaml).value_or(ConfigItems());
    removed = std::erase_if(values, [&](const auto& entry) {
      const auto again = read.find(entry.first);
      return again == read.end() || !IsSameItem(entry.second, again->second, all);
    });
  }
  return values;
}

Node RolloutEntry(const v1::RolloutPlan& plan) {
  Node entry = Map(), metrics = Map();
  PutUnlessEmpty("steps",
                 ListOf(plan.steps(), [](const v1::RolloutStep& step) { return Text(StepText(step)); }),
                 &entry);
  for (auto& [name, value] : SettingsOf(plan)) Put(name, Text(std::move(value)), &entry);
  if (plan.requires_restart()) Put("require-restart", True(), &entry);
  for (const v1::RolloutMetric& metric : plan.guard().metrics()) {
    Node settings = Map();
    Put("query", Text(metric.query()), &settings);
    Put(metric.has_max() ? "max" : "min",
        formats::MakeNode(Node::Kind::kNumber, {},
                          Json(metric.has_max() ? metric.max() : metric.min()).dump()),
        &settings);
    if (metric.for_s() > 0) Put("for", Text(absl::FormatDuration(absl::Seconds(metric.for_s()))), &settings);
    Put(metric.name(), std::move(settings), &metrics);
  }
  PutUnlessEmpty("metrics", std::move(metrics), &entry);
  return entry;
}

class FolderWriter {
 public:
  absl::StatusOr<Node> EntryOf(const Release& release) {
    const Content& content = release.content;
    const std::string folder = "configs/" + release.details.namespace_();
    const ConfigItems values = ItemsAsValues(content.items);
    Node entry = Map(), files = Map();
    for (const auto& [key, item] : content.items) {
      if (values.contains(key)) continue;
      if (item.hidden()) {
        return absl::FailedPreconditionError(absl::StrCat(release.details.namespace_(),
                                                          ": no file can hold the hidden item ", Quoted(key),
                                                          ": remove it, or narrow --scope"));
      }
      Put(key, FileOf(folder + "/files", item), &files);
    }
    if (!values.empty())
      Put("values", Text(Add(folder, "values.yaml", WriteDocument(values, FileFormat::kYaml))), &entry);
    if (content.items.empty()) Put("values", Map(), &entry);
    PutUnlessEmpty("files", std::move(files), &entry);
    if (!content.schema.empty()) Put("schema", Text(Add(folder, "schema.json", content.schema)), &entry);
    PutUnlessEmpty(
        "parents",
        ListOf(content.parents, [](const v1::ConfigParent& parent) { return Text(ParentText(parent)); }),
        &entry);
    PutUnlessEmpty("secrets", ListOf(release.secrets, Text), &entry);
    Put("seen", Number(release.details.number()), &entry);
    if (release.guard.has_plan()) Put("rollout", RolloutEntry(release.guard.plan()), &entry);
    return entry;
  }

  FileTexts Finish(const Node& root) && {
    texts_[kFolderFile] = formats::WriteYaml(root);
    return std::move(texts_);
  }

 private:
  // Returns the path. Some file systems ignore case, so no two paths differ only in that.
  std::string Add(const std::string& folder, const std::string& name, std::string text) {
    std::string path = absl::StrCat(folder, "/", name);
    for (int& number = last_numbers_[absl::AsciiStrToLower(path)];
         !taken_.insert(absl::AsciiStrToLower(path)).second;)
      path = absl::StrCat(folder, "/", ++number + 1, "-", name);
    texts_[path] = std::move(text);
    return path;
  }

  Node FileOf(const std::string& folder, const v1::ConfigItem& item) {
    constexpr size_t kMostNameBytes = 100;
    std::string name = item.key().substr(0, kMostNameBytes);
    std::ranges::replace_if(
        name, [](unsigned char c) { return !absl::ascii_isalnum(c) && c != '.' && c != '-'; }, '_');
    if (name.starts_with('.')) name[0] = '_';
    const v1::ConfigFormat format = std::max(item.format(), v1::CONFIG_FORMAT_TEXT);
    if (FormatOfFile(name) != format)
      absl::StrAppend(&name, ".", format == v1::CONFIG_FORMAT_TEXT ? "txt" : FormatName(format));
    Node options = Map();
    Put("file", Text(Add(folder, name, item.value())), &options);
    if (AsCheckedOutAnywhere(item.value()).value_or("") != item.value() ||
        absl::StripAsciiWhitespace(item.value()).empty())
      Put("exact", True(), &options);
    // git would otherwise convert the line ends.
    if (item.value().find("\r\n") != std::string::npos) texts_[folder + "/.gitattributes"] = "* -text\n";
    PutUnlessEmpty("literal-dots", ListOf(item.literal_dots(), Number), &options);
    return options.children.size() == 1 ? options.children.front() : options;
  }

  FileTexts texts_;
  std::set<std::string> taken_;
  std::map<std::string, int> last_numbers_;
};

Node UserEntry(const User& user) {
  Node entry = Map(), limits = Map();
  Put("roles", ListOf(user.roles, Text), &entry);
  for (const LimitField& field : kLimitFields) {
    if (const uint64_t value = LimitOf(user.limits, field); value != 0)
      Put(field.name, field.is_size ? Size(value) : Number(value), &limits);
  }
  if (user.limits.report_only()) Put("report-only", True(), &limits);
  PutUnlessEmpty("limits", std::move(limits), &entry);
  return entry;
}

Node ProtectionEntry(const v1::ConfigProtection& protection) {
  Node entry = Map();
  if (protection.review()) Put("review", True(), &entry);
  if (protection.min_bake_s() > 0)
    Put("min-bake", Text(absl::FormatDuration(absl::Seconds(protection.min_bake_s()))), &entry);
  PutUnlessEmpty("pipeline", ListOf(protection.pipeline_users(), Text), &entry);
  return entry;
}

void PutRights(const Rights& rights, Node* root) {
  Node roles = Map(), users = Map(), quotas = Map(), protections = Map();
  for (const auto& [name, role] : rights.roles) {
    Node list = ListOf(role.keys(), [](const v1::KeyPermission& keys) { return Text(RightText(keys)); });
    for (const v1::Grant& grant : role.grants()) list.children.push_back(Text(RightText(grant)));
    Put(name, std::move(list), &roles);
  }
  for (const auto& [name, user] : rights.users) Put(name, UserEntry(user), &users);
  for (const auto& [name, bytes] : rights.quotas) Put(QuotaText(name), Size(bytes), &quotas);
  for (const auto& [scope, each] : rights.protections) Put(scope, ProtectionEntry(each), &protections);
  PutUnlessEmpty("roles", std::move(roles), root);
  PutUnlessEmpty("users", std::move(users), root);
  PutUnlessEmpty("quotas", std::move(quotas), root);
  PutUnlessEmpty("protections", std::move(protections), root);
}

}  // namespace

absl::StatusOr<FileTexts> WriteFolder(const std::string& name, const std::vector<std::string>& scope,
                                      const std::vector<Release>& releases, const Rights& rights) {
  FolderWriter writer;
  Node root = Map(), configs = Map();
  Put("version", Number(kFolderVersion), &root);
  Put("name", Text(name), &root);
  PutUnlessEmpty("scope", ListOf(scope, Text), &root);
  for (const Release& release : releases) {
    absl::StatusOr<Node> entry = writer.EntryOf(release);
    if (!entry.ok()) return entry.status();
    Put(release.details.namespace_(), *std::move(entry), &configs);
  }
  PutUnlessEmpty("configs", std::move(configs), &root);
  PutRights(rights, &root);
  return std::move(writer).Finish(root);
}

}  // namespace cairn::client::apply
