#include "storage/auth/key_ranges.h"

#include <random>
#include <string>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace cairn::storage {
namespace {

bool InRange(const std::string& key, const std::string& begin, const std::string& end) {
  return end.empty() ? key == begin : key >= begin && (end == kNoRangeEnd || key < end);
}

TEST(KeyRangesTest, CoversARangeExactlyIfItHasEachKeyOfTheRange) {
  const std::vector<std::string> bounds = {"a", std::string("a\0", 2), "ab", "b", std::string("b\0", 2), "c",
                                           "d"};
  std::vector<std::string> keys = bounds;  // One key follows each bound, so every gap has a witness.
  for (const std::string& bound : bounds) keys.push_back(bound + '\0');
  std::mt19937 random(1);  // NOLINT(bugprone-random-generator-seed)
  const auto draw = [&] {
    const size_t first = random() % bounds.size();
    const size_t last = first + random() % (bounds.size() + 1 - first);
    return std::pair(bounds[first], last == first           ? ""
                                    : last == bounds.size() ? std::string(kNoRangeEnd)
                                                            : bounds[last]);
  };
  for (int round = 0; round < 5000; ++round) {
    KeyRanges ranges;
    std::vector<std::pair<std::string, std::string>> added(random() % 5);
    for (auto& range : added) {
      range = draw();
      ranges.Add(range.first, range.second);
    }
    ranges.Merge();
    const auto asked = draw();
    bool expected = true;
    for (const std::string& key : keys) {
      bool held = false;
      for (const auto& [begin, end] : added) held |= InRange(key, begin, end);
      if (InRange(key, asked.first, asked.second) && !held) expected = false;
    }
    ASSERT_EQ(ranges.Covers(asked.first, asked.second), expected) << "round " << round;
  }
}

}  // namespace
}  // namespace cairn::storage
