#include "server/api/spring_config/nested_document.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/formats/tree_builder.h"

namespace cairn::server::spring {
namespace {

using formats::Node;

struct KeyRest {
  std::string_view rest;  // the part of the key below the current level
  const Properties::value_type* entry;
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
  std::vector<size_t> indexes;
  for (const Node& child : children) {
    size_t index = 0;
    const bool is_index = absl::SimpleAtoi(child.key.substr(1, child.key.size() - 2), &index) &&
                          child.key == absl::StrCat("[", index, "]");
    if (!is_index || index >= children.size()) return;
    indexes.push_back(index);
  }
  std::vector<Node> elements(children.size());
  for (size_t i = 0; i < indexes.size(); ++i) elements[indexes[i]] = std::move(children[i]);
  children = std::move(elements);
  map->kind = Node::Kind::kList;
}

bool EntryComesBefore(const Properties::value_type* one, const Properties::value_type* other) {
  return ComesBefore(*one, *other);
}

// Stops early once `*values` exceeds the limit.
Node NestLevel(std::vector<KeyRest> keys, int depth, size_t* values) {
  std::map<std::string_view, std::vector<KeyRest>> by_name;
  for (const KeyRest& key : keys) by_name[key.rest.substr(0, FirstNameLength(key.rest))].push_back(key);
  keys = std::vector<KeyRest>();  // Otherwise every level would hold a copy.

  std::vector<std::pair<const Properties::value_type*, Node>> children;  // each with its first property
  for (auto& [name, group] : by_name) {
    if (*values > kMaxAnswerValues) break;
    // The keys are sorted, so a value of the name itself comes first.
    if (group.front().rest == name || depth + 1 >= formats::kMaxDepth) {
      *values += group.size();
      for (const KeyRest& key : group) {
        children.emplace_back(key.entry,
                              formats::MakeNode(key.entry->second.kind, {}, key.entry->second.text));
        children.back().second.key = key.rest;
      }
      continue;
    }
    ++*values;
    const Properties::value_type* first = std::ranges::min(group, EntryComesBefore, &KeyRest::entry).entry;
    for (KeyRest& key : group) key.rest.remove_prefix(name.size() + (key.rest[name.size()] == '.' ? 1 : 0));
    Node& child = children.emplace_back(first, NestLevel(std::move(group), depth + 1, values)).second;
    child.key = name;
    MakeListIfIndexed(&child);
  }
  std::ranges::sort(children, EntryComesBefore, [](const auto& child) { return child.first; });
  Node map = formats::MakeNode(Node::Kind::kMap, {});
  for (auto& [first, child] : children) map.children.push_back(std::move(child));
  return map;
}

}  // namespace

absl::StatusOr<Node> NestProperties(const Properties& properties) {
  std::vector<KeyRest> keys;
  keys.reserve(properties.size());
  for (const Properties::value_type& entry : properties) keys.push_back({entry.first, &entry});
  size_t values = 0;
  Node root = NestLevel(std::move(keys), 0, &values);
  if (values > kMaxAnswerValues) return AnswerTooLarge();
  return root;
}

}  // namespace cairn::server::spring
