#include "server/api/spring_config/config_request.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "common/formats/spring_profiles.h"
#include "common/message_text.h"
#include "common/utf8.h"
#include "server/services/config/names.h"

namespace cairn::server::spring {
namespace {

using formats::kSharedApplication;

constexpr int kMaxEarlierSplits = 8;

// Removes the ending of a merged document from `name`.
ConfigRequest::Form TakeEnding(std::string* name) {
  using Form = ConfigRequest::Form;
  constexpr std::pair<std::string_view, Form> kEndings[] = {{".yml", Form::kYaml},
                                                            {".yaml", Form::kYaml},
                                                            {".json", Form::kJson},
                                                            {".properties", Form::kProperties}};
  for (const auto& [ending, form] : kEndings) {
    if (!name->ends_with(ending)) continue;
    name->resize(name->size() - ending.size());
    return form;
  }
  return Form::kEnvironment;
}

// Spring's clients send a slash in a label or in a file's name as "(_)".
std::string WithSlashes(const std::string& name) { return absl::StrReplaceAll(name, {{"(_)", "/"}}); }

std::vector<std::string> SplitNames(const std::string& list) {
  std::vector<std::string> names = absl::StrSplit(list, ',', absl::SkipWhitespace());
  for (std::string& name : names) absl::StripAsciiWhitespace(&name);
  return names;
}

// Returns each name once. `weakest` comes last, even if `names` has it.
std::vector<std::string> StrongestFirst(const std::vector<std::string>& names, const std::string& weakest) {
  std::vector<std::string> ordered;
  for (auto name = names.rbegin(); name != names.rend(); ++name) {
    if (*name != weakest && std::ranges::find(ordered, *name) == ordered.end()) ordered.push_back(*name);
  }
  ordered.push_back(weakest);
  return ordered;
}

absl::Status CheckNameCount(const std::vector<std::string>& names, size_t most, const char* what) {
  if (!names.empty() && names.size() <= most) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("the path names ", names.size(), " ", what, ": name 1 to ", most));
}

}  // namespace

absl::StatusOr<ConfigRequest> ParseConfigPath(std::string_view path, bool uses_default_label) {
  if (!IsUtf8(path)) return absl::InvalidArgumentError("the path is not UTF-8");
  const auto not_found = [path] {
    return absl::NotFoundError("there is nothing at " + QuotedInMessage(path));
  };
  const std::string whole(path.substr(0, path.size() - (path.ends_with('/') ? 1 : 0)));
  std::vector<std::string> parts = absl::StrSplit(whole, absl::MaxSplits('/', 4));
  if (parts.size() < 2 || std::ranges::any_of(parts, [](const std::string& part) { return part.empty(); })) {
    return not_found();
  }

  ConfigRequest request;
  request.tenant = parts[0];
  // With four parts, the last is a label, whatever its ending.
  if (parts.size() < 4) request.form = TakeEnding(&parts.back());
  if (parts.size() == 5 || (parts.size() == 4 && uses_default_label)) {
    request.form = ConfigRequest::Form::kPlainFile;
    request.file = WithSlashes(parts.back());
    parts.pop_back();
  }
  if (request.form == ConfigRequest::Form::kEnvironment || request.form == ConfigRequest::Form::kPlainFile) {
    if (parts.size() == 2) return not_found();
    request.applications = SplitNames(parts[1]);
    request.profiles = SplitNames(parts[2]);
    if (parts.size() == 4) request.label = parts[3];
  } else {
    const size_t dash = parts.back().rfind('-');
    if (dash == std::string::npos) return not_found();
    request.applications = SplitNames(parts.back().substr(0, dash));
    request.profiles = SplitNames(parts.back().substr(dash + 1));
    request.merged_name = parts.back();
    if (parts.size() == 3) request.label = parts[1];
  }
  if (request.label.has_value()) request.label = WithSlashes(*request.label);
  absl::Status status = CheckConfigNamespace(
      absl::StrCat(request.tenant, "/", formats::kDefaultProfile, "/", kSharedApplication));
  status.Update(CheckNameCount(request.applications, kMaxApplications, "applications"));
  status.Update(CheckNameCount(request.profiles, kMaxProfiles, "profiles"));
  if (!status.ok()) return status;
  return request;
}

void ChooseSplit(absl::FunctionRef<bool(const std::string& name_space)> exists, ConfigRequest* request) {
  const std::string& name = request->merged_name;
  if (std::ranges::count(name, '-') < 2) return;
  const auto has_any = [&](const std::vector<std::string>& applications,
                           const std::vector<std::string>& profiles) {
    for (const std::string& profile : profiles) {
      for (const std::string& application : applications) {
        if (exists(absl::StrCat(request->tenant, "/", profile, "/", application))) return true;
      }
    }
    return false;
  };
  if (has_any(request->applications, StrongestFirst(request->profiles, formats::kDefaultProfile))) return;
  // A namespace of the application itself is a better sign than a shared one.
  for (const bool by_shared : {false, true}) {
    size_t dash = name.rfind('-');
    for (int tries = 0; tries < kMaxEarlierSplits && dash > 0; ++tries) {
      dash = name.rfind('-', dash - 1);
      if (dash == std::string::npos) break;
      std::vector<std::string> applications = SplitNames(name.substr(0, dash));
      std::vector<std::string> profiles = SplitNames(name.substr(dash + 1));
      if (applications.empty() || applications.size() > kMaxApplications || profiles.size() > kMaxProfiles)
        continue;
      // Only a profile with a dash shows that this split is meant.
      std::vector<std::string> with_dash = profiles;
      std::erase_if(with_dash,
                    [](const std::string& profile) { return profile.find('-') == std::string::npos; });
      if (!has_any(by_shared ? std::vector<std::string>{kSharedApplication} : applications, with_dash))
        continue;
      request->applications = std::move(applications);
      request->profiles = std::move(profiles);
      return;
    }
  }
}

std::vector<SourceName> SourcesOf(const ConfigRequest& request) {
  const std::vector<std::string> applications = StrongestFirst(request.applications, kSharedApplication);
  const std::vector<std::string> profiles = StrongestFirst(request.profiles, formats::kDefaultProfile);
  std::vector<SourceName> sources;
  for (const std::string& profile : profiles) {
    // Spring ranks a source above local files of a profile only if the source's name contains "-PROFILE".
    const std::string suffix = profile == formats::kDefaultProfile ? "" : "-" + profile;
    const bool is_later = std::ranges::find(request.profiles, profile) >
                          std::ranges::find(request.profiles, formats::kDefaultProfile);
    for (const std::string& application : applications) {
      const std::string name_space = absl::StrCat(request.tenant, "/", profile, "/", application);
      if (CheckConfigNamespace(name_space).ok())
        sources.push_back(
            {name_space, absl::StrCat("cairn:", name_space, suffix), application + suffix, is_later});
    }
  }
  return sources;
}

}  // namespace cairn::server::spring
