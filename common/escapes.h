// The escapes of URLs and of JSON.
#ifndef CAIRN_COMMON_ESCAPES_H_
#define CAIRN_COMMON_ESCAPES_H_

#include <string>
#include <string_view>

namespace cairn {

// `plus` replaces each "+": pass ' ' for a query. A "%" without two hexadecimal digits is kept, and sets
// `*malformed` to true.
std::string PercentDecode(std::string_view text, char plus = '+', bool* malformed = nullptr);

// Appends `text` in quotes. Each control character becomes \u00XX. The function does not check for UTF-8.
void AppendJsonString(std::string_view text, std::string* out);

}  // namespace cairn

#endif  // CAIRN_COMMON_ESCAPES_H_
