// Sizes as text, the same in `cairn` and in the messages of members.
//
// Thread safety: a pure function.
#ifndef CAIRN_COMMON_FORMAT_BYTES_H_
#define CAIRN_COMMON_FORMAT_BYTES_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/strings/str_format.h"

namespace cairn {

// "512 B", "17.2 MiB"
inline std::string FormatBytes(int64_t bytes) {
  constexpr std::array<const char*, 5> kUnits = {"B", "KiB", "MiB", "GiB", "TiB"};
  auto amount = static_cast<double>(bytes);
  size_t unit = 0;
  for (; amount >= 1024 && unit + 1 < kUnits.size(); ++unit) amount /= 1024;
  return absl::StrFormat("%.*f %s", unit == 0 ? 0 : 1, amount, kUnits[unit]);
}

}  // namespace cairn

#endif  // CAIRN_COMMON_FORMAT_BYTES_H_
