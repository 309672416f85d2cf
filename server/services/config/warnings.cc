#include "server/services/config/warnings.h"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "common/config_files/config_documents.h"
#include "common/formats/json_reader.h"
#include "common/formats/several_documents.h"
#include "common/formats/spring_profiles.h"
#include "common/formats/tree_builder.h"
#include "common/message_text.h"
#include "server/services/config/xds_settings.h"

namespace cairn::server {

namespace {

using formats::Node;

struct SpringFeature {
  std::string_view key;  // as formats::RelaxedName gives it
  const char* warning;
};

constexpr SpringFeature kUnfollowedKeys[] = {
    {"spring.config.import",
     "spring.config.import, which cairn does not follow: make the other configuration a parent with cairn "
     "config parents"},
    {"spring.profiles.include",
     "spring.profiles.include, which cairn does not follow: activate those profiles in the application"},
    {"spring.profiles.group",
     "spring.profiles.group, which cairn does not expand: define the group in the application"},
    {"spring.config.activate.oncloudplatform",
     "spring.config.activate.on-cloud-platform, so cairn skips that document: select it by a profile"},
};
constexpr char kCipherWarning[] =
    "a {cipher} value, which cairn does not decrypt: give the application the key as encrypt.key";

// The key of the first item with each warning.
using ItemsByWarning = std::map<std::string_view, std::string_view>;

bool HasCipherValue(const Node& node) {
  return node.text.starts_with("{cipher}") || std::ranges::any_of(node.children, HasCipherValue);
}

bool IsWithinName(std::string_view name, std::string_view outer) {
  return name.starts_with(outer) && (name.size() == outer.size() || name[outer.size()] == '.');
}

// `name` is the node's relaxed name, or empty for the root of a whole file.
void FindUnfollowedKeys(const Node& node, const std::string& name, std::string_view item,
                        ItemsByWarning* found) {
  bool leads_to_key = name.empty();
  for (const SpringFeature& feature : kUnfollowedKeys) {
    if (IsWithinName(name, feature.key)) {
      found->emplace(feature.warning, item);
      return;
    }
    leads_to_key = leads_to_key || IsWithinName(feature.key, name);
  }
  if (!leads_to_key || !node.IsMap()) return;
  for (const Node& child : node.children)
    FindUnfollowedKeys(child, absl::StrCat(name, name.empty() ? "" : ".", formats::RelaxedName(child.key)),
                       item, found);
}

std::vector<Node> DocumentsToSearch(const v1::ConfigItem& item, formats::AliasBudget* aliases) {
  constexpr formats::Source kNew = formats::Source::kItem;
  if (item.format() == v1::CONFIG_FORMAT_YAML)
    return formats::ReadYamlDocuments(aliases, item.value(), kNew).value_or(std::vector<Node>());
  if (item.format() == v1::CONFIG_FORMAT_PROPERTIES)
    return formats::ReadPropertiesDocuments(item.value(), kNew).value_or(std::vector<Node>());
  std::vector<Node> only;
  only.push_back(item.format() == v1::CONFIG_FORMAT_JSON
                     ? formats::ReadJson(item.value(), kNew).value_or(Node())
                     : formats::MakeNode(Node::Kind::kString, {}, item.value()));
  return only;
}

// This runs on the core loop, so it guesses from the text and does not parse. The value of a key such as
// logging.level.org.json is one word.
bool LooksLikeDocument(const std::string& value) {
  return value != "{}" && (value.find_first_of(":=[{") != std::string::npos || value.starts_with("- "));
}

}  // namespace

std::string KeysInMessage(const std::vector<std::string>& keys) {
  constexpr size_t kQuotedKeys = 5;
  std::string text;
  for (size_t at = 0; at < std::min(keys.size(), kQuotedKeys); ++at)
    absl::StrAppend(&text, at == 0 ? "" : ", ", QuotedInMessage(keys[at]));
  if (keys.size() > kQuotedKeys) absl::StrAppend(&text, " and ", keys.size() - kQuotedKeys, " more");
  return text;
}

std::string WasInClearWarning(const std::vector<std::string>& keys) {
  return absl::StrCat("logs and backups have the earlier value of ", KeysInMessage(keys),
                      " in clear: stop using that value");
}

std::vector<std::string> SecretChangeWarnings(const Candidate& before, const Candidate& after) {
  std::vector<std::string> encrypted, hidden;
  for (const auto& [former, item] : ReplacedItems(before, after)) {
    if (former == nullptr) continue;
    if (item->secret() && !former->value().empty()) encrypted.push_back(item->key());
    if (former->secret() && item->hidden()) hidden.push_back(item->key());
  }
  std::vector<std::string> warnings;
  if (!encrypted.empty()) warnings.push_back(WasInClearWarning(encrypted));
  if (!hidden.empty())
    warnings.push_back(
        absl::StrCat("clients lose these secrets, which are hidden now: ", KeysInMessage(hidden)));
  return warnings;
}

std::vector<std::string> SecretValueWarnings(const v1::ConfigEdit& edit) {
  std::vector<std::string> with_line_end;
  for (const v1::ConfigItem& item : edit.set()) {
    const std::string& value = item.value();
    if (!item.secret() || value.empty()) continue;
    if (item.format() == v1::CONFIG_FORMAT_TEXT && value.ends_with('\n') &&
        absl::StripTrailingAsciiWhitespace(value).find('\n') == absl::string_view::npos)
      with_line_end.push_back(item.key());
  }
  std::vector<std::string> warnings;
  if (!with_line_end.empty()) {
    warnings.push_back(absl::StrCat("these secrets end with a line end, which services get too: ",
                                    KeysInMessage(with_line_end)));
  }
  return warnings;
}

std::vector<std::string> FormatWarnings(const v1::ConfigEdit& edit, const Candidate& before) {
  std::vector<std::string> keys;
  for (const v1::ConfigItem& item : edit.set()) {
    if (item.hidden() || item.format() > v1::CONFIG_FORMAT_TEXT) continue;
    const v1::ConfigItem* former = before.Find(item.key());
    if (former != nullptr && !former->hidden() && former->format() <= v1::CONFIG_FORMAT_TEXT) continue;
    // Spring gets a plain file as it is, whatever its name.
    const bool is_named_so = LooksLikeDocument(item.value()) &&
                             !item.key().starts_with(formats::kPlainFileMark) &&
                             FormatOfFile(item.key()) != v1::CONFIG_FORMAT_UNSPECIFIED;
    if (is_named_so || (former != nullptr && LooksLikeDocument(former->value()))) keys.push_back(item.key());
  }
  if (keys.empty()) return {};
  return {absl::StrCat("the format of ", KeysInMessage(keys),
                       " is text, so schemas and Spring see one string and no settings. To store a document, "
                       "name its format, as with cairn config set --format")};
}

std::vector<std::string> SpringWarnings(const v1::ConfigEdit& edit) {
  ItemsByWarning found;
  formats::AliasBudget aliases;
  for (const v1::ConfigItem& item : edit.set()) {
    if (item.hidden() || item.key().starts_with(formats::kPlainFileMark)) continue;
    const bool is_file = formats::IsSpringFile(item.key());
    const std::string name = is_file ? "" : formats::RelaxedName(item.key());
    // Most items need not be parsed again.
    if (!is_file && !IsWithinName(name, "spring") && item.value().find("{cipher}") == std::string::npos)
      continue;
    for (const Node& document : DocumentsToSearch(item, &aliases)) {
      if (HasCipherValue(document)) found.emplace(kCipherWarning, item.key());
      FindUnfollowedKeys(document, name, item.key(), &found);
    }
  }
  std::vector<std::string> warnings;
  warnings.reserve(found.size());
  for (const auto& [warning, item] : found)
    warnings.push_back(absl::StrCat("item ", QuotedInMessage(item), " has ", std::string(warning)));
  return warnings;
}

std::vector<std::string> XdsWarnings(const std::string& name_space,
                                     const std::vector<const v1::ConfigItem*>& items) {
  if (!name_space.starts_with(kXdsConfigPrefix)) return {};
  XdsSettings settings;
  for (const v1::ConfigItem* item : items) {
    if (!item->hidden()) settings.Set(item->key(), item->value());
  }
  std::vector<std::string> warnings;
  warnings.reserve(settings.invalid.size());
  for (const auto& [item, reason] : settings.invalid)
    warnings.push_back(
        absl::StrCat("members ignore the xDS setting ", QuotedInMessage(item), ": ", std::string(reason)));
  return warnings;
}

}  // namespace cairn::server
