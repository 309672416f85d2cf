// Reads JSON.
//
// Thread safety: a pure function.
#ifndef CAIRN_COMMON_FORMATS_JSON_READER_H_
#define CAIRN_COMMON_FORMATS_JSON_READER_H_

#include <string_view>

#include "absl/status/statusor.h"
#include "common/formats/document.h"
#include "common/formats/problem.h"

namespace cairn::formats {

// A file may have // and /* */ comments, and a comma before a closing bracket. An item may not. A stored item
// may have one name twice, and the last value counts.
absl::StatusOr<Node> ReadJson(std::string_view bytes, Source source = Source::kFile,
                              Problem* problem = nullptr);

}  // namespace cairn::formats

#endif  // CAIRN_COMMON_FORMATS_JSON_READER_H_
