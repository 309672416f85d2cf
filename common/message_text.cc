#include "common/message_text.h"

#include <algorithm>
#include <cstddef>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "common/absl_view.h"
#include "common/shown_text.h"
#include "common/utf8.h"

namespace cairn {

bool IsControlCharacter(std::string_view character) {
  const auto last = static_cast<unsigned char>(character.back());
  if (character.size() == 1) return last < 0x20 || last == 0x7f;
  return character.size() == 2 && character[0] == '\xc2' && last < 0xa0;
}

std::string MessageText(std::string_view bytes) {
  if (std::ranges::all_of(bytes, [](char byte) { return IsPrintableAscii(byte); })) return std::string(bytes);
  std::string text;
  while (!bytes.empty()) {
    const size_t length = Utf8Length(bytes);
    const std::string_view character = bytes.substr(0, std::max<size_t>(length, 1));
    if (length == 0 || NeedsEscape(character)) {
      text += absl::CHexEscape(ToAbsl(character));
    } else {
      text += character;
    }
    bytes.remove_prefix(character.size());
  }
  return text;
}

std::string QuotedInMessage(std::string_view bytes) {
  constexpr size_t kShownBytes = 80;
  return absl::StrCat("\"", MessageText(CutText(bytes, kShownBytes)),
                      bytes.size() > kShownBytes ? "…\"" : "\"");
}

}  // namespace cairn
