#include "common/config_files/import_export.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "common/formats/line_files.h"
#include "common/formats/problem.h"

namespace cairn {
namespace {

// Returns the items whose keys are longer than the prefix and begin with it, by the rest of their keys.
ConfigItems WithoutPrefix(const ConfigItems& items, const std::string& prefix) {
  ConfigItems below;
  for (const auto& [key, item] : items) {
    if (!key.starts_with(prefix) || key.size() == prefix.size()) continue;
    v1::ConfigItem& copy = below[key.substr(prefix.size())] = item;
    copy.clear_literal_dots();
    for (const uint32_t dot : item.literal_dots()) {
      if (dot >= prefix.size()) copy.add_literal_dots(static_cast<uint32_t>(dot - prefix.size()));
    }
  }
  return below;
}

// "db.host" as DB_HOST. INVALID_ARGUMENT: two keys become one.
absl::StatusOr<ConfigItems> WithEnvNames(const ConfigItems& items) {
  ConfigItems named;
  for (const auto& [key, item] : items) {
    std::string name = absl::AsciiStrToUpper(key);
    std::replace_if(
        name.begin(), name.end(), [](unsigned char c) { return absl::ascii_isalnum(c) == 0; }, '_');
    if (absl::ascii_isdigit(static_cast<unsigned char>(name.front()))) name.insert(0, "_");
    const auto [at, added] = named.emplace(name, item);
    if (!added) {
      return absl::InvalidArgumentError(absl::StrCat("keys ", at->second.key(), " and ", key,
                                                     " would both be ", name,
                                                     ": leave out --env-names, or export by --prefix"));
    }
  }
  return named;
}

}  // namespace

ConfigItems ItemsByKey(const google::protobuf::RepeatedPtrField<v1::ConfigItem>& items) {
  ConfigItems by_key;
  for (const v1::ConfigItem& item : items) by_key.emplace(item.key(), item);
  return by_key;
}

v1::ConfigEdit ImportEdit(const ConfigItems& stored, const ConfigItems& read, const ImportOptions& options) {
  const std::string& prefix = options.prefix;
  v1::ConfigEdit edit;
  for (auto& [key, item] : ChangedItems(WithoutPrefix(stored, prefix), read, options.format)) {
    item.set_key(prefix + key);
    for (uint32_t& dot : *item.mutable_literal_dots()) dot += static_cast<uint32_t>(prefix.size());
    *edit.add_set() = std::move(item);
  }
  if (!options.replace) return edit;
  for (const auto& [key, item] : stored) {
    // An export leaves out secrets, so their absence from a file says nothing.
    const bool can_be_said = (HasTypes(options.format) || !item.hidden()) && !item.secret();
    if (can_be_said && key.starts_with(prefix) && !read.contains(key.substr(prefix.size()))) {
      edit.add_remove(key);
    }
  }
  return edit;
}

absl::StatusOr<ExportedFile> ExportItems(const ConfigItems& stored, const ExportOptions& options) {
  ExportedFile file;
  ConfigItems items;
  for (auto& [key, item] : WithoutPrefix(stored, options.prefix)) {
    if (item.withheld()) {
      file.withheld.push_back(item.key());
    } else if (item.hidden() && !HasTypes(options.format)) {
      file.hidden.push_back(item.key());
    } else {
      file.has_secrets = file.has_secrets || item.secret();
      items.emplace(key, std::move(item));
    }
  }
  if (options.env_names) {
    absl::StatusOr<ConfigItems> renamed = WithEnvNames(items);
    if (!renamed.ok()) return renamed.status();
    items = *std::move(renamed);
  }
  for (const auto& [key, item] : items) {
    if (options.format != FileFormat::kEnv || formats::IsEnvKey(key)) continue;
    return absl::InvalidArgumentError(absl::StrCat("a .env file cannot hold the key ", formats::Shown(key),
                                                   ": add --env-names, or choose another format"));
  }
  file.content = WriteDocument(items, options.format);
  return file;
}

}  // namespace cairn
