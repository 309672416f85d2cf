// A JSON Schema of draft 4, 6, 7, 2019-09 or 2020-12, as a graph with resolved references.
//
// A schema without `$schema` is read as 2020-12, and the older forms of `items`, `dependencies` and
// `exclusiveMinimum` work in it too. Annotations such as `format` and unknown keywords have no effect.
//
// Thread safety: immutable after Read. Ownership: the nodes live as long as their JsonSchema.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_SCHEMA_JSON_SCHEMA_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SCHEMA_JSON_SCHEMA_H_

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "nlohmann/json.hpp"
#include "server/services/config/schema/exact_number.h"
#include "server/services/config/schema/schema_pattern.h"

namespace cairn::server {

// One schema object. A null pointer or an empty member means that the keyword is absent.
struct SchemaNode {
  enum Type : uint8_t {
    kNull = 1,
    kBoolean = 2,
    kInteger = 4,
    kNumber = 8,
    kString = 16,
    kArray = 32,
    kObject = 64,
    kAny = 127,
  };
  struct Limit {
    ExactNumber value;
    std::string shown;
    bool exclusive = false;
  };
  struct Range {
    uint64_t min = 0;
    uint64_t max = UINT64_MAX;
  };

  // Returns the schemas that apply to the same value as this one.
  std::vector<const SchemaNode*> InPlace() const;

  bool is_false = false;
  std::optional<unsigned> types;                 // bits of Type
  bool integer_by_spelling = false;              // draft 4: 1.0 is not an integer
  std::optional<std::string> constant;           // see CanonicalJson
  std::optional<std::set<std::string>> choices;  // `enum`
  unsigned literal_types = 0;                    // the null, array and object bits of `const` and `enum`

  const SchemaNode* reference = nullptr;
  std::vector<const SchemaNode*> all_of;
  std::optional<std::vector<const SchemaNode*>> any_of, one_of;
  const SchemaNode* negated = nullptr;
  const SchemaNode* condition = nullptr;
  const SchemaNode* then = nullptr;
  const SchemaNode* otherwise = nullptr;

  std::vector<Limit> minima, maxima;
  std::optional<Limit> divisor;

  Range length;
  const SchemaPattern* pattern = nullptr;

  Range item_count;
  std::vector<const SchemaNode*> prefix_items;
  const SchemaNode* other_items = nullptr;
  const SchemaNode* contains = nullptr;
  Range contained = {.min = 1};
  bool unique_items = false;

  Range property_count;
  std::map<std::string, const SchemaNode*> properties;
  std::vector<std::pair<const SchemaPattern*, const SchemaNode*>> pattern_properties;
  const SchemaNode* other_properties = nullptr;
  const SchemaNode* property_names = nullptr;
  std::set<std::string> required;
  std::vector<std::pair<std::string, std::set<std::string>>> dependent_required;
  std::vector<std::pair<std::string, const SchemaNode*>> dependent_schemas;
};

// Returns a text that is equal for values that JSON Schema treats as equal. Adds the number of values that it
// visited to `values`.
std::string CanonicalJson(const nlohmann::json& value, uint64_t* values);

class JsonSchema {
 public:
  // `document` comes from ParseWithExactNumbers. INVALID_ARGUMENT names the keyword that is malformed or
  // cannot be enforced.
  static absl::StatusOr<std::unique_ptr<const JsonSchema>> Read(const nlohmann::json& document,
                                                                bool is_stored = false);

  const SchemaNode& root() const { return nodes_.front(); }

 private:
  class Reader;

  std::deque<SchemaNode> nodes_;
  std::map<std::string, SchemaPattern> patterns_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SCHEMA_JSON_SCHEMA_H_
