#include "client/cli/config/rollout_syntax.h"

#include <map>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"

namespace cairn::client {
namespace {

absl::Status BadCondition(std::string_view condition) {
  return absl::InvalidArgumentError(
      absl::StrCat("condition '", std::string(condition),
                   "': write label:KEY=VALUE, zone:ZONE, cidr:NETWORK or a percentage such as 10%"));
}

absl::Status AddCondition(std::string_view text, v1::RolloutSelector* selector) {
  if (!text.empty() && text.back() == '%') {
    double percent = 0;
    if (selector->has_percent() ||
        !absl::SimpleAtod(absl::string_view(text.data(), text.size() - 1), &percent) || !(percent >= 0) ||
        percent > 100) {
      return BadCondition(text);
    }
    selector->set_percent(percent);
    return absl::OkStatus();
  }
  const size_t colon = text.find(':');
  if (colon == std::string_view::npos || colon + 1 == text.size()) return BadCondition(text);
  const std::string_view kind = text.substr(0, colon);
  const std::string rest(text.substr(colon + 1));
  if (kind == "zone") {
    selector->add_zones(rest);
  } else if (kind == "cidr") {
    selector->add_cidrs(rest);
  } else if (const size_t equals = rest.find('=');
             kind == "label" && equals != std::string::npos && equals > 0) {
    (*selector->mutable_labels())[rest.substr(0, equals)] = rest.substr(equals + 1);
  } else {
    return BadCondition(text);
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<v1::RolloutStep> ParseStep(std::string_view text) {
  v1::RolloutStep step;
  for (const absl::string_view alternative :
       absl::StrSplit(absl::string_view(text.data(), text.size()), '|')) {
    v1::RolloutSelector* selector = step.add_selectors();
    for (const absl::string_view condition : absl::StrSplit(alternative, ',')) {
      if (absl::Status added = AddCondition({condition.data(), condition.size()}, selector); !added.ok()) {
        return added;
      }
    }
  }
  return step;
}

std::string StepText(const v1::RolloutStep& step) {
  std::vector<std::string> alternatives;
  for (const v1::RolloutSelector& selector : step.selectors()) {
    std::vector<std::string> conditions;
    const std::map<std::string, std::string> labels(selector.labels().begin(), selector.labels().end());
    for (const auto& [key, value] : labels) conditions.push_back(absl::StrCat("label:", key, "=", value));
    for (const std::string& cidr : selector.cidrs()) conditions.push_back(absl::StrCat("cidr:", cidr));
    for (const std::string& zone : selector.zones()) conditions.push_back(absl::StrCat("zone:", zone));
    // No condition at all selects everybody.
    if (selector.has_percent() || conditions.empty()) {
      conditions.push_back(absl::StrCat(selector.has_percent() ? selector.percent() : 100, "%"));
    }
    alternatives.push_back(absl::StrJoin(conditions, ","));
  }
  return absl::StrJoin(alternatives, "|");
}

}  // namespace cairn::client
