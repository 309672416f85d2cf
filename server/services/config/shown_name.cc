#include "server/services/config/shown_name.h"

#include "absl/strings/str_format.h"
#include "common/utf8.h"

namespace cairn::server {
namespace {

// Returns the length of the first character, or 0 if it is invalid or a control character.
size_t PrintableLength(std::string_view text) {
  const size_t length = Utf8Length(text);
  const auto first = static_cast<unsigned char>(text[0]);
  const bool is_c1 = length == 2 && first == 0xc2 && static_cast<unsigned char>(text[1]) < 0xa0;
  return first < 0x20 || first == 0x7f || is_c1 ? 0 : length;
}

}  // namespace

size_t FindUnprintable(std::string_view text) {
  for (size_t at = 0; at < text.size();) {
    const size_t length = PrintableLength(text.substr(at));
    if (length == 0) return at;
    at += length;
  }
  return std::string_view::npos;
}

std::string ShownConfigName(std::string_view name, size_t max_bytes) {
  std::string shown;
  for (size_t at = 0; at < name.size();) {
    if (at >= max_bytes) return shown + "…";
    const size_t length = Utf8Length(name.substr(at));
    if (length == 0) {
      absl::StrAppendFormat(&shown, "<0x%02X>", static_cast<unsigned char>(name[at++]));
    } else if (PrintableLength(name.substr(at)) == 0) {
      // The last byte of a control character equals its code point.
      at += length;
      absl::StrAppendFormat(&shown, "<U+%04X>", static_cast<unsigned char>(name[at - 1]));
    } else {
      shown.append(name.substr(at, length));
      at += length;
    }
  }
  return shown;
}

}  // namespace cairn::server
