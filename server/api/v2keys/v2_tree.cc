#include "server/api/v2keys/v2_tree.h"

#include <algorithm>
#include <utility>

#include "common/check.h"
#include "storage/tables/v2keys/v2_record.h"

namespace cairn::server {

internal::V2Mark ParseV2Mark(const storage::TableValue& value) {
  internal::V2Mark mark;
  CAIRN_CHECK(mark.ParseFromString(*value.bytes)) << "a stored mark of a v2 node does not parse";
  return mark;
}

internal::V2Node NodeOfKey(const mvccpb::KeyValue& kv, const internal::V2Mark* ttl) {
  internal::V2Node node;
  node.set_path(kv.key());
  node.set_value(kv.value());
  node.set_created(kv.create_revision());
  node.set_modified(kv.mod_revision());
  if (ttl != nullptr && ttl->lease() == kv.lease()) node.set_expires_ms(ttl->expires_ms());
  return node;
}

internal::V2Node NodeOfMark(std::string_view path, const storage::TableValue& value) {
  internal::V2Node node;
  node.set_path(std::string(path));
  node.set_dir(true);
  node.set_created(value.create_revision.value());
  node.set_modified(value.mod_revision.value());
  node.set_expires_ms(ParseV2Mark(value).expires_ms());
  return node;
}

V2Tree::V2Tree(std::string base, bool recursive)
    : base_(std::move(base)), below_(storage::BelowV2Path(base_)), recursive_(recursive) {
  root_.shown.set_dir(true);
}

V2Tree::Node* V2Tree::Make(std::string_view path, int64_t created, int64_t modified) {
  if (std::count(path.begin(), path.end(), '/') > kMaxDepth) return nullptr;
  Node* node = &root_;
  for (size_t begin = below_.size(); begin <= path.size();) {
    const size_t end = std::min(path.find('/', begin), path.size());
    const std::string_view name = path.substr(begin, end - begin);
    if (name.starts_with('_') || !node->shown.dir()) return nullptr;
    std::unique_ptr<Node>& child = node->children.try_emplace(std::string(name)).first->second;
    if (child == nullptr) {
      child = std::make_unique<Node>();
      child->shown.set_path(std::string(path.substr(0, end)));
      child->shown.set_dir(true);
      child->shown.set_created(created);
      child->shown.set_modified(modified);
      ++nodes_;
    }
    node = child.get();
    if (end == path.size()) return node;
    if (!recursive_) return nullptr;
    begin = end + 1;
  }
  return nullptr;
}

void V2Tree::AddMark(std::string_view path, const storage::TableValue& value) {
  found_ = true;
  Node* node = Make(path, value.create_revision.value(), value.mod_revision.value());
  if (node != nullptr) node->shown = NodeOfMark(path, value);
}

void V2Tree::AddTtl(std::string_view path, const storage::TableValue& value) {
  if (!recursive_ && path.find('/', below_.size()) != std::string_view::npos) return;
  ttls_.emplace(path, ParseV2Mark(value));
}

void V2Tree::AddKey(const mvccpb::KeyValue& kv) {
  found_ = true;
  if (!storage::IsV2Path(kv.key())) return;
  Node* node = Make(kv.key(), kv.create_revision(), kv.mod_revision());
  if (node == nullptr) return;
  const auto ttl = ttls_.find(kv.key());
  node->shown = NodeOfKey(kv, ttl == ttls_.end() ? nullptr : &ttl->second);
  node->children.clear();
}

V2Json V2Tree::JsonOf(const Node& node, int64_t now_ms) {
  V2Json json = V2NodeJson(node.shown, now_ms);
  if (node.children.empty()) return json;
  V2Json& nodes = json["nodes"] = V2Json::array();
  for (const auto& [name, child] : node.children) nodes.push_back(JsonOf(*child, now_ms));
  return json;
}

V2Json V2Tree::ToJson(const internal::V2Node& base_node, int64_t now_ms) const {
  V2Json json = V2NodeJson(base_node, now_ms);
  V2Json nodes = JsonOf(root_, now_ms);
  if (nodes.contains("nodes")) json["nodes"] = std::move(nodes["nodes"]);
  return json;
}

}  // namespace cairn::server
