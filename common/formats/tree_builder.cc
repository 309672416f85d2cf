#include "common/formats/tree_builder.h"

#include <algorithm>
#include <span>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/formats/text.h"

namespace cairn::formats {
namespace {

bool IsCollection(const Node& node) { return node.IsMap() || node.IsList(); }

bool CanBeMerged(const Node& node) {
  const auto is_map = [](const Node& each) { return each.IsMap(); };
  return node.IsMap() || (node.IsList() && std::all_of(node.children.begin(), node.children.end(), is_map));
}

}  // namespace

Node MakeNode(Node::Kind kind, Position position, std::string text) {
  Node node;
  node.kind = kind;
  node.position = position;
  node.text = std::move(text);
  return node;
}

Problem TooDeep(Position position) {
  return {Problem::Kind::kTooDeep, position, absl::StrCat("it is deeper than ", kMaxDepth, " levels")};
}

Problem TooManyValues(Position position) {
  return {Problem::Kind::kTooManyValues, position, absl::StrCat("it has more than ", kMaxValues, " values")};
}

bool TreeBuilder::Add(Node scalar) {
  if (!ExpectsKey() && !CountValue(scalar.position)) return false;
  text_bytes_ += scalar.text.size();
  if (text_bytes_ > kMaxTextBytes) {
    return Fail(Problem::Kind::kTooMuchText, scalar.position,
                absl::StrCat("it has more than ", kMaxTextBytes, " bytes of keys and values"));
  }
  if (options_.has_replacements && options_.source != Source::kStoredItem &&
      scalar.text.find(kReplacementCharacter) != std::string::npos) {
    return FailInValue(Problem::Kind::kContent, scalar.position,
                       "the text is no UTF-8: convert the file first, as in iconv -f latin1 -t utf8");
  }
  return Attach(std::move(scalar));
}

bool TreeBuilder::Open(Node collection) {
  if (!CountValue(collection.position)) return false;
  open_.emplace_back().node = std::move(collection);
  return true;
}

bool TreeBuilder::Close() {
  Collection closed = std::move(open_.back());
  open_.pop_back();
  if (closed.merge.has_value()) {
    const std::span<Node> merged =
        closed.merge->IsMap() ? std::span(&*closed.merge, 1) : closed.merge->children;
    options_.as_spring ? MergeInPlace(closed, merged) : MergeAtEnd(closed, merged);
  }
  return Attach(std::move(closed.node));
}

// The map's own keys win, and then those of the map that is named first.
void TreeBuilder::MergeAtEnd(Collection& map, std::span<Node> merged) {
  for (Node& other : merged) {
    for (Node& child : other.children) {
      if (map.entries.try_emplace(child.key).second) map.node.children.push_back(std::move(child));
    }
  }
}

// The same values win as above. Each key stands where it first appears.
void TreeBuilder::MergeInPlace(Collection& map, std::span<Node> merged) {
  std::vector<Node> own = std::exchange(map.node.children, {});
  std::map<std::string, size_t> indexes;
  const auto add = [&](Node& child, bool replaces) {
    const auto [entry, is_new] = indexes.try_emplace(child.key, map.node.children.size());
    if (is_new) map.node.children.emplace_back();
    if (is_new || replaces) map.node.children[entry->second] = std::move(child);
  };
  for (Node& child : std::span(own).first(map.merge_index)) add(child, /*replaces=*/true);
  for (Node& other : merged) {
    for (Node& child : other.children) add(child, /*replaces=*/false);
  }
  for (Node& child : std::span(own).subspan(map.merge_index)) add(child, /*replaces=*/true);
}

bool TreeBuilder::Fail(Problem::Kind kind, Position position, std::string cause) {
  if (!problem_.has_value()) problem_ = Problem{kind, position, std::move(cause)};
  return false;
}

bool TreeBuilder::FailInValue(Problem::Kind kind, Position position, const std::string& cause) {
  std::vector<std::string> path;
  for (const Collection& each : open_) {
    if (each.key.has_value()) path.push_back(each.key->text);
  }
  if (path.empty()) return Fail(kind, position, cause);
  return Fail(kind, position, absl::StrCat(cause, " (in ", Shown(absl::StrJoin(path, ".")), ")"));
}

Node TreeBuilder::TakeRoot() { return std::exchange(root_, Node()); }

absl::StatusOr<Node> TreeBuilder::Finish(Problem* problem) {
  if (!problem_.has_value()) return std::move(root_);
  if (problem != nullptr) *problem = *problem_;
  return problem_->ToStatus();
}

bool TreeBuilder::ExpectsKey() const {
  return !open_.empty() && open_.back().node.IsMap() && !open_.back().key.has_value();
}

bool TreeBuilder::CountValue(Position position) {
  if (open_.size() <= kMaxDepth && ++values_ <= kMaxValues) return true;
  const Problem problem = open_.size() > kMaxDepth ? TooDeep(position) : TooManyValues(position);
  return Fail(problem.kind, position, problem.cause);
}

bool TreeBuilder::Attach(Node node) {
  if (ExpectsKey()) return SetKey(std::move(node));
  if (node.tag == kMergeTag) node.tag.clear();
  if (open_.empty()) {
    root_ = std::move(node);
  } else if (open_.back().node.IsList()) {
    open_.back().node.children.push_back(std::move(node));
  } else {
    return SetValue(std::move(node));
  }
  return true;
}

bool TreeBuilder::SetKey(Node key) {
  if (IsCollection(key)) {
    if (options_.source == Source::kFile) {
      return FailInValue(Problem::Kind::kContent, key.position,
                         "a key has to be a scalar; put text such as {{name}} in quotes");
    }
    key.text = "?";
  } else if (options_.as_spring && key.kind != Node::Kind::kString) {
    key.text = absl::StrCat("[", key.IsNull() ? "null" : key.text, "]");
  }
  open_.back().key = std::move(key);
  return true;
}

bool TreeBuilder::SetValue(Node value) {
  Collection& map = open_.back();
  if (!map.key.has_value()) return false;
  const Node key = *std::move(map.key);
  map.key.reset();
  value.key = key.text;
  value.key_position = key.position;
  if (value.IsNull() && value.text.empty()) value.position = key.position;
  const bool last_wins = options_.last_key_wins || options_.source == Source::kStoredItem;

  if (key.tag == kMergeTag && CanBeMerged(value)) {
    if (map.merge.has_value() && !last_wins) return FailTwice(key, map.merge->key_position);
    map.merge = std::move(value);
    map.merge_index = map.node.children.size();
    return true;
  }
  if (key.tag == kMergeTag && options_.source == Source::kFile) {
    return FailInValue(Problem::Kind::kContent, key.position,
                       "the merge key << takes a mapping or a list of mappings");
  }

  const auto [entry, is_new] = map.entries.try_emplace(key.text, Entry{map.node.children.size(), key.kind});
  if (is_new) {
    map.node.children.push_back(std::move(value));
    return true;
  }
  // YAML tells the key 1 from the key "1". An item may have both, but cairn cannot use both from a file.
  const bool differs =
      options_.source != Source::kFile && (IsCollection(key) || key.kind != entry->second.key_kind);
  Node& first = map.node.children[entry->second.index];
  if (!last_wins && !differs) return FailTwice(key, first.key_position);
  entry->second.key_kind = key.kind;
  first = std::move(value);
  return true;
}

bool TreeBuilder::FailTwice(const Node& key, Position first) {
  return FailInValue(Problem::Kind::kContent, key.position,
                     absl::StrCat(options_.word_for_key, " ", Shown(key.text),
                                  " is there twice, first in line ", first.line));
}

}  // namespace cairn::formats
