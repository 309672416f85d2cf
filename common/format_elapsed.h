// Measured times as text, the same in `cairn` and in the findings of members.
//
// Thread safety: a pure function.

#ifndef CAIRN_COMMON_FORMAT_ELAPSED_H_
#define CAIRN_COMMON_FORMAT_ELAPSED_H_

#include <string>

#include "absl/strings/str_format.h"
#include "absl/time/time.h"

namespace cairn {

// "0.04 ms", "3.4 ms", "1.5 s"
inline std::string FormatElapsed(absl::Duration time) {
  if (time >= absl::Seconds(1)) return absl::StrFormat("%.1f s", absl::ToDoubleSeconds(time));
  const bool is_tiny = time > absl::ZeroDuration() && time < absl::Microseconds(100);
  return absl::StrFormat("%.*f ms", is_tiny ? 2 : 1, absl::ToDoubleMilliseconds(time));
}

}  // namespace cairn

#endif  // CAIRN_COMMON_FORMAT_ELAPSED_H_
