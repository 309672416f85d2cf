#include "client/cli/config/consul_layout.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "common/formats/several_documents.h"
#include "common/formats/spring_profiles.h"
#include "common/utf8.h"

namespace cairn::client {
namespace {

absl::Status ProblemOfKey(const std::string& key, absl::string_view text) {
  return absl::InvalidArgumentError(absl::StrCat("the key ", key, " ", text));
}

v1::ConfigItem TextItem(const std::string& name, const std::string& value) {
  v1::ConfigItem item;
  item.set_key(name);
  item.set_value(value);
  item.set_format(v1::CONFIG_FORMAT_TEXT);
  return item;
}

// Spring reads null and an empty list as an empty text.
void AddProperties(const formats::Node& node, const std::string& name,
                   std::map<std::string, std::string>* to) {
  if (node.children.empty() && !node.IsMap() && !name.empty()) (*to)[name] = node.IsScalar() ? node.text : "";
  for (size_t i = 0; i < node.children.size(); ++i) {
    const formats::Node& child = node.children[i];
    AddProperties(child,
                  node.IsList()
                      ? absl::StrCat(name, "[", i, "]")
                      : absl::StrCat(name, name.empty() || child.key.starts_with('[') ? "" : ".", child.key),
                  to);
  }
}

absl::Status AddDocument(const std::string& key, const std::string& text, FileFormat format,
                         ConsulItems* to) {
  formats::AliasBudget aliases;
  absl::StatusOr<std::vector<formats::Node>> documents =
      format == FileFormat::kYaml ? formats::ReadSpringYaml(&aliases, text, formats::Source::kStoredItem)
                                  : formats::ReadSpringProperties(text, formats::Source::kStoredItem);
  if (!documents.ok())
    return ProblemOfKey(key, absl::StrCat("cannot be read: ", documents.status().message()));
  std::map<std::string, std::string> properties;  // A later document wins.
  for (formats::Node& document : *documents) {
    if (!document.IsMap() && !document.IsNull())
      return ProblemOfKey(key, "is no YAML mapping: check --layout");
    if (!formats::TakeConditionText(&document).empty())
      return ProblemOfKey(key, "has a document for a profile: move that to the profile's own key");
    AddProperties(document, "", &properties);
  }
  for (const auto& [name, value] : properties) {
    if (to->items.try_emplace(name, TextItem(name, value)).first->second.value() != value)
      return ProblemOfKey(key, absl::StrCat("and ", to->paths[name], " both set ", name,
                                            ": remove one of the two, or pass --layout"));
    to->paths[name] = key;
  }
  return absl::OkStatus();
}

// Returns the application, and the profile or an empty text.
std::pair<std::string, std::string> SplitContext(const std::string& context, const ConsulLayout& layout) {
  if (layout.profiles.empty()) return absl::StrSplit(context, absl::MaxSplits(layout.profile_separator, 1));
  std::pair<std::string, std::string> longest(context, "");
  for (const std::string& profile : layout.profiles) {
    const std::string ending = layout.profile_separator + profile;
    if (context.ends_with(ending) && profile.size() > longest.second.size())
      longest = {context.substr(0, context.size() - ending.size()), profile};
  }
  return longest;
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
  const v1::ConfigItem item = TextItem(absl::StrReplaceAll(name, {{"/", "."}}), value);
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
  const auto [application, profile] = SplitContext(rest.substr(0, is_file ? rest.rfind('.') : slash), layout);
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
  const auto names_in = [&read](const std::string& name) {
    return read.contains(name) ? RelaxedNamesOf(read.at(name)) : std::set<std::string>();
  };
  const std::string own = absl::StrCat(formats::kDefaultProfile, "/");
  std::set<std::string> environments;  // each with its slash
  for (const auto& [name, source] : read) environments.insert(name.substr(0, name.find('/') + 1));
  environments.erase(own);
  for (const std::string& environment : environments) {
    const std::string shared = environment + formats::kSharedApplication;
    const std::set<std::string> rivals = names_in(shared);
    for (const auto& [own_name, of_application] : read) {
      if (!own_name.starts_with(own) || own_name == own + formats::kSharedApplication) continue;
      const std::string name = environment + own_name.substr(own.size());
      const std::set<std::string> stronger = names_in(name);
      ConsulItems& to = plan->namespaces[name];
      for (const auto& [key, item] : of_application.items) {
        to.overridden.insert(key);
        if (!rivals.contains(formats::RelaxedName(key)) || stronger.contains(formats::RelaxedName(key)))
          continue;
        to.items[key] = item;
        to.paths[key] = of_application.paths.at(key);
        plan->warnings.push_back(absl::StrCat(name, " also gets ", key, " of ", own_name,
                                              ", so that it still wins over ", shared));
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
  if (layout.profiles.empty() && layout.profile_separator.find_first_not_of("-_.") == std::string::npos) {
    return absl::InvalidArgumentError(absl::StrCat("the name of an application can contain \"",
                                                   layout.profile_separator,
                                                   "\" too: list the profiles, as in --profile prod,test"));
  }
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
