// Checks the metrics of a new rollout: their form, and the first answer to each query.
//
// Thread safety: pure functions.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_METRICS_TERMS_H_
#define CAIRN_SERVER_SERVICES_CONFIG_METRICS_TERMS_H_

#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "proto/cairn/v1/config.pb.h"
#include "server/services/config/metrics/source.h"

namespace cairn::server {

// Returns the longest range or subquery of PromQL, such as five minutes for `rate(x[5m])`, or zero.
absl::Duration LongestRange(std::string_view query);

// Fills in each `for_s`. Returns INVALID_ARGUMENT for a wrong metric.
absl::Status CompleteMetrics(v1::RolloutPlan* plan);

// `values` has one entry for each metric. Returns the warnings, or the reason why the rollout must not start.
absl::StatusOr<std::vector<std::string>> JudgeFirstValues(const v1::RolloutPlan& plan,
                                                          const std::vector<MetricValue>& values);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_METRICS_TERMS_H_
