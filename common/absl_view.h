// Abseil's functions take its own string_view where the library was built for C++14, as Debian's is.
#ifndef CAIRN_COMMON_ABSL_VIEW_H_
#define CAIRN_COMMON_ABSL_VIEW_H_

#include <string_view>

#include "absl/strings/string_view.h"

namespace cairn {

inline absl::string_view ToAbsl(std::string_view text) { return {text.data(), text.size()}; }

}  // namespace cairn

#endif  // CAIRN_COMMON_ABSL_VIEW_H_
