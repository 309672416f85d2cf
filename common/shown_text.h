// Says which characters must not reach a person's screen as they are. Logs, tables and messages escape them.
//
// Thread safety: free functions.
#ifndef CAIRN_COMMON_SHOWN_TEXT_H_
#define CAIRN_COMMON_SHOWN_TEXT_H_

#include <string>
#include <string_view>

namespace cairn {

// Most text has only such bytes, and needs no closer look.
inline bool IsPrintableAscii(char byte) { return byte >= ' ' && byte <= '~'; }

// True for a character that commands a terminal, breaks a line, changes the direction of text or is
// invisible. The joiners U+200C and U+200D are not included, because some scripts need them. `character` is
// one UTF-8 character.
bool NeedsEscape(std::string_view character);

// Writes each such character as \uXXXX, which keeps the value. `json` must have no line breaks or tabs
// between its tokens.
std::string ShownJson(std::string_view json);

}  // namespace cairn

#endif  // CAIRN_COMMON_SHOWN_TEXT_H_
