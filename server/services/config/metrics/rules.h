// Decides what a rollout's metrics mean for its step. docs/reference/rollouts.md has the table.
//
// Thread safety: pure functions.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_METRICS_RULES_H_
#define CAIRN_SERVER_SERVICES_CONFIG_METRICS_RULES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "proto/cairn/v1/config.pb.h"
#include "server/services/config/metrics/source.h"

namespace cairn::server {

using MetricStates = google::protobuf::RepeatedPtrField<v1::RolloutMetricState>;

// The latest answers on one metric. Times are those of the core loop.
struct MetricReading {
  std::optional<MetricValue> latest = {};  // not set: this leader has no answer yet
  absl::Duration asked_at = {};
  bool is_new = false;                     // No verdict has seen `latest` yet.
  std::optional<MetricValue> before = {};  // for the start of the rollout
};

struct MetricFacts {
  std::vector<MetricReading> readings = {};  // one for each metric
  MetricStates states = {};                  // of the last verdict, or from the log
  absl::Duration passed = {};                // since the last verdict
  uint32_t age_s = 0;                        // of the rollout
  bool has_reached_clients = false;          // Until then, no value can come from the release.
};

struct MetricVerdict {
  // In rising order.
  enum Kind : uint8_t { kAllows, kStopsClock, kRestartsClock, kAborts };
  Kind kind = kAllows;
  std::string why = {};  // With kAllows, it may be a warning.
  // When the oldest of the values that allow the step was asked for.
  absl::Duration asked_at = absl::InfiniteDuration();
  MetricStates states = {};
};

struct MetricSubject {
  const v1::RolloutGuard& guard;
  uint64_t target = 0;
  uint32_t step = 0;
  bool is_repair = false;
};

MetricVerdict JudgeMetrics(const MetricSubject& rollout, const MetricFacts& facts, absl::Duration now);

// True if the log should get `next`. New values alone count only every 30 seconds.
bool AreMetricsWorthANote(const MetricStates& noted, const MetricStates& next);

double LimitOf(const v1::RolloutMetric& metric);
bool BreaksLimit(const v1::RolloutMetric& metric, double value);
// Such as "above 0.05".
std::string BeyondText(const v1::RolloutMetric& metric);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_METRICS_RULES_H_
