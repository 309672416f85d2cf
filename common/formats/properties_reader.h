// Reads Java's properties files.
//
// Thread safety: a pure function.
#ifndef CAIRN_COMMON_FORMATS_PROPERTIES_READER_H_
#define CAIRN_COMMON_FORMATS_PROPERTIES_READER_H_

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "common/formats/document.h"
#include "common/formats/problem.h"

namespace cairn::formats {

// Returns a map of strings. The syntax is that of java.util.Properties: `key = value`, `key: value` or
// `key value`; comments after # or !; continued lines; the escapes \t \n \r \f \uXXXX.
//
// A file is read as ISO 8859-1 if it is not UTF-8. It must not have one key twice, nor several of Spring
// Boot's documents (#---). In an item the last value of a key counts, and only the first document is
// returned.
absl::StatusOr<Node> ReadProperties(std::string_view bytes, Source source = Source::kFile,
                                    Problem* problem = nullptr);

// Converts a file in Java's own encoding, ISO 8859-1. Returns nullopt if the file is ASCII, has any UTF-8
// character, or has a byte that is a control character in ISO 8859-1 and so points to another encoding.
std::optional<std::string> FromLatin1(std::string_view bytes);

}  // namespace cairn::formats

#endif  // CAIRN_COMMON_FORMATS_PROPERTIES_READER_H_
