#include "common/shown_text.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/utf8.h"

namespace cairn {
namespace {

// The first and last code point of each range. The console has the same list in ui/shown_text.ts.
constexpr std::pair<uint32_t, uint32_t> kEscapedRanges[] = {
    {0x0000, 0x001f}, {0x007f, 0x009f}, {0x061c, 0x061c}, {0x200b, 0x200b},
    {0x200e, 0x200f}, {0x2028, 0x202e}, {0x2060, 0x206f}, {0xfeff, 0xfeff},
};

uint32_t CodePointToShow(std::string_view character) {
  uint32_t code = static_cast<unsigned char>(character.front());
  if (character.size() > 1) code &= 0x7fU >> character.size();
  for (const char c : character.substr(1)) code = (code << 6U) | (static_cast<unsigned char>(c) & 0x3fU);
  return code;
}

}  // namespace

bool NeedsEscape(std::string_view character) {
  const uint32_t code = CodePointToShow(character);
  if (code >= ' ' && code <= '~') return false;
  return std::ranges::any_of(
      kEscapedRanges, [code](const auto& range) { return code >= range.first && code <= range.second; });
}

std::string ShownJson(std::string_view json) {
  std::string shown;
  shown.reserve(json.size());
  while (!json.empty()) {
    const auto plain = static_cast<size_t>(
        std::ranges::find_if(json, [](char byte) { return !IsPrintableAscii(byte); }) - json.begin());
    shown += json.substr(0, plain);
    json.remove_prefix(plain);
    if (json.empty()) break;
    const size_t length = Utf8Length(json);
    const std::string_view character = json.substr(0, std::max<size_t>(length, 1));
    if (length == 0) {
      shown += "\\ufffd";
    } else if (NeedsEscape(character)) {
      absl::StrAppend(&shown, "\\u", absl::Hex(CodePointToShow(character), absl::kZeroPad4));
    } else {
      shown += character;
    }
    json.remove_prefix(character.size());
  }
  return shown;
}

}  // namespace cairn
