// Builds the tree for every reader. It enforces the limits, finds keys that are there twice and applies
// YAML's merge keys.
//
// Thread safety: none.
#ifndef CAIRN_COMMON_FORMATS_TREE_BUILDER_H_
#define CAIRN_COMMON_FORMATS_TREE_BUILDER_H_

#include <cstddef>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "common/formats/document.h"
#include "common/formats/problem.h"

namespace cairn::formats {

// A key with this tag merges its value into the map.
inline constexpr std::string_view kMergeTag = "tag:yaml.org,2002:merge";

Node MakeNode(Node::Kind kind, Position position, std::string text = "");

// The problems of a document beyond kMaxDepth and kMaxValues.
Problem TooDeep(Position position);
Problem TooManyValues(Position position);

// Takes nodes in the order of the file. Within a map, keys and values alternate. Add, Open, Close and Fail
// return false at a problem, and the reader must then stop.
class TreeBuilder {
 public:
  struct Options {
    Source source = Source::kFile;
    bool has_replacements = false;  // from DecodeText
    bool last_key_wins = false;     // Otherwise one key twice is a problem, except in a stored item.
    const char* word_for_key = "key";
    bool as_spring = false;  // Keys and merged entries are as ReadSpringYaml describes them.
  };
  explicit TreeBuilder(const Options& options) : options_(options) {}

  bool Add(Node scalar);
  bool Open(Node collection);
  bool Close();
  bool Fail(Problem::Kind kind, Position position, std::string cause);
  // Like Fail, and names the key whose value is being read.
  bool FailInValue(Problem::Kind kind, Position position, const std::string& cause);

  // Ends a document and returns it. The next document shares its limits.
  Node TakeRoot();
  // `problem` may be null.
  absl::StatusOr<Node> Finish(Problem* problem);

 private:
  struct Entry {
    size_t index;
    Node::Kind key_kind;
  };
  struct Collection {
    Node node;
    std::optional<Node> key;  // waits for its value
    std::map<std::string, Entry> entries;
    std::optional<Node> merge;  // the value of the merge key
    size_t merge_index = 0;     // the number of entries before the merge key
  };

  static void MergeAtEnd(Collection& map, std::span<Node> merged);
  static void MergeInPlace(Collection& map, std::span<Node> merged);
  bool ExpectsKey() const;
  bool CountValue(Position position);
  bool Attach(Node node);
  bool SetKey(Node key);
  bool SetValue(Node value);
  bool FailTwice(const Node& key, Position first);

  const Options options_;
  std::vector<Collection> open_;
  Node root_;
  size_t values_ = 0;
  size_t text_bytes_ = 0;
  std::optional<Problem> problem_;
};

}  // namespace cairn::formats

#endif  // CAIRN_COMMON_FORMATS_TREE_BUILDER_H_
