// The tree that the readers of YAML, JSON, properties and .env files return, and their limits.
//
// Thread safety: value types and free functions.
#ifndef CAIRN_COMMON_FORMATS_DOCUMENT_H_
#define CAIRN_COMMON_FORMATS_DOCUMENT_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace cairn::formats {

inline constexpr int kMaxDepth = 100;
inline constexpr size_t kMaxValues = 200'000;
inline constexpr size_t kMaxTextBytes = 16 << 20;  // of all keys and scalars, with aliases written out

// What a reader reads. Each reader's header says how the three differ.
enum class Source : uint8_t {
  kFile,        // A file that only cairn reads.
  kItem,        // A new item. Applications get its text unchanged, so their parsers must accept it too.
  kStoredItem,  // An item that an earlier build may have accepted under looser rules.
};

// Lines and columns count from 1. A column counts characters. 0 means unknown.
struct Position {
  int line = 0;
  int column = 0;
};

// One value of a document. Aliases and merge keys of YAML are already written out.
struct Node {
  enum class Kind : uint8_t { kNull, kBoolean, kNumber, kString, kList, kMap };

  // True for a boolean, a number and a string. False for null.
  bool IsScalar() const { return kind == Kind::kBoolean || kind == Kind::kNumber || kind == Kind::kString; }
  bool IsNull() const { return kind == Kind::kNull; }
  bool IsList() const { return kind == Kind::kList; }
  bool IsMap() const { return kind == Kind::kMap; }

  // Returns the child of a map that has this key, or nullptr. The search is linear.
  const Node* Find(std::string_view name) const;

  Kind kind = Kind::kNull;
  // A scalar as it is written, without quotes and escapes: "1.10", "0x1F", "TRUE".
  std::string text;
  // A YAML tag that the reader does not know, such as "!secret". The tag has no effect on `kind`.
  std::string tag;
  // The elements of a list or the entries of a map, in the order of the file. The keys of a map are unique.
  std::vector<Node> children;
  Position position;

  // Only the children of a map have these two.
  std::string key;
  Position key_position;
};

// Returns a boolean or a number as JSON spells it. A number keeps its digits: "1.10" stays, "+.5" becomes
// "0.5" and "0x1F" becomes "31". Returns nullopt for other kinds, for .inf and .nan, and for a number
// beyond the range of a double.
std::optional<std::string> JsonSpelling(const Node& node);

// Returns the value of a number without a fraction, in any spelling: 31, 0x1F, 31.0, 3.1e1.
std::optional<int64_t> WholeNumber(const Node& node);

}  // namespace cairn::formats

#endif  // CAIRN_COMMON_FORMATS_DOCUMENT_H_
