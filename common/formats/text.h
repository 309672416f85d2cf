// Turns the bytes of a file into text, the same way for every format.
//
// Thread safety: free functions. A PositionFinder has none, and borrows its text.
#ifndef CAIRN_COMMON_FORMATS_TEXT_H_
#define CAIRN_COMMON_FORMATS_TEXT_H_

#include <cstddef>
#include <string>
#include <string_view>

#include "common/formats/document.h"

namespace cairn::formats {

inline constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
inline constexpr std::string_view kReplacementCharacter = "\xef\xbf\xbd";

void AppendUtf8(char32_t character, std::string* out);
// Removes the first character from `text`, which must not be empty. A byte that is not UTF-8 gives U+FFFD.
char32_t TakeCharacter(std::string_view* text);

// Converts UTF-16 and UTF-32, and removes a leading byte order mark. Without a mark, the zero bytes of the
// first character reveal the encoding. Other bytes and all line ends stay as they are. Broken UTF-16 or
// UTF-32 gives a result that is not UTF-8.
std::string ToUtf8(std::string_view bytes);

struct Text {
  std::string utf8;
  // True if bytes that are not UTF-8 have become kReplacementCharacter. Such bytes do no harm in a comment,
  // so the readers refuse them only in keys and values.
  bool has_replacements = false;
};

// Removes a leading byte order mark, and turns CR LF and CR into LF. For a file it also applies ToUtf8, and
// removes what joining files leaves behind: byte order marks at the start of a line, and a final Ctrl-Z.
Text DecodeText(std::string_view bytes, Source source);

// Finds the lines and columns of offsets in decoded text, in one pass.
class PositionFinder {
 public:
  explicit PositionFinder(std::string_view text) : text_(text) {}

  // The offset must not be smaller than that of the previous call.
  Position At(size_t offset);

 private:
  const std::string_view text_;
  size_t offset_ = 0;
  Position position_{1, 1};
};

}  // namespace cairn::formats

#endif  // CAIRN_COMMON_FORMATS_TEXT_H_
