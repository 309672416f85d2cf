// Reads cairn.yaml and the files that it names.
#include <algorithm>
#include <limits>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "client/cli/apply/folder.h"
#include "client/cli/apply/folder_files.h"
#include "client/cli/apply/rights_reader.h"
#include "client/cli/config/config_text.h"
#include "client/cli/config/rollout_metrics.h"
#include "client/cli/config/rollout_options.h"
#include "client/terminal/text.h"
#include "common/config_files/secret_comments.h"
#include "common/formats/properties_reader.h"
#include "common/formats/text.h"
#include "common/formats/yaml_reader.h"
#include "common/names/names.h"
#include "common/utf8.h"

namespace cairn::client::apply {
namespace {

using agent::YamlFile;
using agent::YamlSection;
using formats::Node;

constexpr size_t kNameBytes = 64;
constexpr size_t kValuesBytes = 32 << 20;  // more than a release can hold
// An item can have 1 MiB, and UTF-16 or CR LF can double its file.
constexpr size_t kItemFileBytes = 2 << 20;

bool IsNamespace(const std::string& text) { return IsScope(text) && std::ranges::count(text, '/') == 2; }

bool IsBlank(const std::string& text) { return absl::StripAsciiWhitespace(text).empty(); }

std::optional<double> ReadPercent(YamlSection& section, const std::string& key) {
  if (!section.Has(key)) return std::nullopt;
  std::string text = section.Text(key);
  if (text.ends_with('%')) text.pop_back();
  double percent = -1;
  if (!absl::SimpleAtod(text, &percent) || !(percent >= 0 && percent <= 100))
    section.Fail(key, "write a number from 0 to 100");
  return percent;
}

void ReadRollout(YamlFile& file, const Node& node, DeclaredConfig* config) {
  YamlSection section(file, node, "rollout");
  const auto text = [&section](const char* key) { return section.Has(key) ? section.RequiredText(key) : ""; };
  RolloutOptions options;
  options.steps = section.Texts("steps");
  options.bake = text("bake");
  options.max_lost = text("max-lost");
  options.service = text("service");
  options.service_namespace = text("service-namespace");
  options.max_unhealthy = text("max-unhealthy");
  options.within = text("within");
  config->reverts_repair = !section.Has("repair") || section.Flag("repair");
  options.deadline = text("deadline");
  options.require_restart = section.Flag("require-restart");
  if (section.Has("metrics")) options.metrics = ReadMetrics(file, *node.Find("metrics"));
  if (section.Has("max-rejected"))
    options.max_rejected = section.Number("max-rejected", 0, 0, std::numeric_limits<uint32_t>::max());
  options.max_rejected_percent = ReadPercent(section, "max-rejected-percent");
  options.min_applied_percent = ReadPercent(section, "min-applied-percent").value_or(0);
  section.RefuseOthers();
  using Pair = std::pair<const char*, const char*>;
  for (const auto& [key, needed] :
       {Pair{"max-unhealthy", "service"}, Pair{"service-namespace", "service"},
        Pair{"min-applied-percent", "within"}, Pair{"within", "min-applied-percent"}}) {
    if (section.Has(key) && !section.Has(needed))
      section.Fail(key, absl::StrCat("it needs ", needed, " too"));
  }
  absl::StatusOr<v1::RolloutPlan> plan = PlanOf(options);
  if (!plan.ok())
    return file.Fail(node.key_position, "rollout: " + absl::StrReplaceAll(plan.status().message(),
                                                                          {{"--step", "steps"}, {"--", ""}}));
  config->rollout = *std::move(plan);
}

// Reads one entry of `configs`.
class ConfigReader {
 public:
  ConfigReader(FolderFiles& files, YamlFile& file, const Node& entry)
      : files_(files), file_(file), entry_(entry), section_(file, entry, entry.key) {}

  DeclaredConfig Read() && {
    config_.name = entry_.key;
    config_.place = absl::StrCat(files_.Shown(kFolderFile), ":", entry_.key_position.line);
    config_.seen = static_cast<uint64_t>(section_.Number("seen", 0, 1, std::numeric_limits<int64_t>::max()));
    config_.absent = ReadFlag(section_, "absent");
    const size_t settings = entry_.children.size() - (section_.Has("seen") ? 1 : 0);
    if (config_.absent && settings > 1)
      section_.Fail("absent", "it deletes the namespace, so remove the other settings");
    if (settings == 0)
      file_.Fail(entry_.key_position,
                 config_.name + " declares nothing: write values: FILE, or absent: true");
    for (const char* key : {"values", "files", "schema", "parents", "secrets", "rollout"}) section_.Has(key);
    section_.RefuseOthers();
    if (section_.Has("values")) ReadValues(*entry_.Find("values"));
    for (const Node& each : EntriesOf(file_, entry_, "files")) ReadWholeFile(each);
    if (section_.Has("schema")) ReadSchema();
    ReadParents();
    ReadSecrets();
    if (section_.Has("rollout")) ReadRollout(file_, *entry_.Find("rollout"), &config_);
    return std::move(config_);
  }

 private:
  void Fail(const Node& at, const std::string& what) {
    file_.Fail(at.key_position, config_.name + ": " + what);
  }

  std::optional<std::string> BytesOf(const Node& at, const std::string& path, size_t most_bytes) {
    absl::StatusOr<std::string> bytes = path.empty()
                                            ? absl::InvalidArgumentError(at.key + " needs the name of a file")
                                            : files_.Read(path, most_bytes);
    if (const std::set<std::string> secrets = KeysInSecretComments(bytes.value_or("")); !secrets.empty()) {
      bytes = absl::InvalidArgumentError(
          absl::StrCat(files_.Shown(path), " has the secret ", Quoted(*secrets.begin()),
                       " in clear: remove it and its line \"# cairn secret\", and name it under secrets"));
    }
    if (bytes.ok()) return *std::move(bytes);
    Fail(at, std::string(bytes.status().message()));
    return std::nullopt;
  }

  void ReadValues(const Node& node) {
    config_.names_items = true;
    if (node.IsMap() && node.children.empty()) return;
    const std::string& path = node.text;
    const std::optional<std::string> bytes = BytesOf(node, node.IsScalar() ? path : "", kValuesBytes);
    if (!bytes.has_value()) return;
    const std::string shown = files_.Shown(path);
    const std::optional<FileFormat> format = FileFormatOf(path);
    if (!format.has_value())
      return Fail(
          node,
          shown + " must end with .yaml, .yml, .json, .properties or .env. Name other files under files");
    std::map<std::string, int> lines;
    absl::StatusOr<ConfigItems> items = ReadDocument(*bytes, *format, &lines);
    if (!items.ok()) {
      return Fail(node, absl::StrCat(shown, ": ",
                                     absl::StrReplaceAll(items.status().message(),
                                                         {{"choose a Spring profile with --profile NAME",
                                                           "name the file under files"}})));
    }
    // The program that should have written the file may have failed.
    const bool has_braces =
        *format == FileFormat::kJson || (items->empty() && *format == FileFormat::kYaml &&
                                         formats::ReadYaml(*bytes).value_or(Node()).IsMap());
    if (items->empty() && !has_braces) return Fail(node, shown + " is empty. To declare no values, write {}");
    for (const auto& [key, line] : lines) config_.item_places[key] = absl::StrCat(shown, ":", line);
    config_.content.items = *std::move(items);
  }

  void ReadWholeFile(const Node& node) {
    config_.names_items = true;
    v1::ConfigItem item;
    item.set_key(node.key);
    std::string path = node.IsScalar() ? node.text : "";
    const bool is_exact = node.IsMap() && ReadFileOptions(node, &path, &item);
    const std::optional<std::string> bytes = BytesOf(node, path, kItemFileBytes);
    if (!bytes.has_value()) return;
    if (item.format() == v1::CONFIG_FORMAT_UNSPECIFIED)
      item.set_format(std::max(FormatOfFile(path), v1::CONFIG_FORMAT_TEXT));
    const bool is_properties = item.format() == v1::CONFIG_FORMAT_PROPERTIES;
    const absl::StatusOr<std::string> text =
        is_exact
            ? *bytes
            : AsCheckedOutAnywhere(is_properties ? formats::FromLatin1(*bytes).value_or(*bytes) : *bytes);
    const std::string shown = files_.Shown(path);
    if (!text.ok())
      return Fail(node, absl::StrCat(shown, " is not UTF-8: ", text.status().message(),
                                     ", or encode it with base64"));
    item.set_value(*text);
    if (!IsUtf8(item.value()))
      return Fail(node, shown + " is not UTF-8: convert it, or encode it with base64");
    if (!is_exact && IsBlank(item.value()))
      return Fail(node,
                  absl::StrCat(shown, " is empty. If you mean that, write {file: ", path, ", exact: true}"));
    if (const auto [first, is_new] = config_.item_places.emplace(node.key, shown); !is_new)
      return Fail(node, absl::StrCat("key ", Quoted(node.key), " is there twice, first in ", first->second));
    config_.whole_files.insert(node.key);
    config_.content.items[node.key] = std::move(item);
  }

  // Returns the option `exact`.
  bool ReadFileOptions(const Node& node, std::string* path, v1::ConfigItem* item) {
    YamlSection options(file_, node, Printable(node.key));
    *path = options.RequiredText("file");
    item->set_format(ParseFormat(options.Text("format")));
    if (options.Has("format") && item->format() == v1::CONFIG_FORMAT_UNSPECIFIED)
      options.Fail("format", "write text, properties, json, yaml or toml");
    for (const std::string& text : options.Texts("literal-dots")) {
      uint32_t dot = 0;
      if (!absl::SimpleAtoi(text, &dot) || dot >= node.key.size() || node.key[dot] != '.')
        options.Fail("literal-dots", "write the offsets of dots in the key, counted from 0");
      item->add_literal_dots(dot);
    }
    const bool is_exact = ReadFlag(options, "exact");
    options.RefuseOthers();
    return is_exact;
  }

  void ReadSchema() {
    const Node& node = *entry_.Find("schema");
    const std::string path = section_.Text("schema");
    const std::optional<std::string> bytes = BytesOf(node, path, kItemFileBytes);
    if (!bytes.has_value()) return;
    config_.schema_place = files_.Shown(path);
    const absl::StatusOr<std::string> text = AsCheckedOutAnywhere(*bytes);
    if (!text.ok())
      return Fail(node, absl::StrCat("cannot read ", config_.schema_place, ": ", text.status().message()));
    config_.content.schema =
        formats::DecodeText(*text, formats::Source::kStoredItem, /*problem=*/nullptr)->utf8;
    if (IsBlank(config_.content.schema))
      Fail(node, config_.schema_place + " is empty. To have no schema, remove this line");
  }

  void ReadParents() {
    std::set<std::string> named;
    for (const std::string& text : section_.Texts("parents")) {
      const absl::StatusOr<v1::ConfigParent> parent = ParseParent(text);
      if (!parent.ok() || !IsNamespace(parent->namespace_()))
        return section_.Fail(
            "parents", Quoted(text) + ": write TENANT/ENVIRONMENT/APPLICATION, with @RELEASE for a pin");
      if (!named.insert(parent->namespace_()).second) section_.Fail("parents", text + " is there twice");
      config_.content.parents.push_back(*parent);
    }
  }

  void ReadSecrets() {
    for (const std::string& key : section_.Texts("secrets")) {
      if (!config_.secrets.insert(key).second) section_.Fail("secrets", Quoted(key) + " is there twice");
      if (const auto place = config_.item_places.find(key); place != config_.item_places.end()) {
        section_.Fail("secrets",
                      absl::StrCat(Quoted(key), " has a value in ", place->second,
                                   ". Remove it there, and set it with cairn config set --secret"));
      }
    }
  }

  FolderFiles& files_;
  YamlFile& file_;
  const Node& entry_;
  YamlSection section_;
  DeclaredConfig config_;
};

// Sorts parents before their children, and keeps the order of the file otherwise.
class ParentsFirst {
 public:
  explicit ParentsFirst(std::vector<DeclaredConfig> configs)
      : configs_(std::move(configs)), states_(configs_.size()) {
    for (size_t at = 0; at < configs_.size(); ++at) index_[configs_[at].name] = at;
  }

  absl::StatusOr<std::vector<DeclaredConfig>> Sort() && {
    for (size_t at = 0; at < configs_.size(); ++at) {
      if (absl::Status status = Visit(at, 0); !status.ok()) return status;
    }
    std::vector<DeclaredConfig> sorted;
    sorted.reserve(order_.size());
    for (const size_t at : order_) sorted.push_back(std::move(configs_[at]));
    return sorted;
  }

 private:
  enum class State : uint8_t { kNew, kOpen, kSorted };
  static constexpr int kMostAncestors = 32;

  absl::Status Visit(size_t at, int depth) {
    const DeclaredConfig& config = configs_[at];
    const auto refuse = [&config](const std::string& why) {
      return absl::InvalidArgumentError(absl::StrCat(config.place, ": ", config.name, why));
    };
    if (states_[at] == State::kSorted) return absl::OkStatus();
    if (states_[at] == State::kOpen) return refuse(" would be its own ancestor: remove a parent");
    if (depth > kMostAncestors) return refuse(" has too many generations of children: remove a parent");
    states_[at] = State::kOpen;
    for (const v1::ConfigParent& parent : config.content.parents) {
      const auto found = index_.find(parent.namespace_());
      if (found == index_.end()) continue;
      if (configs_[found->second].absent)
        return refuse(": its parent " + parent.namespace_() + " is marked absent");
      if (absl::Status status = Visit(found->second, depth + 1); !status.ok()) return status;
    }
    states_[at] = State::kSorted;
    order_.push_back(at);
    return absl::OkStatus();
  }

  std::vector<DeclaredConfig> configs_;
  std::vector<State> states_;
  std::map<std::string, size_t> index_;
  std::vector<size_t> order_;
};

void ReadHead(YamlSection& section, Folder* folder) {
  const std::string version = section.RequiredText("version");
  if (version != absl::StrCat(kFolderVersion))
    section.Fail("version", absl::StrCat("this program reads version ", kFolderVersion,
                                         ": correct it, or upgrade cairn"));
  for (const char* key : {"name", "scope", "configs", "roles", "users", "quotas", "protections"})
    section.Has(key);
  section.RefuseOthers();
  folder->name = section.RequiredText("name");
  if (!IsFolderName(folder->name)) section.Fail("name", "write up to 64 letters, digits or ._-");
  folder->scope = section.Texts("scope");
  for (const std::string& prefix : folder->scope) {
    if (!IsScope(prefix))
      section.Fail("scope", Quoted(prefix) + ": write TENANT, TENANT/ENVIRONMENT or a whole namespace");
  }
}

}  // namespace

bool IsFolderName(const std::string& name) {
  return !name.empty() && name.size() <= kNameBytes &&
         server::FirstNotPlain(name, "._-") == std::string::npos;
}

bool IsScope(const std::string& text) {
  const std::vector<std::string> parts = absl::StrSplit(text, '/');
  return parts.size() <= 3 && std::ranges::all_of(parts, IsFolderName);
}

bool IsInScope(const std::vector<std::string>& scope, const std::string& name_space) {
  return std::ranges::any_of(scope, [&name_space](const std::string& prefix) {
    return name_space.starts_with(prefix) &&
           (name_space.size() == prefix.size() || name_space[prefix.size()] == '/');
  });
}

absl::StatusOr<Folder> ReadDeclarations(const std::string& path, Counter& counter) {
  FolderFiles files(path);
  const std::string file_name = files.Shown(kFolderFile);
  const absl::StatusOr<std::string> bytes = files.Read(kFolderFile, kValuesBytes);
  if (!bytes.ok()) {
    return absl::InvalidArgumentError(absl::StrCat(bytes.status().message(), ". Name the folder that has ",
                                                   kFolderFile, ", or write one with cairn export"));
  }
  YamlFile file(file_name);
  formats::Problem problem;
  const absl::StatusOr<Node> root = formats::ReadYaml(*bytes, formats::Source::kFile, &problem);
  if (!root.ok()) {
    file.Fail(problem.position, problem.cause);
    return file.status();
  }
  Folder folder;
  YamlSection section(file, *root, "the folder");
  ReadHead(section, &folder);
  std::vector<DeclaredConfig> configs;
  const std::vector<Node>& entries = EntriesOf(file, *root, "configs");
  for (const Node& entry : entries) {
    if (!IsNamespace(entry.key))
      file.Fail(entry.key_position, Quoted(entry.key) + ": write TENANT/ENVIRONMENT/APPLICATION");
    if (!IsInScope(folder.scope, entry.key))
      file.Fail(entry.key_position,
                entry.key + " is outside the folder's scope: correct the name, or add it to scope");
    if (!file.status().ok()) break;
    counter.Show(configs.size(), entries.size());
    configs.push_back(ConfigReader(files, file, entry).Read());
  }
  folder.rights = ReadRights(file, file_name, *root);
  if (configs.empty() && folder.rights.empty())
    file.Fail(formats::Position(), "it declares nothing: add configs, roles, users, quotas or protections");
  if (!file.status().ok()) return file.status();
  absl::StatusOr<std::vector<DeclaredConfig>> sorted = ParentsFirst(std::move(configs)).Sort();
  if (!sorted.ok()) return sorted.status();
  folder.configs = *std::move(sorted);
  folder.unnamed_files = files.Unread();
  return folder;
}

}  // namespace cairn::client::apply
