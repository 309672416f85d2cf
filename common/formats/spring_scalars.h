// The types of YAML's scalars as Spring Boot reads them: YAML 1.1 (yaml.org/type) without dates.
//
// Thread safety: a pure function.
#ifndef CAIRN_COMMON_FORMATS_SPRING_SCALARS_H_
#define CAIRN_COMMON_FORMATS_SPRING_SCALARS_H_

#include "common/formats/document.h"

namespace cairn::formats {

// Sets the kind of an unquoted scalar from its text, and spells the value as Java prints it. For example,
// "off" becomes false, "0644" 420 and "1.10" 1.1. JSON has no infinity and no NaN, so these become strings.
void ResolveAsSpring(Node* scalar);

}  // namespace cairn::formats

#endif  // CAIRN_COMMON_FORMATS_SPRING_SCALARS_H_
