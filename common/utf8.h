// What is text. A message keeps its texts as UTF-8 and cannot be read with others: whatever comes from
// outside otherwise than in a message, as the parts of a URL do, is looked at before it is put into one.
//
// Thread safety: free functions.
#ifndef CAIRN_COMMON_UTF8_H_
#define CAIRN_COMMON_UTF8_H_

#include <cstddef>
#include <string_view>

namespace cairn {

// Of the character that `bytes` begin with; 0: they begin with none. RFC 3629: shortest forms only, no
// surrogates, nothing above U+10FFFF.
size_t Utf8Length(std::string_view bytes);

bool IsUtf8(std::string_view bytes);

}  // namespace cairn

#endif  // CAIRN_COMMON_UTF8_H_
