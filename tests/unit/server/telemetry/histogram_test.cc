#include "server/telemetry/histogram.h"

#include "gmock/gmock.h"
#include "server/telemetry/recent_durations.h"

namespace cairn::server {
namespace {

TEST(DurationHistogramTest, ABoundBelongsToTheBucketBelow) {
  DurationHistogram histogram;
  histogram.Add(absl::ZeroDuration());
  histogram.Add(DurationHistogram::Bound(0));
  histogram.Add(DurationHistogram::Bound(0) + absl::Nanoseconds(1));
  histogram.Add(DurationHistogram::Bound(16));
  histogram.Add(absl::Hours(1));
  EXPECT_EQ(histogram.in_bucket(0), 2u);
  EXPECT_EQ(histogram.in_bucket(1), 1u);
  EXPECT_EQ(histogram.in_bucket(16), 1u);
  EXPECT_EQ(histogram.in_bucket(DurationHistogram::kBounds), 1u);
  EXPECT_EQ(histogram.count(), 5u);
}

TEST(DurationHistogramTest, HasTheBoundsOfEtcdsDiskTimes) {
  EXPECT_EQ(DurationHistogram::Bound(3), absl::Milliseconds(1));
  EXPECT_EQ(DurationHistogram::Bound(16), absl::Milliseconds(8192));
}

TEST(RecentDurationsTest, OldOnesAreForgotten) {
  RecentDurations recent;
  EXPECT_EQ(recent.Median(), absl::ZeroDuration());
  EXPECT_EQ(recent.Longest(), absl::ZeroDuration());
  recent.Add(absl::Hours(1));
  EXPECT_EQ(recent.Longest(), absl::Hours(1));
  for (size_t i = 1; i <= RecentDurations::kKept; ++i)
    recent.Add(absl::Microseconds(static_cast<int64_t>(i)));
  EXPECT_EQ(recent.size(), RecentDurations::kKept);
  EXPECT_EQ(recent.Longest(), absl::Microseconds(512));
  EXPECT_EQ(recent.Median(), absl::Microseconds(257));
}

}  // namespace
}  // namespace cairn::server
