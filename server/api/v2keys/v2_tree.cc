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

void FillNodeOfKey(const mvccpb::KeyValue& kv, const internal::V2Mark* ttl, internal::V2Node* node) {
  node->Clear();
  node->set_path(kv.key());
  node->set_value(kv.value());
  node->set_created(kv.create_revision());
  node->set_modified(kv.mod_revision());
  if (ttl != nullptr && ttl->lease() == kv.lease()) node->set_expires_ms(ttl->expires_ms());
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

V2Tree::V2Tree(std::string base, bool recursive, int64_t now_ms)
    : base_(std::move(base)), below_(storage::BelowV2Path(base_)), recursive_(recursive), now_ms_(now_ms) {}

V2Tree::Node* V2Tree::Make(std::string_view path, int64_t created, int64_t modified) {
  if (path.size() > kMaxDepth && std::count(path.begin(), path.end(), '/') > kMaxDepth) return nullptr;
  Node* node = &all_.front();
  for (size_t begin = below_.size(); begin <= path.size();) {
    const size_t end = std::min(path.find('/', begin), path.size());
    const std::string_view name = path.substr(begin, end - begin);
    if (name.starts_with('_') || !node->is_dir) return nullptr;
    // Most names arrive in order.
    Node*& child = node->children.try_emplace(node->children.end(), std::string(name))->second;
    const bool is_new = child == nullptr;
    node = is_new ? child = &all_.emplace_back() : child;
    if (end == path.size()) return node;
    if (is_new) {
      internal::V2Node directory;
      directory.set_path(std::string(path.substr(0, end)));
      directory.set_dir(true);
      directory.set_created(created);
      directory.set_modified(modified);
      Show(directory, node);
    }
    if (!recursive_) return nullptr;
    begin = end + 1;
  }
  return nullptr;
}

void V2Tree::Show(const internal::V2Node& shown, Node* node) {
  node->begin = texts_.Open("").text().size();
  node->end = BeginV2Node(shown, now_ms_, texts_).text().size();
  node->is_dir = shown.dir();
}

void V2Tree::AddMark(std::string_view path, const storage::TableValue& value) {
  found_ = true;
  Node* node = Make(path, value.create_revision.value(), value.mod_revision.value());
  if (node != nullptr) Show(NodeOfMark(path, value), node);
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
  FillNodeOfKey(kv, ttl == ttls_.end() ? nullptr : &ttl->second, &shown_);
  Show(shown_, node);
  node->children.clear();
}

void V2Tree::EndNode(const Node& node, JsonWriter& json) const {
  if (!node.children.empty()) {
    json.Name("nodes").BeginList();
    for (const auto& [name, child] : node.children) EndNode(*child, json.Raw(child->TextIn(texts_)));
    json.EndList();
  }
  json.EndObject();
}

void V2Tree::Write(const internal::V2Node& base_node, JsonWriter& json) const {
  json.Reserve(texts_.text().size() + all_.size());
  EndNode(all_.front(), BeginV2Node(base_node, now_ms_, json));
}

}  // namespace cairn::server
