#include "common/escapes.h"

#include <charconv>

namespace cairn {

std::string PercentDecode(std::string_view text, char plus, bool* malformed) {
  std::string decoded(text);
  if (text.find('%') == std::string_view::npos && text.find('+') == std::string_view::npos) return decoded;
  char* out = decoded.data();
  const char* const end = text.data() + text.size();
  for (const char* at = text.data(); at != end; ++at, ++out) {
    *out = *at == '+' ? plus : *at;
    if (*at != '%') continue;
    unsigned char byte = 0;
    if (end - at > 2 && std::from_chars(at + 1, at + 3, byte, 16).ptr == at + 3) {
      *out = static_cast<char>(byte);
      at += 2;
    } else if (malformed != nullptr) {
      *malformed = true;
    }
  }
  decoded.erase(static_cast<size_t>(out - decoded.data()));
  return decoded;
}

}  // namespace cairn
