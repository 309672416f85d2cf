// Finds the schemas that can apply to the value of one key, without a look at the other items.
//
// Thread safety: a pure function.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_SCHEMA_KEY_SCHEMAS_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SCHEMA_KEY_SCHEMAS_H_

#include <optional>
#include <string_view>
#include <vector>

#include "server/services/config/schema/json_schema.h"

namespace cairn::server {

// The result covers each way in which ViewItems() can split the key, so it may have too many. A scalar's
// effect on the document's verdict depends only on which of them it satisfies. Returns nothing if that does
// not hold, because a rule compares whole objects or lists, or if the search is long.
std::optional<std::vector<const SchemaNode*>> SchemasOfKey(const JsonSchema& schema, std::string_view key);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SCHEMA_KEY_SCHEMAS_H_
