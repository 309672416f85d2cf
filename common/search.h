// The rule by which a search finds names.
//
// Thread safety: a free function.

#ifndef CAIRN_COMMON_SEARCH_H_
#define CAIRN_COMMON_SEARCH_H_

#include <algorithm>
#include <string_view>

#include "absl/strings/ascii.h"

namespace cairn {

// Ignores the case of ASCII letters. Every name contains the empty text.
inline bool ContainsIgnoringCase(std::string_view name, std::string_view text) {
  const auto lower = [](char c) { return absl::ascii_tolower(static_cast<unsigned char>(c)); };
  return text.empty() || !std::ranges::search(name, text, {}, lower, lower).empty();
}

}  // namespace cairn

#endif  // CAIRN_COMMON_SEARCH_H_
