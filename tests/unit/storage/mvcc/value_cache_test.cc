#include "storage/mvcc/value_cache.h"

#include "gtest/gtest.h"

namespace cairn::storage {
namespace {

constexpr size_t kCacheBudget = 1 << 20;

SharedWire ValueOfSize(size_t bytes) { return std::make_shared<const std::string>(bytes, 'v'); }

TEST(ValueCacheTest, StaysSmallWhileNothingIsRead) {
  ValueCache cache(kCacheBudget);
  for (int64_t revision = 1; revision <= 10'000; ++revision)
    cache.Insert({Revision(revision)}, ValueOfSize(300));
  EXPECT_LE(cache.bytes(), kCacheBudget / 32);
  EXPECT_NE(cache.Find({Revision(10'000)}), nullptr);
}

TEST(ValueCacheTest, EachValueThatFitsTheBudgetIsMissedOnlyOnce) {
  for (const auto& [values, bytes] : {std::pair(2000, 300), std::pair(4, 200'000)}) {
    ValueCache cache(kCacheBudget);
    int misses = 0;
    for (int read = 0; read < 3 * values; ++read) {
      const EventPosition position{Revision(1 + read % values)};
      if (cache.Find(position) != nullptr) continue;
      ++misses;
      const SharedWire value = ValueOfSize(bytes);
      cache.OnMiss(*value);
      cache.Insert(position, value);
    }
    EXPECT_EQ(misses, values);
  }
}

TEST(ValueCacheTest, NeverGrowsBeyondTheBudget) {
  ValueCache cache(kCacheBudget);
  for (int64_t revision = 1; revision <= 10'000; ++revision) {
    cache.OnMiss(*ValueOfSize(300));
    cache.Insert({Revision(revision)}, ValueOfSize(300));
  }
  EXPECT_LE(cache.bytes(), kCacheBudget);
  EXPECT_GT(cache.bytes(), kCacheBudget / 2);
}

}  // namespace
}  // namespace cairn::storage
