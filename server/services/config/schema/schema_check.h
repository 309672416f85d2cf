// Checks a document against a JsonSchema within a SchemaBudget.
//
// Thread safety: pure functions.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_SCHEMA_SCHEMA_CHECK_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SCHEMA_SCHEMA_CHECK_H_

#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "nlohmann/json.hpp"
#include "server/services/config/schema/json_schema.h"

namespace cairn::server {

struct SchemaFaults {
  std::set<std::string> names;  // the top-level names whose values break a subschema
  std::string first_path;       // of the first problem, with a dot after each name or index
};

// FAILED_PRECONDITION: the document breaks the schema, or the check costs too much. The text lists the first
// problems with their paths. A discarded value in the document satisfies every schema.
absl::Status CheckDocument(const JsonSchema& schema, const nlohmann::json& document,
                           SchemaFaults* faults = nullptr);

// True if each schema accepts both values or refuses both, and none spends more of a document's budget on
// `next`.
bool CanReplace(const std::vector<const SchemaNode*>& schemas, const nlohmann::json& former,
                const nlohmann::json& next);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SCHEMA_SCHEMA_CHECK_H_
