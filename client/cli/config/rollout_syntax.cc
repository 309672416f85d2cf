#include "client/cli/config/rollout_syntax.h"

#include <map>
#include <set>
#include <utility>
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

using LabelValues = std::map<std::string, std::set<std::string>>;

// A selector has one value for each label, so further values become further selectors.
absl::Status AddSelectors(const v1::RolloutSelector& shared, const LabelValues& labels,
                          v1::RolloutStep* step) {
  constexpr size_t kMostSelectors = 16;  // as in RolloutStep
  std::vector<v1::RolloutSelector> selectors = {shared};
  for (const auto& [key, values] : labels) {
    if (selectors.size() * values.size() > kMostSelectors) {
      return absl::InvalidArgumentError(
          absl::StrCat("a step can have ", kMostSelectors,
                       " combinations of labels: use several steps, or give these clients one label"));
    }
    for (const v1::RolloutSelector& each : std::exchange(selectors, {})) {
      for (const std::string& value : values) (*selectors.emplace_back(each).mutable_labels())[key] = value;
    }
  }
  step->mutable_selectors()->Add(selectors.begin(), selectors.end());
  return absl::OkStatus();
}

absl::Status AddCondition(std::string_view text, v1::RolloutSelector* selector, LabelValues* labels) {
  if (!text.empty() && text.back() == '%') {
    double percent = 0;
    if (selector->has_percent()) {
      return absl::InvalidArgumentError(absl::StrCat(
          "condition '", std::string(text),
          "': this is a second percentage. Give each a step of its own, as in --step 10% --step 50%"));
    }
    if (!absl::SimpleAtod(absl::string_view(text.data(), text.size() - 1), &percent) || !(percent >= 0) ||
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
    (*labels)[rest.substr(0, equals)].insert(rest.substr(equals + 1));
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
    v1::RolloutSelector selector;
    LabelValues labels;
    for (const absl::string_view condition : absl::StrSplit(alternative, ',')) {
      if (absl::Status added = AddCondition({condition.data(), condition.size()}, &selector, &labels);
          !added.ok()) {
        return added;
      }
    }
    if (absl::Status added = AddSelectors(selector, labels, &step); !added.ok()) return added;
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
