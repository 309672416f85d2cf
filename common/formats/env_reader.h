// Reads .env files.
//
// Thread safety: a pure function.
#ifndef CAIRN_COMMON_FORMATS_ENV_READER_H_
#define CAIRN_COMMON_FORMATS_ENV_READER_H_

#include <string_view>

#include "absl/status/statusor.h"
#include "common/formats/document.h"

namespace cairn::formats {

// Returns a map of strings. A line is `KEY=VALUE`, optionally after `export`. # begins a comment, but after a
// bare value only if a blank precedes it. A value is bare, in single quotes (literal) or in double quotes
// (with the escapes \n \r \t \\ \" \$ \`). A quoted value may span lines. Variables are not expanded.
absl::StatusOr<Node> ReadEnv(std::string_view bytes);

}  // namespace cairn::formats

#endif  // CAIRN_COMMON_FORMATS_ENV_READER_H_
