// A directory as v2 shows it, put together from the keys and marks below it.
//
// Thread safety: none.
#ifndef CAIRN_SERVER_API_V2KEYS_V2_TREE_H_
#define CAIRN_SERVER_API_V2KEYS_V2_TREE_H_

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>

#include "absl/container/btree_map.h"
#include "proto/etcd/kv.pb.h"
#include "proto/internal/v2keys.pb.h"
#include "server/api/v2keys/v2_answer.h"
#include "storage/ports/tables.h"

namespace cairn::server {

// What a record of V2Mark says.
internal::V2Mark ParseV2Mark(const storage::TableValue& value);
// `ttl`: nullptr, or the record beside the key, which counts while the key has its lease.
void FillNodeOfKey(const mvccpb::KeyValue& kv, const internal::V2Mark* ttl, internal::V2Node* node);
internal::V2Node NodeOfMark(std::string_view path, const storage::TableValue& value);

class V2Tree {
 public:
  // Parts of a path that is shown. A tree is gone through by recursion, and v3 may put keys of any depth.
  static constexpr int kMaxDepth = 1000;

  // `base` is a directory; with `recursive` all of it is shown, else what stands right in it.
  V2Tree(std::string base, bool recursive, int64_t now_ms);

  // In any order among themselves, but before the keys.
  void AddMark(std::string_view path, const storage::TableValue& value);
  void AddTtl(std::string_view path, const storage::TableValue& value);
  // In order. What is no path of v2, hidden, too deep, or below a file is passed over.
  void AddKey(const mvccpb::KeyValue& kv);

  // Whether there was anything, also if hidden.
  bool found() const { return found_; }
  // That are known of: those with a time to live count before their keys are there.
  size_t nodes() const { return std::max(all_.size() - 1, ttls_.size()); }
  // The node of the base with its `nodes`; `base_node` tells its own facts.
  void Write(const internal::V2Node& base_node, JsonWriter& json) const;

 private:
  struct Node {
    std::string_view TextIn(const JsonWriter& texts) const { return texts.text().substr(begin, end - begin); }

    size_t begin = 0, end = 0;  // of the unfinished object in `texts_`
    bool is_dir = true;
    absl::btree_map<std::string, Node*> children = {};
  };

  // The node at `path`, with the directories before it; nullptr: it is not shown. `at` dates new directories.
  Node* Make(std::string_view path, int64_t created, int64_t modified);
  void Show(const internal::V2Node& shown, Node* node);
  void EndNode(const Node& node, JsonWriter& json) const;

  const std::string base_;
  const std::string below_;
  const bool recursive_;
  const int64_t now_ms_;
  JsonWriter texts_;
  internal::V2Node shown_;                      // kept for its memory
  std::deque<Node> all_ = std::deque<Node>(1);  // The first is the base.
  std::map<std::string, internal::V2Mark, std::less<>> ttls_;
  bool found_ = false;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_V2KEYS_V2_TREE_H_
