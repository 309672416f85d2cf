// Turns flat properties into the tree of a merged YAML or JSON document.
//
// Thread safety: a pure function.
#ifndef CAIRN_SERVER_API_SPRING_CONFIG_NESTED_DOCUMENT_H_
#define CAIRN_SERVER_API_SPRING_CONFIG_NESTED_DOCUMENT_H_

#include "absl/status/statusor.h"
#include "common/formats/document.h"
#include "server/api/spring_config/property_sources.h"

namespace cairn::server::spring {

// Spring flattens the result to the same properties again. Therefore `a.b` stays one name beside a value `a`,
// and a list with gaps becomes a map with keys such as "[5]". A map's entries are in the order of their first
// properties.
//
// INVALID_ARGUMENT: the tree would have more than kMaxAnswerValues values.
absl::StatusOr<formats::Node> NestProperties(const Properties& properties);

}  // namespace cairn::server::spring

#endif  // CAIRN_SERVER_API_SPRING_CONFIG_NESTED_DOCUMENT_H_
