#include "client/cli/config/rollout_text.h"

#include <algorithm>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "client/terminal/text.h"
#include "common/metric_text.h"

namespace cairn::client {
namespace {

std::string WaitText(const v1::Rollout& rollout) {
  switch (rollout.wait()) {
    case v1::ROLLOUT_WAIT_PAUSED:
      return rollout.paused_by().empty() ? "paused"
                                         : absl::StrCat("paused by ", Printable(rollout.paused_by()));
    case v1::ROLLOUT_WAIT_NO_CLIENT:
      return "waits for a client that the step selects";
    case v1::ROLLOUT_WAIT_NOT_APPLIED:
      return "waits for clients to apply the release";
    case v1::ROLLOUT_WAIT_MEMBER:
      return "waits for all members to count their clients";
    case v1::ROLLOUT_WAIT_DEPARTURE:
      return "waits to see whether a client that has left comes back";
    case v1::ROLLOUT_WAIT_GUARD:
      return "waits for the guard's --within";
    case v1::ROLLOUT_WAIT_EVIDENCE:
      return rollout.awaits_restart() ? "waits for a restart" : "waits for evidence";
    case v1::ROLLOUT_WAIT_METRIC:
      return "waits for its metrics";
    default:
      return "waits";
  }
}

// "no-client" for ROLLOUT_WAIT_NO_CLIENT.
std::string WaitName(v1::RolloutWait wait) {
  std::string name = absl::AsciiStrToLower(absl::StripPrefix(v1::RolloutWait_Name(wait), "ROLLOUT_WAIT_"));
  std::ranges::replace(name, '_', '-');
  return name;
}

Json IdsToJson(const google::protobuf::RepeatedPtrField<std::string>& ids) {
  Json list = Json::array();
  for (const std::string& id : ids) list.push_back(BytesToJson(id));
  return list;
}

void AddLimitsOnFaults(const v1::RolloutGuard& guard, Json* json) {
  if (guard.names_canaries()) (*json)["names_canaries"] = true;
  if (guard.lost_limit_is_implied()) (*json)["lost_limit_is_implied"] = true;
  if (guard.unhealthy_limit_is_implied()) (*json)["unhealthy_limit_is_implied"] = true;
  if (guard.has_max_lost()) (*json)["max_lost"] = guard.max_lost();
  if (guard.has_max_lost_percent()) (*json)["max_lost_percent"] = guard.max_lost_percent();
  if (!guard.service().empty()) (*json)["service"] = BytesToJson(guard.service());
  if (!guard.service_namespace().empty()) (*json)["service_namespace"] = guard.service_namespace();
  if (guard.has_max_unhealthy()) (*json)["max_unhealthy"] = guard.max_unhealthy();
  if (guard.has_max_unhealthy_percent()) (*json)["max_unhealthy_percent"] = guard.max_unhealthy_percent();
}

const v1::RolloutMetricState& StateOfMetric(const v1::Rollout& rollout, int index) {
  return index < rollout.metrics_size() ? rollout.metrics(index) : v1::RolloutMetricState::default_instance();
}

Json MetricToJson(const v1::RolloutMetric& metric, const v1::RolloutMetricState& state) {
  Json json = {{"name", metric.name()}, {"query", metric.query()}};
  json[metric.has_max() ? "max" : "min"] = metric.has_max() ? metric.max() : metric.min();
  json["for_s"] = metric.for_s();
  if (state.has_value()) json["value"] = state.value();
  if (!state.problem().empty()) json["problem"] = state.problem();
  if (state.has_before()) json["before"] = state.before();
  json["beyond_s"] = state.beyond_ms() / 1000;
  return json;
}

}  // namespace

std::string RoughTimeText(uint32_t seconds) {
  const absl::Duration time = absl::Seconds(seconds);
  return seconds < 120 ? absl::StrCat(seconds, "s")
                       : absl::FormatDuration(absl::Ceil(time, absl::Minutes(1)));
}

std::string WithChild(const v1::Rollout& rollout, const std::string& text) {
  return Printable(text.empty() || !rollout.has_concerned_child()
                       ? text
                       : absl::StrCat(text, " (in ", rollout.concerned_child(), ")"));
}

std::string ClockText(const v1::Rollout& rollout) {
  if (rollout.state() != v1::ROLLOUT_STATE_RUNNING) return "";
  if (rollout.plan().bake_s() == 0) return WithChild(rollout, rollout.concern());
  const std::string concern = rollout.has_concern() ? "; " + WithChild(rollout, rollout.concern()) : "";
  if (rollout.wait() != v1::ROLLOUT_WAIT_UNSPECIFIED) return WaitText(rollout) + concern;
  const bool is_last = rollout.step() + 1 >= static_cast<uint32_t>(rollout.plan().steps_size());
  return absl::StrCat(is_last ? "completes in " : "next step in ", RoughTimeText(rollout.next_step_in_s()),
                      concern);
}

std::string FetchersText(const v1::Rollout& rollout) {
  if (!rollout.has_fetchers()) return "";
  const v1::RolloutFetchers& fetchers = rollout.fetchers();
  std::vector<std::string> parts;
  if (fetchers.unseen() > 0)
    parts.push_back(absl::StrCat(fetchers.unseen(), " on the release and unguarded"));
  if (fetchers.judged() > 0) parts.push_back(absl::StrCat(fetchers.judged(), " judged by health"));
  if (fetchers.behind() > 0) parts.push_back(absl::StrCat(fetchers.behind(), " without the release so far"));
  const auto named = static_cast<uint32_t>(fetchers.addresses_size());
  const std::string names =
      absl::StrCat(" (", Printable(absl::StrJoin(fetchers.addresses(), ", ")),
                   named < fetchers.unseen() + fetchers.judged() + fetchers.behind() ? " and others)" : ")");
  return absl::StrCat("; Spring clients that only fetch", named == 0 ? "" : names, ": ",
                      absl::StrJoin(parts, ", "));
}

std::string CanariesText(const v1::Rollout& rollout) {
  std::vector<std::string> names;
  for (const v1::RolloutCanary& canary : rollout.canaries())
    names.push_back(Printable(canary.namespace_() == rollout.namespace_()
                                  ? canary.id()
                                  : canary.id() + " of " + canary.namespace_()));
  return absl::StrJoin(names, ", ") +
         (!names.empty() && names.size() < rollout.selected() ? " and others" : "");
}

std::vector<std::string> MetricLines(const v1::Rollout& rollout) {
  std::vector<std::string> lines;
  const bool runs = rollout.state() == v1::ROLLOUT_STATE_RUNNING;
  for (const v1::RolloutMetric& metric : rollout.plan().guard().metrics()) {
    const v1::RolloutMetricState& state = StateOfMetric(rollout, static_cast<int>(lines.size()));
    std::string line = absl::StrCat(metric.name(), runs ? " is " : " was ",
                                    state.has_value() ? MetricNumber(state.value()) : "unknown",
                                    metric.has_max() ? ", and may be at most " : ", and must be at least ",
                                    metric.has_max() ? metric.max() : metric.min());
    if (state.has_before()) absl::StrAppend(&line, "; ", MetricNumber(state.before()), " before the rollout");
    if (runs && state.beyond_ms() > 0) {
      absl::StrAppend(&line, "; beyond its limit for ", state.beyond_ms() / 1000, "s of the ", metric.for_s(),
                      "s that abort");
    }
    if (!state.problem().empty()) absl::StrAppend(&line, "; ", state.problem());
    lines.push_back(Printable(line));
  }
  return lines;
}

std::string ServicesText(const v1::Rollout& rollout) {
  std::set<std::string> names;
  const auto add = [&names](const auto& one) {
    if (!one.service().empty())
      names.insert(absl::StrCat(one.service(), one.service_namespace().empty() ? "" : " in ",
                                one.service_namespace()));
  };
  add(rollout.plan().guard());
  for (const v1::RolloutService& found : rollout.services()) add(found);
  return Printable(absl::StrJoin(names, ", "));
}

std::string LineOnService(const v1::Rollout& rollout) {
  const std::string services = ServicesText(rollout);
  return services.empty() ? "" : absl::StrCat("the guard watches the instances of ", services, "\n");
}

std::string AdviceOnRollout(const v1::Rollout& rollout) {
  if (rollout.awaits_restart()) {
    return absl::StrCat(
        "restart the canaries, and the rollout goes on. To go on without that proof: cairn config rollout "
        "promote ",
        rollout.namespace_(), " --complete");
  }
  if (rollout.state() != v1::ROLLOUT_STATE_ABORTED || rollout.moved_by() != "guard") return "";
  return absl::StrCat(
      "clients have the earlier release again; restart those that are down, or that cairn config clients "
      "lists as needing it. Correct the release. If the cause lay elsewhere, start the rollout again with "
      "--to ",
      rollout.target(), " in place of the draft");
}

std::vector<std::string> LimitsOnFaults(const v1::RolloutGuard& guard) {
  std::vector<std::string> limits;
  if (guard.has_max_lost()) limits.push_back(absl::StrCat("at most ", guard.max_lost(), " lost"));
  if (guard.lost_limit_is_implied()) {
    limits.emplace_back("no crashes that the release explains");
  } else if (guard.has_max_lost_percent()) {
    limits.push_back(absl::StrCat("at most ", guard.max_lost_percent(), " % lost"));
  }
  if (guard.service().empty()) limits.emplace_back("at most 10 % stay unhealthy");
  const std::string unhealthy =
      absl::StrCat(" of ", Printable(guard.service()),
                   guard.unhealthy_limit_is_implied() ? " stay unhealthy" : " unhealthy");
  if (guard.has_max_unhealthy()) limits.push_back(absl::StrCat("at most ", guard.max_unhealthy(), unhealthy));
  if (guard.has_max_unhealthy_percent())
    limits.push_back(absl::StrCat("at most ", guard.max_unhealthy_percent(), " %", unhealthy));
  return limits;
}

void AddClockAndFaults(const v1::Rollout& rollout, Json* json) {
  Json& all = *json;
  if (rollout.plan().has_guard()) AddLimitsOnFaults(rollout.plan().guard(), &all["guard"]);
  if (rollout.has_concern()) all["concern"] = BytesToJson(rollout.concern());
  if (rollout.has_concerned_child()) all["concerned_child"] = rollout.concerned_child();
  if (const v1::RolloutFetchers& fetchers = rollout.fetchers(); rollout.has_fetchers()) {
    all["fetchers"] = {{"behind", fetchers.behind()},
                       {"judged", fetchers.judged()},
                       {"unseen", fetchers.unseen()},
                       {"addresses", IdsToJson(fetchers.addresses())}};
  }
  all["lost"] = rollout.lost();
  all["undecided"] = rollout.undecided();
  all["lost_clients"] = IdsToJson(rollout.lost_clients());
  all["unhealthy"] = rollout.unhealthy();
  all["unhealthy_instances"] = IdsToJson(rollout.unhealthy_instances());
  if (rollout.plan().has_deadline_s()) all["deadline_s"] = rollout.plan().deadline_s();
  if (rollout.has_deadline_in_s()) all["deadline_in_s"] = rollout.deadline_in_s();
  if (rollout.awaits_restart()) all["awaits_restart"] = true;
  if (rollout.plan().repair()) all["repair"] = true;
  if (rollout.plan().requires_restart()) all["requires_restart"] = true;
  for (const v1::RolloutCanary& canary : rollout.canaries())
    all["canaries"].push_back({{"namespace", canary.namespace_()}, {"id", BytesToJson(canary.id())}});
  for (const v1::RolloutService& found : rollout.services()) {
    all["services"].push_back({{"namespace", found.namespace_()},
                               {"service_namespace", found.service_namespace()},
                               {"service", found.service()}});
  }
  for (int i = 0; i < rollout.plan().guard().metrics_size(); ++i)
    all["metrics"].push_back(MetricToJson(rollout.plan().guard().metrics(i), StateOfMetric(rollout, i)));
  if (rollout.plan().bake_s() == 0) return;
  all["bake_s"] = rollout.plan().bake_s();
  all["skipped_steps"] =
      std::vector<uint32_t>(rollout.skipped_steps().begin(), rollout.skipped_steps().end());
  if (rollout.state() != v1::ROLLOUT_STATE_RUNNING) return;
  all["next_step_in_s"] = rollout.next_step_in_s();
  all["clock_restarts"] = rollout.clock_restarts();
  if (rollout.wait() != v1::ROLLOUT_WAIT_UNSPECIFIED) all["wait"] = WaitName(rollout.wait());
  if (rollout.wait() == v1::ROLLOUT_WAIT_PAUSED) all["paused_by"] = BytesToJson(rollout.paused_by());
}

}  // namespace cairn::client
