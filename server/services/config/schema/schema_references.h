// Resolves `$ref` within one schema document: JSON pointers, anchors and the `$id`s of embedded schemas. It
// never fetches anything.
//
// Thread safety: const methods from any thread. Ownership: borrows the document.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_SCHEMA_SCHEMA_REFERENCES_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SCHEMA_SCHEMA_REFERENCES_H_

#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "nlohmann/json.hpp"

namespace cairn::server {

class SchemaReferences {
 public:
  // `id_keyword` is "id" in draft 4 and "$id" in later drafts.
  SchemaReferences(const nlohmann::json& root, std::string id_keyword);

  // Returns the target of `reference`, which the schema object `from` contains. INVALID_ARGUMENT: the
  // document has no such target.
  absl::StatusOr<const nlohmann::json*> Resolve(const nlohmann::json& from,
                                                const std::string& reference) const;

 private:
  void Index(const nlohmann::json& schema, const std::string* base);

  const nlohmann::json& root_;
  const std::string id_keyword_;
  std::map<std::string, const nlohmann::json*> resources_;     // by URI
  std::map<const nlohmann::json*, const std::string*> bases_;  // point to keys of resources_
  std::map<const std::string*, std::map<std::string, const nlohmann::json*>> anchors_;  // by base and name
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SCHEMA_SCHEMA_REFERENCES_H_
