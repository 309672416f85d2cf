// Hexadecimal digits as bytes. abseil 20220623 and 20240722 share no such function that is not deprecated.
#ifndef CAIRN_COMMON_HEX_H_
#define CAIRN_COMMON_HEX_H_

#include <charconv>
#include <string>

#include "absl/strings/string_view.h"

namespace cairn {

// `digits` must contain only hexadecimal digits. An odd digit at the end is ignored.
inline std::string HexToBytes(absl::string_view digits) {
  std::string bytes;
  for (; digits.size() >= 2; digits.remove_prefix(2)) {
    unsigned char byte = 0;
    std::from_chars(digits.data(), digits.data() + 2, byte, 16);
    bytes += static_cast<char>(byte);
  }
  return bytes;
}

}  // namespace cairn

#endif  // CAIRN_COMMON_HEX_H_
