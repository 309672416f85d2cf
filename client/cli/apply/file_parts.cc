#include "client/cli/apply/file_parts.h"

#include <map>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/formats/json_reader.h"
#include "common/formats/several_documents.h"

namespace cairn::client::apply {
namespace {

using FileParts = std::map<std::string, std::string>;

absl::StatusOr<std::vector<formats::Node>> DocumentsOfFile(const v1::ConfigItem& file) {
  constexpr formats::Source kStored = formats::Source::kStoredItem;
  formats::AliasBudget aliases;
  if (file.format() == v1::CONFIG_FORMAT_YAML)
    return formats::ReadYamlDocuments(&aliases, file.value(), kStored);
  if (file.format() == v1::CONFIG_FORMAT_PROPERTIES)
    return formats::ReadPropertiesDocuments(file.value(), kStored);
  if (file.format() != v1::CONFIG_FORMAT_JSON) return absl::UnimplementedError("");
  const absl::StatusOr<formats::Node> root = formats::ReadJson(file.value(), kStored);
  if (!root.ok()) return root.status();
  return std::vector{*root};
}

// The kind is part of a value, because quoting a number can be the correction.
void AddProperties(const formats::Node& node, const std::string& path, FileParts* parts) {
  if (node.children.empty()) (*parts)[path] = absl::StrCat(static_cast<int>(node.kind), node.text);
  for (size_t at = 0; at < node.children.size(); ++at)
    AddProperties(node.children[at],
                  absl::StrCat(path, ".", node.IsMap() ? node.children[at].key : absl::StrCat(at)), parts);
}

FileParts PartsOfFile(const v1::ConfigItem& file) {
  FileParts parts;
  const auto documents = DocumentsOfFile(file);
  if (!documents.ok()) {
    absl::string_view section;  // as in TOML and INI files
    for (const absl::string_view line : absl::StrSplit(file.value(), '\n')) {
      if (!line.empty() && line.front() == '[') section = line;
      parts[absl::StrCat(section, "\n", line)] += '+';
    }
    return parts;
  }
  // Spring's documents are known by their profile, so one that is added in front moves no other.
  std::map<std::string, int> seen;
  for (const formats::Node& document : *documents) {
    FileParts own;
    AddProperties(document, "", &own);
    const std::string profile = own[".spring.config.activate.on-profile"] + own[".spring.profiles"];
    const int number = seen[profile]++;
    for (const auto& [path, value] : own) parts[absl::StrCat(profile, " ", number, path)] = value;
  }
  return parts;
}

}  // namespace

Content WithFilesInParts(Content content, const std::set<std::string>& files) {
  for (const std::string& key : files) {
    const auto file = content.items.extract(key);
    if (file.empty()) continue;
    // No key has a line end.
    for (const auto& [path, value] : PartsOfFile(file.mapped()))
      content.items[absl::StrCat(key, "\n", path)].set_value(value);
  }
  return content;
}

}  // namespace cairn::client::apply
