// Compares the name or value of a header field with a literal.
#ifndef CAIRN_SERVER_WIRE_RPC_FIELD_TEXT_H_
#define CAIRN_SERVER_WIRE_RPC_FIELD_TEXT_H_

#include <cstddef>
#include <cstring>
#include <string_view>

namespace cairn::rpc {

// The server makes about 50 of these comparisons for each gRPC call. GCC does not inline operator== of
// string_view in a large file, and that costs a get 3% of its instructions.
template <size_t kSize>
[[gnu::always_inline]] inline bool IsText(std::string_view text, const char (&literal)[kSize]) {
  // NOLINTNEXTLINE(bugprone-suspicious-stringview-data-usage): the size is checked first.
  return text.size() == kSize - 1 && std::memcmp(text.data(), literal, kSize - 1) == 0;
}

}  // namespace cairn::rpc

#endif  // CAIRN_SERVER_WIRE_RPC_FIELD_TEXT_H_
