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

bool KeyRanges::CoversPrefix(std::string_view prefix) const {
  std::string end(prefix);
  while (!end.empty() && end.back() == '\xff') end.pop_back();
  if (!end.empty()) ++end.back();
  // No key is empty, so the first key is one NUL.
  return Covers(prefix.empty() ? kNoRangeEnd : prefix, end.empty() ? kNoRangeEnd : end);
}

bool KeyRanges::Includes(const KeyRanges& other) const {
  return std::ranges::all_of(other.ranges_, [this](const Range& range) {
    return Covers(range.begin, range.end.empty() ? kNoRangeEnd : std::string_view(range.end));
  });
}

bool KeyRanges::Overlaps(std::string_view key, std::string_view range_end) const {
  return Covers(key, {}) || std::ranges::any_of(ranges_, [&](const Range& range) {
           return key < range.begin && (range_end == kNoRangeEnd || range.begin < range_end);
         });
}

}  // namespace cairn::storage
