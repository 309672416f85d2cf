// Writes Java's properties and .env files. The readers of this folder read the same pairs back.
//
// Thread safety: free functions.
#ifndef CAIRN_COMMON_FORMATS_LINE_FILES_H_
#define CAIRN_COMMON_FORMATS_LINE_FILES_H_

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace cairn::formats {

using KeyValues = std::vector<std::pair<std::string, std::string>>;

// Writes only ASCII, with \u escapes, because Java reads these files as ISO 8859-1.
std::string WriteProperties(const KeyValues& pairs, const char* separator = " = ");

// A .env file has no escapes in keys, so it cannot hold every key.
bool IsEnvKey(std::string_view key);
std::string WriteEnv(const KeyValues& pairs);

}  // namespace cairn::formats

#endif  // CAIRN_COMMON_FORMATS_LINE_FILES_H_
