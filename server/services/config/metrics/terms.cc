#include "server/services/config/metrics/terms.h"

#include <algorithm>
#include <cmath>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/message_text.h"
#include "common/metric_text.h"
#include "server/services/config/limits.h"
#include "server/services/config/metrics/rules.h"

namespace cairn::server {
namespace {

// A blip stays in a rate for its whole range, so a shorter time would abort for each blip.
constexpr int kRangesUntilAbort = 2;
constexpr absl::Duration kShortestDefaultUntilAbort = absl::Minutes(2);
constexpr char kWayAround[] = ", use rollout start --repair, or apply --no-rollout";

// Returns PromQL without its strings, comments and blanks, in lower case.
std::string BareQuery(std::string_view query) {
  std::string bare;
  for (size_t at = 0; at < query.size(); ++at) {
    const char c = query[at];
    if (c == '#') {
      at = std::min(query.find('\n', at), query.size());
    } else if (c == '"' || c == '\'' || c == '`') {
      for (++at; at < query.size() && query[at] != c; ++at) at += query[at] == '\\' && c != '`' ? 1 : 0;
    } else if (!absl::ascii_isspace(c)) {
      bare += absl::ascii_tolower(c);
    }
  }
  return bare;
}

// Reads a duration such as "1h30m", or plain seconds, from the start of the text.
absl::Duration LeadingDuration(std::string_view text) {
  constexpr std::pair<std::string_view, double> kUnits[] = {{"ms", 0.001},     {"s", 1},      {"m", 60},
                                                            {"h", 3600},       {"d", 86'400}, {"w", 604'800},
                                                            {"y", 31'536'000}, {"", 1}};
  absl::Duration sum;
  for (;;) {
    const std::string digits(text.substr(0, text.find_first_not_of("0123456789.")));
    double count = 0;
    if (!absl::SimpleAtod(digits, &count)) return sum;
    text.remove_prefix(digits.size());
    const auto* unit =
        std::ranges::find_if(kUnits, [text](const auto& one) { return text.starts_with(one.first); });
    text.remove_prefix(unit->first.size());
    sum += absl::Seconds(count * unit->second);
  }
}

// Returns what is wrong with the metric, or "".
std::string FaultOfMetric(const v1::RolloutMetric& metric) {
  if (!IsMetricName(metric.name())) return "a name has 1 to 64 letters, digits and any of _-.";
  if (BareQuery(metric.query()).empty()) return "it needs a query";
  if (metric.query().size() > config_limits::kMetricQueryBytes) return "a query has at most 4 KiB";
  if (metric.limit_case() == v1::RolloutMetric::LIMIT_NOT_SET) return "it needs a limit, max or min";
  if (!std::isfinite(LimitOf(metric))) return "its limit must be a finite number";
  if (metric.for_s() > config_limits::kMaxBakeS) return "its time until an abort is at most 7 days";
  return "";
}

std::vector<std::string> WarningsOnQuery(const v1::RolloutMetric& metric, uint32_t bake_s) {
  std::vector<std::string> warnings;
  if (BareQuery(metric.query()).find("vector(") != std::string::npos)
    warnings.emplace_back("vector() makes a misspelt or missing metric look healthy: leave it out");
  const absl::Duration range = LongestRange(metric.query());
  if (bake_s > 0 && absl::Seconds(bake_s) < range) {
    warnings.push_back(absl::StrCat("a step can end before the query's range of ",
                                    absl::FormatDuration(range), " shows the release: bake for longer"));
  }
  if (absl::Seconds(metric.for_s()) <= range) {
    warnings.push_back(absl::StrCat("one blip aborts the rollout, because it stays in the query's range for ",
                                    absl::FormatDuration(range), ": give `for` more time"));
  }
  return warnings;
}

}  // namespace

absl::Duration LongestRange(std::string_view query) {
  const std::string bare = BareQuery(query);
  absl::Duration longest;
  for (size_t at = bare.find('['); at != std::string::npos; at = bare.find('[', at + 1))
    longest = std::max(longest, LeadingDuration(std::string_view(bare).substr(at + 1)));
  return longest;
}

absl::Status CompleteMetrics(v1::RolloutPlan* plan) {
  if (plan->guard().metrics().empty()) return absl::OkStatus();
  if (static_cast<size_t>(plan->guard().metrics_size()) > kMostMetrics)
    return absl::InvalidArgumentError(absl::StrCat("a rollout has at most ", kMostMetrics, " metrics"));
  std::set<std::string> names;
  for (v1::RolloutMetric& metric : *plan->mutable_guard()->mutable_metrics()) {
    const std::string fault =
        names.insert(metric.name()).second ? FaultOfMetric(metric) : "it is named twice";
    if (!fault.empty())
      return absl::InvalidArgumentError(
          absl::StrCat("the metric ", QuotedInMessage(metric.name()), ": ", fault));
    if (metric.for_s() > 0) continue;
    const absl::Duration time =
        std::clamp(kRangesUntilAbort * LongestRange(metric.query()), kShortestDefaultUntilAbort,
                   absl::Seconds(config_limits::kMaxBakeS));
    metric.set_for_s(static_cast<uint32_t>(absl::ToInt64Seconds(time)));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> JudgeFirstValues(const v1::RolloutPlan& plan,
                                                          const std::vector<MetricValue>& values) {
  std::vector<std::string> warnings;
  for (int i = 0; i < plan.guard().metrics_size(); ++i) {
    const v1::RolloutMetric& metric = plan.guard().metrics(i);
    const MetricValue& value = values.at(i);
    const std::string subject = absl::StrCat("the metric ", metric.name(), ": ");
    const std::string problem = absl::StrCat(subject, value.status().message());
    const bool can_pass =
        value.ok() || absl::IsUnavailable(value.status()) || absl::IsOutOfRange(value.status());
    if (!can_pass && !plan.repair()) {
      const char* const advice =
          ". Check its names and labels, and that its range covers two scrapes. If the service is down";
      return absl::FailedPreconditionError(absl::IsNotFound(value.status()) ? problem + advice + kWayAround
                                                                            : problem);
    }
    const char* outcome =
        plan.repair() ? ". The repair goes on without it" : ". No step ends until that changes";
    if (!value.ok()) warnings.push_back(problem + outcome);
    if (value.ok() && BreaksLimit(metric, *value)) {
      warnings.push_back(absl::StrCat(subject, "it is ", MetricNumber(*value), " already, which is ",
                                      BeyondText(metric), outcome));
      if (!plan.repair()) absl::StrAppend(&warnings.back(), ". If this release is the cure", kWayAround);
    }
    for (const std::string& warning : WarningsOnQuery(metric, plan.bake_s()))
      warnings.push_back(subject + warning);
  }
  return warnings;
}

}  // namespace cairn::server
