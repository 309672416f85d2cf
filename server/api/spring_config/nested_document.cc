#include "server/api/spring_config/nested_document.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/formats/tree_builder.h"

namespace cairn::server::spring {
namespace {

using formats::Node;

struct KeyRest {
  std::string_view rest;  // the part of the key below the current level
  const Property* property;
};

// Returns the length of the first name or "[index]". A key that Spring would join differently is not split.
size_t FirstNameLength(std::string_view key) {
  const bool has_brackets = key.starts_with('[');
  const size_t found = has_brackets ? key.find(']') : key.find_first_of(".[", 1);
  if (found == std::string_view::npos) return key.size();
  const size_t length = found + (has_brackets ? 1 : 0);
  const std::string_view tail = key.substr(length);
  const bool splits = tail.starts_with('[') || (tail.starts_with('.') && tail.size() > 1 && tail[1] != '[');
  return splits ? length : key.size();
}

// Turns a map with exactly the keys "[0]" to "[N]" into a list.
void MakeListIfIndexed(Node* map) {
  std::vector<Node>& children = map->children;
  if (!std::ranges::all_of(children, [](const Node& child) { return child.key.starts_with('['); })) return;
  std::ranges::sort(children, {}, [](const Node& child) {
    return std::pair(child.key.size(), std::string_view(child.key));
  });
  for (size_t i = 0; i < children.size(); ++i) {
    if (children[i].key != absl::StrCat("[", i, "]")) return;
  }
  map->kind = Node::Kind::kList;
}

// Stops early once `*values` exceeds the limit.
Node NestLevel(std::vector<KeyRest> keys, int depth, size_t* values) {
  std::map<std::string_view, std::vector<KeyRest>> by_name;
  for (const KeyRest& key : keys) by_name[key.rest.substr(0, FirstNameLength(key.rest))].push_back(key);
  keys = std::vector<KeyRest>();  // Otherwise every level would hold a copy.

  Node map = formats::MakeNode(Node::Kind::kMap, {});
  for (auto& [name, group] : by_name) {
    if (*values > kMaxAnswerValues) break;
    // The keys are sorted, so a value of the name itself comes first.
    if (group.front().rest == name || depth + 1 >= formats::kMaxDepth) {
      *values += group.size();
      for (const KeyRest& key : group) {
        map.children.push_back(formats::MakeNode(key.property->kind, {}, key.property->text));
        map.children.back().key = key.rest;
      }
      continue;
    }
    ++*values;
    for (KeyRest& key : group) key.rest.remove_prefix(name.size() + (key.rest[name.size()] == '.' ? 1 : 0));
    map.children.push_back(NestLevel(std::move(group), depth + 1, values));
    map.children.back().key = name;
    MakeListIfIndexed(&map.children.back());
  }
  return map;
}

}  // namespace

absl::StatusOr<Node> NestProperties(const Properties& properties) {
  std::vector<KeyRest> keys;
  keys.reserve(properties.size());
  for (const auto& [key, property] : properties) keys.push_back({key, &property});
  size_t values = 0;
  Node root = NestLevel(std::move(keys), 0, &values);
  if (values > kMaxAnswerValues) return AnswerTooLarge();
  return root;
}

}  // namespace cairn::server::spring
