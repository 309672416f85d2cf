#include "storage/mvcc/value_cache.h"

#include "gtest/gtest.h"
#include "tests/unit/storage/mvcc/store_fixture.h"

namespace cairn::storage {
namespace {

constexpr size_t kCacheBudget = 1 << 20;

SharedWire ValueOfSize(size_t bytes) { return std::make_shared<const std::string>(bytes, 'v'); }

TEST(ValueCacheTest, StaysSmallWhileNothingIsRead) {
  ValueCache cache(kCacheBudget);
  for (int64_t revision = 1; revision <= 10'000; ++revision)
    cache.Insert({Revision(revision)}, ValueOfSize(300));
  EXPECT_LE(cache.bytes(), kCacheBudget / 64);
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

TEST(RecentValuesTest, ASmallWriteIsCachedAndABulkWriteIsNot) {
  StoreHarness h;
  const auto put_many = [&h](const std::string& prefix, int count) {
    cairn::internal::Command txn;
    for (int i = 0; i < count; ++i)
      *txn.mutable_txn()->add_success()->mutable_request_put() =
          PutCommand(prefix + std::to_string(i), "v").put();
    h.Propose({txn});
  };
  const auto disk_reads_for = [&h](const std::string& key) {
    const int before = h.disk().blocking_reads;
    cairn::internal::Command put = PutCommand(key, "new");
    put.mutable_put()->set_prev_kv(true);
    h.Propose({put});
    return h.disk().blocking_reads - before;
  };
  put_many("few", 16);
  put_many("many", 17);
  EXPECT_EQ(disk_reads_for("few0"), 0);
  EXPECT_EQ(disk_reads_for("few15"), 0);
  EXPECT_EQ(disk_reads_for("many0"), 1);
}

}  // namespace
}  // namespace cairn::storage
