// The types of YAML's scalars: the core schema of YAML 1.2.2, section 10.3.
//
// Thread safety: pure functions.
#ifndef CAIRN_COMMON_FORMATS_YAML_SCALARS_H_
#define CAIRN_COMMON_FORMATS_YAML_SCALARS_H_

#include <string_view>

#include "common/formats/document.h"

namespace cairn::formats {

// Returns the kind of a scalar that has neither quotes nor a tag.
Node::Kind KindOfPlainScalar(std::string_view text);

// Sets the kind of a scalar from its tag, or stores a tag that is not known in the node. Returns false if the
// node contradicts the tag, as in `!!int many`.
bool ApplyTag(std::string_view tag, Node* node);

}  // namespace cairn::formats

#endif  // CAIRN_COMMON_FORMATS_YAML_SCALARS_H_
