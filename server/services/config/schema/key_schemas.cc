#include "server/services/config/schema/key_schemas.h"

#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/formats/document.h"
#include "server/services/config/schema/key_parts.h"
#include "server/services/config/schema/schema_budget.h"

namespace cairn::server {
namespace {

class KeySchemaSearch {
 public:
  explicit KeySchemaSearch(std::string_view key) : key_(key), parts_(SplitKey(key, formats::kMaxDepth)) {}

  std::optional<std::vector<const SchemaNode*>> Run(const SchemaNode& root) {
    constexpr size_t kMostPlaces = 200;
    std::vector<const SchemaNode*> found;
    for (Add(&root, 0); !open_.empty();) {
      const auto [node, next] = open_.back();
      open_.pop_back();
      if (next == parts_.size()) {
        found.push_back(node);
        continue;
      }
      if (node->unique_items || (node->literal_types & (SchemaNode::kArray | SchemaNode::kObject)) != 0)
        return std::nullopt;
      AddChildren(*node, next);
      if (seen_.size() > kMostPlaces || budget_.exhausted()) return std::nullopt;
    }
    return found;
  }

 private:
  // A schema, and the number of the key's parts that lead to its value.
  using Place = std::pair<const SchemaNode*, size_t>;

  void Add(const SchemaNode* node, size_t next) {
    if (node != nullptr && seen_.emplace(node, next).second) open_.emplace_back(node, next);
  }

  void AddChildren(const SchemaNode& node, size_t next) {
    for (const SchemaNode* beside : node.InPlace()) Add(beside, next);
    for (const SchemaNode* element : node.prefix_items) Add(element, next + 1);
    Add(node.other_items, next + 1);
    Add(node.contains, next + 1);
    for (size_t end = next + 1; end <= parts_.size(); ++end) {
      const size_t begin = parts_[next].begin;
      const std::string name =
          end == next + 1 ? parts_[next].name : std::string(key_.substr(begin, parts_[end - 1].end - begin));
      AddMember(node, name, end);
      // The view renames a value whose name another key has too.
      if (end == parts_.size()) AddMember(node, absl::StrCat(name, " (", std::string(key_), ")"), end);
    }
  }

  void AddMember(const SchemaNode& node, const std::string& name, size_t end) {
    if (const auto named = node.properties.find(name); named != node.properties.end())
      Add(named->second, end);
    for (const auto& [pattern, child] : node.pattern_properties) {
      if (budget_.Matches(*pattern, name)) Add(child, end);
    }
    Add(node.other_properties, end);
  }

  const std::string_view key_;
  const std::vector<KeyPart> parts_;
  SchemaBudget budget_;
  std::set<Place> seen_;
  std::vector<Place> open_;
};

}  // namespace

std::optional<std::vector<const SchemaNode*>> SchemasOfKey(const JsonSchema& schema, std::string_view key) {
  return KeySchemaSearch(key).Run(schema.root());
}

}  // namespace cairn::server
