// Java's properties files: items of the configuration may be such files, and the command line reads items
// from them.
//
// Thread safety: a pure function.
#ifndef CAIRN_COMMON_PROPERTIES_H_
#define CAIRN_COMMON_PROPERTIES_H_

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"

namespace cairn {

using KeyValues = std::vector<std::pair<std::string, std::string>>;

// As java.util.Properties: `key = value`, `key: value` or `key value`; # and ! begin comments; a backslash at
// a line's end goes on with the next; \t \n \r \f \uXXXX. In UTF-8. A key that is there twice comes twice.
// INVALID_ARGUMENT names the line.
absl::StatusOr<KeyValues> ReadProperties(std::string_view text);

}  // namespace cairn

#endif  // CAIRN_COMMON_PROPERTIES_H_
