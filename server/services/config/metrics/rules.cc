#include "server/services/config/metrics/rules.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/metric_text.h"

namespace cairn::server {
namespace {

using Point = v1::RolloutMetricState::Point;

constexpr absl::Duration kOldestFreshValue = absl::Seconds(30);
constexpr uint32_t kSecondsBetweenNotes = 30;
// It exceeds the number of steps, so two neighbours always share a step.
constexpr int kPointsKept = 64;

bool IsWorse(const v1::RolloutMetric& metric, const Point& a, const Point& b) {
  if (!a.has_value() || !b.has_value()) return a.has_value();
  return metric.has_max() ? a.value() > b.value() : a.value() < b.value();
}

// Makes room by joining the two neighbours that are closest in time. The newest point stays.
void AddPoint(const v1::RolloutMetric& metric, Point point, v1::RolloutMetricState* state) {
  auto& points = *state->mutable_points();
  // A new leader's wall clock can be behind.
  if (!points.empty()) point.set_at_s(std::max(point.at_s(), points.rbegin()->at_s()));
  if (points.size() >= kPointsKept) {
    const auto distance = [&points](int i) {
      return std::pair(points[i].step() != points[i - 1].step(), points[i].at_s() - points[i - 1].at_s());
    };
    int closest = 1;
    for (int i = 2; i < points.size(); ++i) closest = distance(i) < distance(closest) ? i : closest;
    points.DeleteSubrange(IsWorse(metric, points[closest], points[closest - 1]) ? closest - 1 : closest, 1);
  }
  *points.Add() = std::move(point);
}

void TakeReading(const v1::RolloutMetric& metric, const MetricReading& reading, absl::Duration now,
                 v1::RolloutMetricState* state) {
  if (!state->knows_before() && reading.before.has_value() &&
      !absl::IsUnavailable(reading.before->status())) {
    state->set_knows_before(true);
    if (reading.before->ok()) state->set_before(**reading.before);
  }
  state->clear_value();
  if (!reading.latest.has_value()) {
    state->set_problem("Prometheus has not answered yet");
  } else if (now - reading.asked_at > kOldestFreshValue) {
    state->set_problem("the last answer is older than 30 s");
  } else if (reading.latest->ok() && std::abs(**reading.latest) >= std::numeric_limits<double>::max() &&
             !BreaksLimit(metric, **reading.latest)) {
    state->set_problem("the query gives infinity, as a division by zero does");
  } else {
    state->set_problem(std::string(reading.latest->status().message()));
    if (reading.latest->ok()) state->set_value(**reading.latest);
  }
  if ((state->has_before() && !BreaksLimit(metric, state->before())) ||
      (state->has_value() && !BreaksLimit(metric, state->value())))
    state->set_was_within(true);
}

std::string AbortText(const v1::RolloutMetric& metric, const v1::RolloutMetricState& state, uint64_t target) {
  return absl::StrCat(metric.name(), " was ", BeyondText(metric), " for ",
                      absl::FormatDuration(absl::Seconds(metric.for_s())), " on release ", target,
                      ", lately ", MetricNumber(state.value()),
                      state.has_before() ? "; it was " + MetricNumber(state.before()) + " before" : "");
}

std::pair<MetricVerdict::Kind, std::string> JudgeMetric(const MetricSubject& rollout,
                                                        const v1::RolloutMetric& metric,
                                                        const MetricFacts& facts,
                                                        v1::RolloutMetricState* state) {
  // The errors of the release before go on in a repair's first steps, and may only now reach the rates.
  if (rollout.is_repair) {
    const bool is_beyond = state->has_value() && BreaksLimit(metric, state->value());
    return {
        MetricVerdict::kAllows,
        is_beyond ? absl::StrCat(metric.name(), " is ", BeyondText(metric), ", which stops no repair") : ""};
  }
  if (!state->has_value())
    return {MetricVerdict::kStopsClock, metric.name() + " has no value: " + state->problem()};
  if (!BreaksLimit(metric, state->value())) return {MetricVerdict::kAllows, ""};
  const std::string beyond = absl::StrCat(metric.name(), " is ", BeyondText(metric));
  if (state->has_before() && !state->was_within())
    return {MetricVerdict::kRestartsClock, beyond + ", and has been since before the rollout"};
  if (facts.has_reached_clients)
    state->set_beyond_ms(state->beyond_ms() + static_cast<uint64_t>(absl::ToInt64Milliseconds(facts.passed)));
  if (state->beyond_ms() >= uint64_t{metric.for_s()} * 1000 && (state->knows_before() || state->was_within()))
    return {MetricVerdict::kAborts, AbortText(metric, *state, rollout.target)};
  return {MetricVerdict::kRestartsClock, beyond};
}

}  // namespace

MetricVerdict JudgeMetrics(const MetricSubject& rollout, const MetricFacts& facts, absl::Duration now) {
  MetricVerdict verdict{.states = facts.states};
  for (int i = 0; i < rollout.guard.metrics_size(); ++i) {
    const v1::RolloutMetric& metric = rollout.guard.metrics(i);
    const MetricReading& reading = facts.readings.at(i);
    v1::RolloutMetricState& state = i < verdict.states.size() ? verdict.states[i] : *verdict.states.Add();
    state.set_name(metric.name());
    TakeReading(metric, reading, now, &state);
    if (reading.is_new) {
      Point point;
      point.set_at_s(facts.age_s);
      point.set_step(rollout.step);
      if (state.has_value()) point.set_value(state.value());
      AddPoint(metric, std::move(point), &state);
    }
    auto [kind, why] = JudgeMetric(rollout, metric, facts, &state);
    if (std::pair(kind, !why.empty()) > std::pair(verdict.kind, !verdict.why.empty()))
      std::tie(verdict.kind, verdict.why) = std::pair(kind, std::move(why));
    if (state.has_value() && !rollout.is_repair)
      verdict.asked_at = std::min(verdict.asked_at, reading.asked_at);
  }
  return verdict;
}

bool AreMetricsWorthANote(const MetricStates& noted, const MetricStates& next) {
  const auto is_alike = [](const v1::RolloutMetricState& a, const v1::RolloutMetricState& b) {
    const auto newest = [](const v1::RolloutMetricState& state) {
      return state.points().empty() ? 0 : state.points().rbegin()->at_s();
    };
    return a.has_value() == b.has_value() && a.was_within() == b.was_within() &&
           a.knows_before() == b.knows_before() && a.points().empty() == b.points().empty() &&
           newest(b) < newest(a) + kSecondsBetweenNotes;
  };
  return !std::equal(noted.begin(), noted.end(), next.begin(), next.end(), is_alike);
}

double LimitOf(const v1::RolloutMetric& metric) { return metric.has_max() ? metric.max() : metric.min(); }

bool BreaksLimit(const v1::RolloutMetric& metric, double value) {
  return metric.has_max() ? value > metric.max() : value < metric.min();
}

std::string BeyondText(const v1::RolloutMetric& metric) {
  return absl::StrCat(metric.has_max() ? "above " : "below ", LimitOf(metric));
}

}  // namespace cairn::server
