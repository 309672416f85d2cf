#include "storage/auth/key_ranges.h"

#include <algorithm>
#include <utility>

namespace cairn::storage {

void KeyRanges::Add(std::string_view key, std::string_view range_end) {
  Range& range = ranges_.emplace_back(Range{std::string(key), {}});
  if (range_end.empty()) {
    range.end = range.begin + '\0';
  } else if (range_end != kNoRangeEnd) {
    range.end = range_end;
  }
}

void KeyRanges::Merge() {
  std::ranges::sort(ranges_, {}, &Range::begin);
  std::vector<Range> merged;
  for (Range& range : ranges_) {
    if (!merged.empty() && merged.back().end.empty()) break;
    if (merged.empty() || merged.back().end < range.begin) {
      merged.push_back(std::move(range));
    } else if (range.end.empty() || merged.back().end < range.end) {
      merged.back().end = std::move(range.end);
    }
  }
  ranges_ = std::move(merged);
}

bool KeyRanges::Covers(std::string_view key, std::string_view range_end) const {
  const auto behind = std::upper_bound(ranges_.begin(), ranges_.end(), key,
                                       [](std::string_view a, const Range& b) { return a < b.begin; });
  if (behind == ranges_.begin()) return false;
  const std::string& end = (behind - 1)->end;
  return end.empty() || (key < end && range_end != kNoRangeEnd && range_end <= end);
}

}  // namespace cairn::storage
