// Ids of members, clusters and data directories as text, the same in the log, in errors and in `cairn`.
//
// Thread safety: a pure function.
#ifndef CAIRN_COMMON_FORMAT_ID_H_
#define CAIRN_COMMON_FORMAT_ID_H_

#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"

namespace cairn {

// 16 hexadecimal digits.
inline std::string FormatId(uint64_t id) { return absl::StrCat(absl::Hex(id, absl::kZeroPad16)); }

}  // namespace cairn

#endif  // CAIRN_COMMON_FORMAT_ID_H_
