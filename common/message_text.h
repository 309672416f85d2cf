// Users' text inside a message of one line.
//
// Thread safety: free functions.
#ifndef CAIRN_COMMON_MESSAGE_TEXT_H_
#define CAIRN_COMMON_MESSAGE_TEXT_H_

#include <string>
#include <string_view>

namespace cairn {

// True for U+0000 to U+001F and U+007F to U+009F. `character` is one UTF-8 character.
bool IsControlCharacter(std::string_view character);

// Returns the text as it was written. Only control characters and bytes that are not UTF-8 are escaped, as in
// \n and \xff. Backslashes stay, so a second call changes nothing.
std::string MessageText(std::string_view bytes);

// Returns MessageText in double quotes. A text of more than 80 bytes is cut between two characters.
std::string QuotedInMessage(std::string_view bytes);

}  // namespace cairn

#endif  // CAIRN_COMMON_MESSAGE_TEXT_H_
