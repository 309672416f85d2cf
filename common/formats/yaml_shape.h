// Counts the levels and values of a YAML text before libfyaml reads it. The library reports nothing of a
// bracketed collection that could be a key until it has kept all its tokens, at some 300 bytes each.
//
// Thread safety: a pure function.
#ifndef CAIRN_COMMON_FORMATS_YAML_SHAPE_H_
#define CAIRN_COMMON_FORMATS_YAML_SHAPE_H_

#include <optional>
#include <string_view>

#include "common/formats/problem.h"

namespace cairn::formats {

// Returns a problem if the text is certain to exceed kMaxDepth or kMaxValues. The counts are lower bounds, so
// TreeBuilder still enforces the exact limits. `text` comes from DecodeText.
std::optional<Problem> FindOversizedYaml(std::string_view text);

}  // namespace cairn::formats

#endif  // CAIRN_COMMON_FORMATS_YAML_SHAPE_H_
