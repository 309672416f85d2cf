#include "client/agent/host/definition_files.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "common/saved_text.h"
#include "nlohmann/json.hpp"

namespace cairn::agent {
namespace {

namespace fs = std::filesystem;
using DefinitionJson = nlohmann::ordered_json;

// Returns nothing for the other keys, which are settings of Consul's own agent.
std::optional<bool> DefinesServices(const std::string& key) {
  const std::string lower = absl::AsciiStrToLower(key);
  if (lower == "service" || lower == "services") return true;
  return lower == "check" || lower == "checks" ? std::optional(false) : std::nullopt;
}

absl::Status RefuseHclDefinitions(const std::string& file, const std::string& text) {
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    const absl::string_view rest = absl::StripLeadingAsciiWhitespace(line);
    const size_t end = rest.find_first_of(" \t={");
    const std::optional<bool> is_service = DefinesServices(std::string(rest.substr(0, end)));
    // In Consul's own settings, `service = "TOKEN"` and the like have no block.
    if (!is_service.has_value() || rest.find_first_of("{[") == absl::string_view::npos) continue;
    return absl::InvalidArgumentError(absl::StrCat(
        "the agent reads no HCL: write it as JSON",
        *is_service ? ", or run `consul services register " + file + "` and move the file away" : ""));
  }
  return absl::OkStatus();
}

absl::StatusOr<DefinitionJson> ParseDefinitions(const std::string& text) {
  constexpr int kMostDepth = 32;
  bool is_too_deep = false;
  const auto limit_depth = [&is_too_deep](int depth, DefinitionJson::parse_event_t, DefinitionJson&) {
    is_too_deep = is_too_deep || depth > kMostDepth;
    return !is_too_deep;
  };
  try {
    DefinitionJson json = DefinitionJson::parse(text, limit_depth, true, /*ignore_comments=*/true);
    if (json.is_object() && !is_too_deep) return json;
  } catch (const DefinitionJson::parse_error& error) {
    // The parser's own message could quote a token.
    const std::string before = text.substr(0, error.byte == 0 ? 0 : error.byte - 1);
    return absl::InvalidArgumentError(
        absl::StrCat("line ", std::ranges::count(before, '\n') + 1, " is no valid JSON in UTF-8"));
  } catch (const DefinitionJson::out_of_range&) {
    return absl::InvalidArgumentError("it has a number that is too large");
  }
  return absl::InvalidArgumentError(R"(it is no JSON object like {"service": {"name": "web"}})");
}

bool HasScript(const DefinitionJson& json) {
  if (!json.is_structured()) return false;
  for (const auto& field : json.items()) {
    // The members take a name in any case and with underscores.
    const std::string name = absl::StrReplaceAll(absl::AsciiStrToLower(field.key()), {{"_", ""}});
    if ((name.ends_with("args") && field.value().is_array()) || HasScript(field.value())) return true;
  }
  return false;
}

// Whoever can write the file could run any program with the agent's rights.
absl::Status CheckOwnerOfScript(const std::string& file) {
  for (const fs::path& path : {fs::path(file), fs::path(file).parent_path()}) {
    struct stat info{};
    if (stat(path.c_str(), &info) != 0 || (info.st_mode & S_IWOTH) != 0)
      return absl::PermissionDeniedError("it has a script, and all users may write it: chmod o-w " +
                                         path.string());
    if (geteuid() == 0 && info.st_uid != 0)
      return absl::PermissionDeniedError("it has a script that would run as root: chown root " +
                                         path.string());
  }
  return absl::OkStatus();
}

absl::StatusOr<FileDefinition> DefinitionIn(const std::string& file, bool is_service,
                                            const DefinitionJson& json) {
  if (!json.is_object()) return absl::InvalidArgumentError("a service or a check is no JSON object");
  FileDefinition definition{.file = file, .is_service = is_service, .json = "", .token = ""};
  DefinitionJson rest = DefinitionJson::object();
  for (const auto& field : json.items()) {
    if (!absl::EqualsIgnoreCase(field.key(), "token")) {
      rest[field.key()] = field.value();
    } else if (field.value().is_string()) {
      definition.token = field.value().get<std::string>();
    }
  }
  if (!std::ranges::all_of(definition.token, absl::ascii_isgraph))
    return absl::InvalidArgumentError("its token has a space or a character that is not ASCII");
  definition.json = rest.dump();
  return definition;
}

absl::StatusOr<std::vector<FileDefinition>> ReadDefinitionFile(const std::string& file) {
  const absl::StatusOr<std::string> text = ReadSavedText("definition", file);
  if (!text.ok()) return text.status();
  std::vector<FileDefinition> found;
  if (file.ends_with(".hcl")) {
    if (absl::Status status = RefuseHclDefinitions(file, *text); !status.ok()) return status;
    return found;
  }
  const absl::StatusOr<DefinitionJson> json = ParseDefinitions(*text);
  if (!json.ok()) return json.status();
  for (const auto& field : json->items()) {
    const std::optional<bool> is_service = DefinesServices(field.key());
    if (!is_service.has_value() || field.value().is_null()) continue;
    if (absl::Status status = HasScript(field.value()) ? CheckOwnerOfScript(file) : absl::OkStatus();
        !status.ok())
      return status;
    for (const DefinitionJson& one :
         field.value().is_array() ? field.value() : DefinitionJson::array({field.value()})) {
      absl::StatusOr<FileDefinition> definition = DefinitionIn(file, *is_service, one);
      if (!definition.ok()) return definition.status();
      found.push_back(*std::move(definition));
    }
  }
  return found;
}

}  // namespace

absl::StatusOr<FolderDefinitions> ReadDefinitionFiles(const std::string& folder) {
  std::set<std::string> files;
  std::error_code error;
  for (fs::directory_iterator entry(folder, error); !error && entry != fs::directory_iterator();
       entry.increment(error)) {
    std::error_code ignored;
    const fs::path& path = entry->path();
    // Editors and deploy tools give their temporary files a leading dot.
    if ((path.extension() == ".json" || path.extension() == ".hcl") && !entry->is_directory(ignored) &&
        !path.filename().string().starts_with('.'))
      files.insert(path);
  }
  if (error) {
    const bool is_missing = error == std::errc::no_such_file_or_directory;
    return absl::Status(
        is_missing ? absl::StatusCode::kNotFound : absl::StatusCode::kFailedPrecondition,
        absl::StrCat("config-dir ", folder, " cannot be read: ", error.message(),
                     ". Let the agent's user read it, or write config-dir: none under consul:"));
  }
  FolderDefinitions result;
  for (const std::string& file : files) {
    const absl::StatusOr<std::vector<FileDefinition>> found = ReadDefinitionFile(file);
    if (!found.ok()) result.problems[file] = std::string(found.status().message());
    if (found.ok()) result.definitions.insert(result.definitions.end(), found->begin(), found->end());
  }
  std::ranges::stable_partition(result.definitions, &FileDefinition::is_service);
  return result;
}

}  // namespace cairn::agent
