#include "common/formats/problem.h"

#include <algorithm>
#include <cstddef>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/utf8.h"

namespace cairn::formats {

absl::Status Problem::ToStatus() const {
  std::string place;
  if (position.line > 0) {
    place = absl::StrCat("line ", position.line);
    if (position.column > 0) absl::StrAppend(&place, ", column ", position.column);
    place += ": ";
  }
  return absl::InvalidArgumentError(place + cause);
}

std::string Shown(std::string_view text) {
  constexpr size_t kMaxBytes = 300;
  std::string shown;
  while (!text.empty() && shown.size() < kMaxBytes) {
    const size_t length = Utf8Length(text);
    const auto first = static_cast<unsigned char>(text[0]);
    const bool is_c1 = length == 2 && first == 0xc2 && static_cast<unsigned char>(text[1]) < 0xa0;
    if (is_c1) {
      absl::StrAppendFormat(&shown, "\\u%04x", static_cast<unsigned char>(text[1]));
    } else if (length == 0 || first < 0x20 || first == 0x7f) {
      absl::StrAppendFormat(&shown, "\\x%02x", first);
    } else {
      shown.append(text.substr(0, length));
    }
    text.remove_prefix(std::max<size_t>(length, 1));
  }
  return text.empty() ? shown : shown + "…";
}

}  // namespace cairn::formats
