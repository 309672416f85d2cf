#include "client/cli/config/spring_import.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/cli/arguments.h"
#include "client/cli/config/config_text.h"
#include "client/cli/config/namespace_import.h"
#include "client/cli/config/stored_items.h"
#include "client/terminal/text.h"
#include "common/config_files/import_export.h"
#include "common/config_files/secret_comments.h"
#include "common/formats/properties_reader.h"
#include "common/formats/spring_profiles.h"
#include "common/saved_text.h"
#include "common/utf8.h"

namespace cairn::client {

namespace {

namespace fs = std::filesystem;

constexpr size_t kImportedFileBytes = 1 << 20;  // the limit of an item's value
constexpr size_t kImportedFiles = 100'000;

struct FolderImport {
  ImportedNamespaces namespaces;
  std::vector<std::string> warnings;
};

// Leaves out hidden files such as .git. A link in a repository must not publish a file from elsewhere.
absl::StatusOr<std::vector<std::string>> ListFolder(const std::string& folder,
                                                    std::vector<std::string>* warnings) {
  std::error_code error;
  const fs::path root = fs::canonical(folder, error);
  std::vector<std::string> paths;
  for (fs::recursive_directory_iterator entry(root, error); !error && entry != fs::end(entry);
       entry.increment(error)) {
    const std::string path = entry->path().lexically_relative(root).string();
    std::error_code broken;
    const fs::path target = fs::canonical(entry->path(), broken).lexically_relative(root);
    if (entry->path().filename().string().starts_with('.')) {
      entry.disable_recursion_pending();
    } else if (entry->is_regular_file(broken) && !target.empty() && *target.begin() != "..") {
      paths.push_back(path);
    } else if (!fs::is_directory(entry->symlink_status(broken))) {
      // No application can do without its properties.
      if (formats::IsSpringFile(formats::kSharedApplication + entry->path().extension().string()))
        return absl::InvalidArgumentError(
            path + " is no file within the folder: copy its target there, or remove it");
      warnings->push_back(path + " is left out, because it is no file within the folder");
    }
    if (paths.size() > kImportedFiles)
      return absl::InvalidArgumentError(absl::StrCat(folder, " has more than ", kImportedFiles, " files"));
  }
  if (error) return absl::InvalidArgumentError(absl::StrCat("cannot read ", folder, ": ", error.message()));
  std::ranges::sort(paths);
  return paths;
}

absl::StatusOr<v1::ConfigItem> ReadPlacedFile(Session& session, const std::string& folder,
                                              const SpringPlacement& placement) {
  absl::StatusOr<std::string> bytes =
      ReadInput(session, (fs::path(folder) / placement.path).string(), kImportedFileBytes);
  if (!bytes.ok()) return bytes.status();
  v1::ConfigItem item;
  item.set_key(placement.key);
  const bool is_plain = placement.key.starts_with(formats::kPlainFileMark);
  item.set_format(is_plain ? v1::CONFIG_FORMAT_TEXT : FormatOfFile(placement.key));
  if (item.format() == v1::CONFIG_FORMAT_PROPERTIES) *bytes = formats::FromLatin1(*bytes).value_or(*bytes);
  if (!is_plain) bytes = DecodeSavedText(*bytes);
  if (!bytes.ok())
    return absl::InvalidArgumentError(
        absl::StrCat("cannot read ", placement.path, ": ", bytes.status().message()));
  item.set_value(*std::move(bytes));
  if (!IsUtf8(item.value())) return absl::InvalidArgumentError(placement.path + " is not UTF-8 text");
  return item;
}

absl::StatusOr<FolderImport> ReadFolder(Session& session, const std::string& tenant,
                                        const std::string& folder, const SpringFolderOptions& options) {
  FolderImport folder_import;
  std::vector<std::string>& warnings = folder_import.warnings;
  const absl::StatusOr<std::vector<std::string>> paths = ListFolder(folder, &warnings);
  if (!paths.ok()) return paths.status();
  const SpringFolderPlan plan = PlanSpringFolder(*paths, options);
  if (!plan.unsearched_file.empty()) {
    return absl::InvalidArgumentError(absl::StrCat(
        "no application would get the properties in ", plan.unsearched_file,
        ": add the server's --search-paths, such as '{application}', or --search-paths / if it has none"));
  }
  warnings.insert(warnings.end(), plan.warnings.begin(), plan.warnings.end());
  for (const SpringPlacement& placement : plan.placements) {
    absl::StatusOr<v1::ConfigItem> item = ReadPlacedFile(session, folder, placement);
    if (!item.ok()) {
      // A repository may hold pictures and key stores, but no application can do without its properties.
      if (!placement.key.starts_with(formats::kPlainFileMark)) return item.status();
      warnings.push_back(absl::StrCat(item.status().message(), ", so it is left out"));
      continue;
    }
    const std::string name = absl::StrCat(tenant, "/", placement.profile, "/", placement.application);
    ImportedNamespace& target = folder_import.namespaces[name];
    if (const auto [first, is_new] = target.paths.emplace(placement.key, placement.path); !is_new) {
      return absl::InvalidArgumentError(absl::StrCat(first->second, " and ", placement.path,
                                                     " would both be ", placement.key, " in ", name,
                                                     ": join them, or remove one"));
    }
    *target.edit.add_set() = *std::move(item);
  }
  if (folder_import.namespaces.empty()) return absl::InvalidArgumentError(folder + " has no file to import");
  return folder_import;
}

absl::Status MarkSecretFiles(const std::vector<std::string>& patterns, FolderImport* folder_import) {
  std::vector<std::string> keys;
  for (auto& [name, target] : folder_import->namespaces) {
    for (v1::ConfigItem& item : *target.edit.mutable_set()) {
      keys.push_back(item.key());
      if (MatchesSecretPattern(patterns, item.key()) || !KeysInSecretComments(item.value()).empty())
        item.set_secret(true);
    }
  }
  return CheckSecretPatterns(patterns, keys);
}

absl::Status RemoveOtherItems(Session& session, const std::string& name, ImportedNamespace* target) {
  ConfigClient config(session.client());
  const absl::StatusOr<StoredItems> current = ReadRelease(config, name, 0, /*reveal=*/false);
  if (!current.ok()) return current.status();
  for (const auto& [key, item] : current->items) {
    if (!target->paths.contains(key) && !item.secret()) target->edit.add_remove(key);
  }
  return absl::OkStatus();
}

}  // namespace

int ImportSpringFolder(Session& session, const PublicationArguments& publication, const std::string& folder,
                       const SpringFolderOptions& options, bool replace,
                       const std::vector<std::string>& secret_patterns) {
  const std::string& tenant = publication.name_space;
  if (tenant.find('/') != std::string::npos) {
    return session.FailUsage(absl::InvalidArgumentError(absl::StrCat(
        folder,
        " is a directory: name a file in it, or name only the tenant to import a Config Server's folder")));
  }
  absl::StatusOr<FolderImport> read = ReadFolder(session, tenant, folder, options);
  if (!read.ok()) return session.FailUsage(read.status());
  if (absl::Status marked = MarkSecretFiles(secret_patterns, &*read); !marked.ok())
    return session.FailUsage(marked);
  for (const std::string& warning : read->warnings) session.Note("warning: " + Printable(warning));
  for (auto& [name, target] : read->namespaces) {
    const absl::Status status = replace ? RemoveOtherItems(session, name, &target) : absl::OkStatus();
    if (!status.ok()) return session.Fail(status);
  }
  return PublishImport(session, publication, "FILES", std::move(read->namespaces));
}

}  // namespace cairn::client
