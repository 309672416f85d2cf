#include "client/cli/config/consul_layout.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "common/formats/spring_profiles.h"
#include "common/utf8.h"

namespace cairn::client {
namespace {

absl::Status ProblemOfKey(const std::string& key, absl::string_view text) {
  return absl::InvalidArgumentError(absl::StrCat("the key ", key, " ", text));
}

absl::Status AddDocument(const std::string& key, const std::string& text, FileFormat format,
                         ConsulItems* to) {
  absl::StatusOr<ConfigItems> read = ReadDocument(text, format);
  if (!read.ok()) return ProblemOfKey(key, absl::StrCat("cannot be read: ", read.status().message()));
  for (auto& [name, item] : *read) {
    // Spring reads null as an empty text.
    if (item.hidden()) item.set_format(v1::CONFIG_FORMAT_TEXT);
    item.clear_hidden();
    const auto [known, is_new] = to->items.try_emplace(name, item);
    if (!is_new && known->second.value() != item.value())
      return ProblemOfKey(key, absl::StrCat("and ", to->paths[name], " both set ", name,
                                            ": remove one of the two, or pass --layout"));
    to->paths[name] = key;
  }
  if (format == FileFormat::kYaml) to->format = format;
  return absl::OkStatus();
}

// `name` is the rest of the key behind its application's folder. Returns false if the layout has no such key.
absl::StatusOr<bool> AddKeyOfFolder(const std::string& key, const std::string& name, const std::string& value,
                                    const ConsulLayout& layout, ConsulItems* to) {
  if (layout.format.empty() && name == layout.data_key)
    return ProblemOfKey(key,
                        "may hold a whole file: pass --layout yaml, properties or key-value, as in "
                        "spring.cloud.consul.config.format");
  if (const std::optional<FileFormat> format = ParseFileFormat(layout.format); format.has_value()) {
    if (name != layout.data_key) return false;
    const absl::Status status = AddDocument(key, value, *format, to);
    return status.ok() ? absl::StatusOr<bool>(true) : status;
  }
  if (layout.format == "files") return false;
  if (!IsUtf8(value)) return ProblemOfKey(key, "is not UTF-8 text: move it out of the prefix");
  v1::ConfigItem item;
  item.set_key(absl::StrReplaceAll(name, {{"/", "."}}));
  item.set_value(value);
  item.set_format(v1::CONFIG_FORMAT_TEXT);
  const auto [known, is_new] = to->items.try_emplace(item.key(), item);
  if (!is_new && known->second.value() != value)
    return ProblemOfKey(key,
                        absl::StrCat("and another one both set ", item.key(), ": remove one of the two"));
  to->paths[item.key()] = key.substr(0, key.size() - name.size());
  return true;
}

// Returns false if the layout has no such key.
absl::StatusOr<bool> AddKeyOfTenant(const std::string& key, const std::string& value,
                                    const ConsulLayout& layout, ConsulPlan* plan) {
  const std::string rest = key.substr(layout.prefix.size());
  const size_t slash = rest.find('/');
  const bool is_file = slash == std::string::npos;
  const std::optional<FileFormat> format = FileFormatOf(rest);
  if (is_file && ((!layout.format.empty() && layout.format != "files") ||
                  (format != FileFormat::kYaml && format != FileFormat::kProperties)))
    return false;
  const std::pair<std::string, std::string> context = absl::StrSplit(
      rest.substr(0, is_file ? rest.rfind('.') : slash), absl::MaxSplits(layout.profile_separator, 1));
  const auto& [application, profile] = context;
  if (profile == formats::kDefaultProfile)
    return ProblemOfKey(key,
                        "is only for the profile default, but that environment holds for all profiles: move "
                        "it to the key without a profile");
  const std::string name =
      absl::StrCat(profile.empty() ? formats::kDefaultProfile : profile, "/",
                   application == layout.default_context ? formats::kSharedApplication : application);
  ConsulItems& to = plan->namespaces[name];
  if (!is_file) return AddKeyOfFolder(key, rest.substr(slash + 1), value, layout, &to);
  const absl::Status status = AddDocument(key, value, format.value_or(FileFormat::kYaml), &to);
  return status.ok() ? absl::StatusOr<bool>(true) : status;
}

std::set<std::string> RelaxedNamesOf(const ConsulItems& source) {
  std::set<std::string> names;
  for (const auto& [key, item] : source.items) names.insert(formats::RelaxedName(key));
  return names;
}

// In Consul, `shop` wins over `application,prod`. In cairn, a profile's namespaces win over those without
// one. So `prod/shop` gets the values that would otherwise lose.
void KeepPrecedence(ConsulPlan* plan) {
  const std::map<std::string, ConsulItems> read = plan->namespaces;
  const std::string own = absl::StrCat(formats::kDefaultProfile, "/"),
                    shared = absl::StrCat("/", formats::kSharedApplication);
  for (const auto& [shared_name, of_profile] : read) {
    if (!shared_name.ends_with(shared) || shared_name.starts_with(own)) continue;
    const std::set<std::string> rivals = RelaxedNamesOf(of_profile);
    for (const auto& [own_name, of_application] : read) {
      if (!own_name.starts_with(own) || own_name.ends_with(shared)) continue;
      const std::string name = shared_name.substr(0, shared_name.find('/') + 1) + own_name.substr(own.size());
      const std::set<std::string> stronger =
          read.contains(name) ? RelaxedNamesOf(read.at(name)) : std::set<std::string>();
      for (const auto& [key, item] : of_application.items) {
        if (!rivals.contains(formats::RelaxedName(key)) || stronger.contains(formats::RelaxedName(key)))
          continue;
        ConsulItems& to = plan->namespaces[name];
        to.items[key] = item;
        to.paths[key] = of_application.paths.at(key);
        if (of_application.format == FileFormat::kYaml) to.format = FileFormat::kYaml;
        plan->warnings.push_back(absl::StrCat(name, " also gets ", key, " of ", own_name,
                                              ", so that it still wins over ", shared_name));
      }
    }
  }
}

using AddKey = absl::StatusOr<bool> (*)(const std::string&, const std::string&, const ConsulLayout&,
                                        ConsulPlan*);

absl::StatusOr<ConsulPlan> PlanWith(AddKey add, const KeyValues& keys, const ConsulLayout& layout) {
  ConsulPlan plan;
  std::vector<std::string> unread;
  for (const auto& [key, value] : keys) {
    if (key.ends_with('/')) continue;  // Consul's web pages make such a key for a folder.
    const absl::StatusOr<bool> is_read = add(key, value, layout, &plan);
    if (!is_read.ok()) return is_read.status();
    if (!*is_read) unread.push_back(key);
  }
  std::erase_if(plan.namespaces, [](const auto& entry) { return entry.second.items.empty(); });
  if (plan.namespaces.empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat("no key below \"", layout.prefix, "\" has a property",
                     unread.empty() ? ": check --keys"
                                    : absl::StrCat(" in this layout, which has no place for ", unread.front(),
                                                   ": check --layout, or name a whole namespace")));
  }
  for (const std::string& key : unread)
    plan.warnings.push_back(key + " is left out, because Spring does not read it in this layout");
  return plan;
}

}  // namespace

absl::StatusOr<ConsulPlan> PlanConsulKeys(const KeyValues& keys, const ConsulLayout& layout) {
  absl::StatusOr<ConsulPlan> plan = PlanWith(AddKeyOfTenant, keys, layout);
  if (plan.ok()) KeepPrecedence(&*plan);
  return plan;
}

absl::StatusOr<ConsulPlan> PlanConsulFolder(const KeyValues& keys, const ConsulLayout& layout) {
  const AddKey add = [](const std::string& key, const std::string& value, const ConsulLayout& with,
                        ConsulPlan* plan) {
    return AddKeyOfFolder(key, key.substr(with.prefix.size()), value, with, &plan->namespaces[""]);
  };
  return PlanWith(add, keys, layout);
}

}  // namespace cairn::client
