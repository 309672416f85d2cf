// What members and the command line share of a rollout's metrics: their names, and the text of a value.
#ifndef CAIRN_COMMON_METRIC_TEXT_H_
#define CAIRN_COMMON_METRIC_TEXT_H_

#include <algorithm>
#include <cmath>
#include <limits>
#include <string>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/str_format.h"

namespace cairn {

inline constexpr size_t kMostMetrics = 5;

inline bool IsMetricName(std::string_view name) {
  const auto is_allowed = [](char c) { return absl::ascii_isalnum(c) || c == '_' || c == '-' || c == '.'; };
  return !name.empty() && name.size() <= 64 && std::ranges::all_of(name, is_allowed);
}

// Has four digits, as in 0.2987, or all digits of a larger number. The largest double stands for infinity.
inline std::string MetricNumber(double value) {
  const double size = std::abs(value);
  if (size >= std::numeric_limits<double>::max()) return value < 0 ? "-Inf" : "+Inf";
  return size >= 1000 && size < 1e15 ? absl::StrFormat("%.0f", value) : absl::StrFormat("%.4g", value);
}

}  // namespace cairn

#endif  // CAIRN_COMMON_METRIC_TEXT_H_
