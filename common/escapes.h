// The escapes of URLs.
#ifndef CAIRN_COMMON_ESCAPES_H_
#define CAIRN_COMMON_ESCAPES_H_

#include <string>
#include <string_view>

namespace cairn {

// `plus` replaces each "+": pass ' ' for a query. A "%" without two hexadecimal digits is kept, and sets
// `*malformed` to true.
std::string PercentDecode(std::string_view text, char plus = '+', bool* malformed = nullptr);

}  // namespace cairn

#endif  // CAIRN_COMMON_ESCAPES_H_
