// A set of keys, stored as sorted ranges that neither overlap nor touch.
//
// Ranges are written as in etcd's API: an empty end means one key, and the end "\0" means no end.
//
// Thread safety: a value type.
#ifndef CAIRN_STORAGE_AUTH_KEY_RANGES_H_
#define CAIRN_STORAGE_AUTH_KEY_RANGES_H_

#include <string>
#include <string_view>
#include <vector>

namespace cairn::storage {

class KeyRanges {
 public:
  // Merge() must follow the last call of Add().
  void Add(std::string_view key, std::string_view range_end);
  void Merge();

  // True if the set has every key of the range. A range that ends before its key counts as that key.
  bool Covers(std::string_view key, std::string_view range_end) const;
  bool CoversPrefix(std::string_view prefix) const;
  bool Includes(const KeyRanges& other) const;
  // True if the set has any key of the range.
  bool Overlaps(std::string_view key, std::string_view range_end) const;
  bool empty() const { return ranges_.empty(); }

 private:
  struct Range {
    std::string begin;
    std::string end;  // empty: no end
  };

  std::vector<Range> ranges_;
};

inline constexpr std::string_view kNoRangeEnd("\0", 1);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_AUTH_KEY_RANGES_H_
