// A directory as v2 shows it, put together from the keys and marks below it.
//
// Thread safety: none.
#ifndef CAIRN_SERVER_API_V2KEYS_V2_TREE_H_
#define CAIRN_SERVER_API_V2KEYS_V2_TREE_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "proto/etcd/kv.pb.h"
#include "proto/internal/v2keys.pb.h"
#include "server/api/v2keys/v2_answer.h"
#include "storage/ports/tables.h"

namespace cairn::server {

// What a record of V2Mark says.
internal::V2Mark ParseV2Mark(const storage::TableValue& value);
// `ttl`: nullptr, or the record beside the key, which counts while the key has its lease.
internal::V2Node NodeOfKey(const mvccpb::KeyValue& kv, const internal::V2Mark* ttl);
internal::V2Node NodeOfMark(std::string_view path, const storage::TableValue& value);

class V2Tree {
 public:
  // Parts of a path that is shown. A tree is gone through by recursion, and v3 may put keys of any depth.
  static constexpr int kMaxDepth = 1000;

  // `base` is a directory; with `recursive` all of it is shown, else what stands right in it.
  V2Tree(std::string base, bool recursive);

  // In any order among themselves, but before the keys.
  void AddMark(std::string_view path, const storage::TableValue& value);
  void AddTtl(std::string_view path, const storage::TableValue& value);
  // In order. What is no path of v2, hidden, too deep, or below a file is passed over.
  void AddKey(const mvccpb::KeyValue& kv);

  // Whether there was anything, also if hidden.
  bool found() const { return found_; }
  // That are known of: those with a time to live count before their keys are there.
  size_t nodes() const { return std::max(nodes_, ttls_.size()); }
  // The node of the base with its `nodes`; `base_node` tells its own facts.
  V2Json ToJson(const internal::V2Node& base_node, int64_t now_ms) const;

 private:
  struct Node {
    internal::V2Node shown;
    std::map<std::string, std::unique_ptr<Node>, std::less<>> children;
  };

  // The node at `path`, with the directories before it; nullptr: it is not shown. `at` dates new directories.
  Node* Make(std::string_view path, int64_t created, int64_t modified);
  static V2Json JsonOf(const Node& node, int64_t now_ms);

  const std::string base_;
  const std::string below_;
  const bool recursive_;
  Node root_;
  std::map<std::string, internal::V2Mark, std::less<>> ttls_;
  bool found_ = false;
  size_t nodes_ = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_V2KEYS_V2_TREE_H_
