// Shows a metric's value to a person.
#ifndef CAIRN_COMMON_METRIC_TEXT_H_
#define CAIRN_COMMON_METRIC_TEXT_H_

#include <cmath>
#include <limits>
#include <string>

#include "absl/strings/str_format.h"

namespace cairn {

// Has four digits, as in 0.2987, or all digits of a larger number. The largest double stands for infinity.
inline std::string MetricNumber(double value) {
  const double size = std::abs(value);
  if (size >= std::numeric_limits<double>::max()) return value < 0 ? "-Inf" : "+Inf";
  return size >= 1000 && size < 1e15 ? absl::StrFormat("%.0f", value) : absl::StrFormat("%.4g", value);
}

}  // namespace cairn

#endif  // CAIRN_COMMON_METRIC_TEXT_H_
