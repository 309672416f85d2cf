#include "client/agent/files/template_services.h"

#include <algorithm>
#include <map>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "client/agent/files/template_keys.h"
#include "client/registry_client.h"
#include "common/instance/calls.h"
#include "common/instance/ports.h"

namespace cairn::agent {
namespace {

std::string FirstPortOf(const v1::Instance& instance) {
  return instance.ports().empty() ? "" : absl::StrCat(instance.ports(0).number());
}

// If several keys have this marker, the first in alphabetical order counts.
std::string MetadataValue(const v1::Instance& instance, std::string_view marker) {
  std::map<std::string, std::string> matches;
  for (const auto& [key, value] : instance.metadata()) {
    if (MarkerOf(key) == marker) matches.emplace(key, value);
  }
  return matches.empty() ? "" : matches.begin()->second;
}

std::optional<std::string> RawInstanceValue(const ListedInstance& listed, const std::string& marker) {
  const v1::Instance& instance = *listed.instance;
  constexpr std::string_view kMetadata = "CAIRN_META_";
  if (marker == "CAIRN_ID") return instance.id();
  if (marker == "CAIRN_ADDRESS") return instance.address();
  if (marker == "CAIRN_PORT") return FirstPortOf(instance);
  if (marker == "CAIRN_HOST_PORT") return client::TargetOf(instance).value_or("");
  if (marker == "CAIRN_WEIGHT") return absl::StrCat(listed.weight);
  if (marker == "CAIRN_PRIORITY") return absl::StrCat(instance.priority());
  if (marker == "CAIRN_ZONE") return instance.zone();
  if (marker == "CAIRN_VERSION") return instance.version();
  if (marker.starts_with(kMetadata)) return MetadataValue(instance, marker.substr(kMetadata.size()));
  return std::nullopt;
}

}  // namespace

void InstanceMarkers::Add(std::string_view name) {
  has_address_ = has_address_ || name == "CAIRN_ADDRESS" || name == "CAIRN_HOST_PORT";
  has_port_ = has_port_ || name == "CAIRN_PORT" || name == "CAIRN_HOST_PORT";
  const std::string_view section = name.substr(std::min<size_t>(1, name.size()));
  const bool is_separator = !open_.empty() && section == open_.back().name + "_separator";
  if (name.starts_with('#') && !is_separator &&
      (section.starts_with(kServicePrefix) || section.starts_with(kActivePrefix)))
    open_.push_back({std::string(section)});
  if (open_.empty()) return;
  OpenSection& open = open_.back();
  open.has_weight = open.has_weight || name == "CAIRN_WEIGHT";
  open.has_priority = open.has_priority || name == "CAIRN_PRIORITY";
  open.has_standby = open.has_standby || name == "#CAIRN_STANDBY";
  if (!name.starts_with('/') || section != open.name) return;
  StandbyUse& use = uses_[open.name];
  const bool mixes = !open.has_priority && !open.has_standby;
  use.mixes = use.mixes || mixes;
  use.weighs_unmarked = use.weighs_unmarked || (mixes && open.has_weight);
  use.needs_weights = use.needs_weights || (open.has_weight && !open.has_priority);
  open_.pop_back();
}

StandbyUse InstanceMarkers::UseOf(const std::string& service) const {
  const auto found = uses_.find(std::string(kServicePrefix) + service);
  return found == uses_.end() ? StandbyUse() : found->second;
}

std::string NameInWarning(const v1::Instance& instance) {
  return absl::StrCat("instance ", instance.id(), " of ", instance.service());
}

ServiceSections SectionsOf(const std::string& service, const client::InstanceSet& all,
                           const InstanceMarkers& markers, std::set<std::string>* warnings) {
  std::vector<const v1::Instance*> usable;
  meaning::BestRank best;
  for (const v1::Instance& instance : all) {
    // One instance without a port must not make the whole file invalid.
    if (!client::IsHealthy(instance) || (markers.has_port() && instance.ports().empty())) continue;
    if (markers.has_address() && !IsHost(instance.address())) {
      warnings->insert(NameInWarning(instance) +
                       " is left out: its address is neither an IP address nor a host name");
      continue;
    }
    usable.push_back(&instance);
    best.Add(meaning::Rank::Of(instance), instance.held());
  }
  const StandbyUse use = markers.UseOf(service);
  ServiceSections sections;
  for (const v1::Instance* instance : usable) {
    const bool is_standby = best.IsStandby(meaning::Rank::Of(*instance), instance->held());
    const uint32_t weight = meaning::WeightOf(*instance);
    // nginx refuses the weight 0, and HAProxy would not use the last resort.
    const uint32_t balanced = std::max(weight, 1U);
    if (!is_standby) sections.active.push_back({instance, balanced});
    // With the weight 1 and no other mark, this standby would get calls.
    if (is_standby && weight == 0 && use.weighs_unmarked) continue;
    sections.healthy.push_back({instance, use.needs_weights ? balanced : weight, is_standby});
  }
  if (use.mixes && sections.healthy.size() > sections.active.size()) {
    warnings->insert(absl::StrCat("{{#CAIRN_SERVICE_", service,
                                  "}} also lists standbys: for a load balancer, write ", "{{#CAIRN_ACTIVE_",
                                  service, "}}, or mark them with {{#CAIRN_STANDBY}}"));
  }
  return sections;
}

absl::StatusOr<WatchConfig> WatchNamed(const std::string& name, const std::vector<WatchConfig>& watches) {
  std::vector<const WatchConfig*> matches;
  for (const WatchConfig& watch : watches) {
    if (MarkerOf(watch.service) == name || MarkerOf(watch.name_space + "_" + watch.service) == name) {
      matches.push_back(&watch);
    }
  }
  if (matches.size() == 1) return *matches.front();
  const std::string section = absl::StrCat("{{#CAIRN_SERVICE_", name, "}}");
  if (matches.empty()) {
    return absl::NotFoundError(absl::StrCat(section, " names no watched service: add the service to watch:"));
  }
  return absl::InvalidArgumentError(absl::StrCat(
      section, " fits ", matches.size(),
      " watched services: write {{#CAIRN_SERVICE_NAMESPACE_SERVICE}}, or watch only one of them"));
}

std::optional<std::string> InstanceValue(const ListedInstance& listed, const std::string& marker) {
  std::optional<std::string> value = RawInstanceValue(listed, marker);
  if (value.has_value()) {
    std::ranges::replace_if(*value, [](unsigned char c) { return absl::ascii_iscntrl(c); }, '_');
  }
  return value;
}

bool IsFreeText(const std::string& marker) {
  return marker == "CAIRN_ID" || marker == "CAIRN_ZONE" || marker == "CAIRN_VERSION" ||
         marker.starts_with("CAIRN_META_");
}

std::string AsOneWord(const std::string& text) {
  // YAML and JavaScript take these three for line breaks. Other text beyond ASCII has no syntax.
  std::string word = absl::StrReplaceAll(text, {{"\u0085", "_"}, {"\u2028", "_"}, {"\u2029", "_"}});
  const auto has_meaning = [](unsigned char c) {
    return c < 0x80 && !absl::ascii_isalnum(c) && !absl::StrContains("._-:/@+=~", static_cast<char>(c));
  };
  std::ranges::replace_if(word, has_meaning, '_');
  return word;
}

std::optional<bool> InstanceSection(const ListedInstance& listed, const std::string& marker) {
  const v1::Instance& instance = *listed.instance;
  if (marker == "CAIRN_STANDBY") return listed.is_standby;
  if (marker == "CAIRN_TLS") return meaning::MainPortHasTls(instance);
  constexpr std::string_view kTag = "CAIRN_TAG_";
  if (!marker.starts_with(kTag)) return std::nullopt;
  const std::string wanted = marker.substr(kTag.size());
  return std::ranges::any_of(instance.tags(),
                             [&](const std::string& tag) { return MarkerOf(tag) == wanted; });
}

}  // namespace cairn::agent
