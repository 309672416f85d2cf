#include "storage/disk/steady_rate_limiter.h"

#include "gtest/gtest.h"

namespace cairn::storage {
namespace {

using std::chrono::milliseconds;
using Time = SteadyRateLimiter::Time;

class SteadyRateLimiterTest : public testing::Test {
 protected:
  void Request(int64_t bytes) { limiter_.Request(bytes, rocksdb::Env::IO_HIGH); }
  void Compact(int64_t bytes) { limiter_.Request(bytes, rocksdb::Env::IO_LOW); }
  int64_t ElapsedMs() const { return std::chrono::round<milliseconds>(now_ - Time()).count(); }

  Time now_;
  SteadyRateLimiter limiter_{1'000'000, {[this] { return now_; }, [this](Time time) { now_ = time; }}};
};

TEST_F(SteadyRateLimiterTest, RequestsTakeTheTimeOfTheirBytes) {
  for (int i = 0; i < 100; ++i) Request(20'000);
  EXPECT_EQ(ElapsedMs(), 99 * 20) << "the last one need not wait for itself";
  EXPECT_EQ(limiter_.GetTotalBytesThrough(rocksdb::Env::IO_TOTAL), 2'000'000);
  EXPECT_EQ(limiter_.GetTotalRequests(rocksdb::Env::IO_TOTAL), 100);
}

TEST_F(SteadyRateLimiterTest, QuietTimeIsNotSaved) {
  now_ += milliseconds(10'000);
  Request(20'000);
  Request(20'000);
  EXPECT_EQ(ElapsedMs(), 10'020);
}

TEST_F(SteadyRateLimiterTest, NewSpeedCountsAtOnce) {
  Request(20'000);
  limiter_.SetBytesPerSecond(10'000'000);
  Request(20'000);
  Request(20'000);
  EXPECT_EQ(ElapsedMs(), 22);
  EXPECT_EQ(limiter_.GetSingleBurstBytes(), 25'000);
}

TEST_F(SteadyRateLimiterTest, CompactionsAreSlowerAndHoldUpNoFlush) {
  Compact(20'000);
  Request(20'000);
  EXPECT_EQ(ElapsedMs(), 0);
  Compact(20'000);
  EXPECT_EQ(ElapsedMs(), 80);
}

TEST_F(SteadyRateLimiterTest, HurriedCompactionsHaveTheWholeRate) {
  limiter_.HurryCompactions(true);
  Compact(20'000);
  Compact(20'000);
  EXPECT_EQ(ElapsedMs(), 20);
}

TEST_F(SteadyRateLimiterTest, HurriedFlushesGoFasterButCompactionsDoNot) {
  limiter_.HurryFlushes(true);
  Request(20'000);
  Request(20'000);
  EXPECT_EQ(ElapsedMs(), 5);
  Compact(20'000);
  Compact(20'000);
  EXPECT_EQ(ElapsedMs(), 85);
}

}  // namespace
}  // namespace cairn::storage
