// What the guard needs from a server of metrics. PrometheusClient provides it, and the simulator has its own.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_METRICS_SOURCE_H_
#define CAIRN_SERVER_SERVICES_CONFIG_METRICS_SOURCE_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"

namespace cairn::server {

struct MetricQuestion {
  std::string query;
  std::optional<int64_t> time_ms = {};  // since 1970; not set: now
};

// A value is never NaN. The message of an error is one short line of UTF-8.
//
//   INVALID_ARGUMENT  The query is wrong, or gives something other than one number.
//   NOT_FOUND         The query matches nothing.
//   OUT_OF_RANGE      The query gives NaN, as a ratio does without traffic.
//   UNAVAILABLE       The server gave no usable answer.
using MetricValue = absl::StatusOr<double>;

// Calls back once on the core loop, in a later iteration, and within a limited time.
using AskMetric = std::function<void(MetricQuestion, absl::AnyInvocable<void(MetricValue)>)>;

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_METRICS_SOURCE_H_
