// Reads a file of 256-bit keys: one key a line, in base64. Empty lines and lines that begin with # are
// skipped.
//
// Thread safety: a pure function.

#ifndef CAIRN_COMMON_KEY_LINES_H_
#define CAIRN_COMMON_KEY_LINES_H_

#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace cairn {

using Key256 = std::array<unsigned char, 32>;

// Errors never quote a line. They name `generator` as the command that prints a key.
absl::StatusOr<std::vector<Key256>> ParseKeyLines(std::string_view text, size_t most_keys,
                                                  const std::string& generator);

}  // namespace cairn

#endif  // CAIRN_COMMON_KEY_LINES_H_
