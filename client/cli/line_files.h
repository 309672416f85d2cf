// Files of keys and values line by line: Java's properties, and .env files as shells and dotenv readers take
// them. What is written is read back the same.
//
// Thread safety: free functions.
#ifndef CAIRN_CLIENT_CLI_LINE_FILES_H_
#define CAIRN_CLIENT_CLI_LINE_FILES_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "common/properties.h"

namespace cairn::client {

// As ReadProperties (common/properties.h) takes them.
std::string WriteProperties(const KeyValues& pairs);

// `KEY=VALUE`, with or without `export` before it; # begins a comment, behind a value only after a blank. A
// value is bare, in single quotes (all as it stands) or in double quotes (\n \r \t \\ \" \$ \`); nothing is
// expanded. INVALID_ARGUMENT names the line.
absl::StatusOr<KeyValues> ReadEnv(std::string_view text);
std::string WriteEnv(const KeyValues& pairs);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_LINE_FILES_H_
