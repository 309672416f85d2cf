#include "client/cli/config/guard_text.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "client/cli/config/rollout_syntax.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

std::string SecondsText(uint32_t seconds) { return absl::FormatDuration(absl::Seconds(seconds)); }

// Reading it gives the same number.
std::string Exact(double number) { return std::string(absl::StripSuffix(Json(number).dump(), ".0")); }

}  // namespace

std::vector<std::pair<std::string, std::string>> SettingsOf(const v1::RolloutPlan& plan) {
  std::vector<std::pair<std::string, std::string>> settings;
  const auto add = [&settings](bool is_set, const char* name, std::string value) {
    if (is_set) settings.emplace_back(name, std::move(value));
  };
  const v1::RolloutGuard& guard = plan.guard();
  add(plan.bake_s() > 0, "bake", SecondsText(plan.bake_s()));
  add(plan.has_deadline_s(), "deadline", SecondsText(plan.deadline_s()));
  add(!guard.service().empty(), "service", guard.service());
  add(!guard.service_namespace().empty(), "service-namespace", guard.service_namespace());
  add(guard.has_max_rejected(), "max-rejected", absl::StrCat(guard.max_rejected()));
  add(guard.has_max_rejected_percent(), "max-rejected-percent", Exact(guard.max_rejected_percent()));
  add(guard.has_max_lost(), "max-lost", absl::StrCat(guard.max_lost()));
  add(guard.has_max_lost_percent(), "max-lost", Exact(guard.max_lost_percent()) + "%");
  add(guard.has_max_unhealthy(), "max-unhealthy", absl::StrCat(guard.max_unhealthy()));
  add(guard.has_max_unhealthy_percent(), "max-unhealthy", Exact(guard.max_unhealthy_percent()) + "%");
  add(guard.min_applied_percent() > 0, "min-applied-percent", Exact(guard.min_applied_percent()));
  add(guard.min_applied_percent() > 0, "within", SecondsText(guard.within_s()));
  return settings;
}

std::string GuardText(const v1::ConfigGuard& guard) {
  if (!guard.has_plan()) return "none";
  std::vector<std::string> parts;
  for (const v1::RolloutStep& step : guard.plan().steps()) parts.push_back("step " + StepText(step));
  for (const auto& [name, value] : SettingsOf(guard.plan())) parts.push_back(absl::StrCat(name, " ", value));
  if (guard.plan().requires_restart()) parts.emplace_back("require-restart");
  for (const v1::RolloutMetric& metric : guard.plan().guard().metrics()) {
    parts.push_back(absl::StrCat("metric ", metric.name(), metric.has_max() ? " at most " : " at least ",
                                 Exact(metric.has_max() ? metric.max() : metric.min()),
                                 metric.for_s() > 0 ? " for " + SecondsText(metric.for_s()) : "", ": ",
                                 metric.query()));
  }
  return parts.empty() ? "the defaults" : Printable(absl::StrJoin(parts, "; "));
}

Json ToJson(const v1::ConfigGuard& guard) {
  if (!guard.has_plan()) return nullptr;
  Json json = {{"steps", Json::array()}};
  for (const v1::RolloutStep& step : guard.plan().steps()) json["steps"].push_back(StepText(step));
  for (const auto& [name, value] : SettingsOf(guard.plan())) json[name] = value;
  if (guard.plan().requires_restart()) json["require-restart"] = true;
  for (const v1::RolloutMetric& metric : guard.plan().guard().metrics()) {
    Json& shown = json["metrics"][metric.name()] = {{"query", metric.query()}};
    shown[metric.has_max() ? "max" : "min"] = metric.has_max() ? metric.max() : metric.min();
    if (metric.for_s() > 0) shown["for"] = SecondsText(metric.for_s());
  }
  if (!guard.folder().empty()) json["folder"] = guard.folder();
  return json;
}

}  // namespace cairn::client
