#include "server/telemetry/families.h"

#include <string>

#include "gmock/gmock.h"

namespace cairn::server {
namespace {

using ::testing::HasSubstr;

TEST(MetricFamiliesTest, MetricsOfOneNameAreOneFamily) {
  MetricFamilies families;
  families.Counter("cairn_a_total", "Things.", 3, {{"kind", "x"}});
  families.Counter("cairn_a_total", "Things.", uint64_t{1} << 53, {{"kind", "y"}});
  families.Gauge("cairn_b", "Level.", 0.5);
  EXPECT_EQ(families.Text(),
            "# HELP cairn_a_total Things.\n"
            "# TYPE cairn_a_total counter\n"
            "cairn_a_total{kind=\"x\"} 3\n"
            "cairn_a_total{kind=\"y\"} 9007199254740992\n"
            "# HELP cairn_b Level.\n"
            "# TYPE cairn_b gauge\n"
            "cairn_b 0.5\n");
}

TEST(MetricFamiliesTest, LabelValuesAreEscaped) {
  MetricFamilies families;
  families.Gauge("cairn_a", "A.", 1, {{"name", "a\"b\\c\nd"}});
  EXPECT_THAT(families.Text(), HasSubstr(R"(cairn_a{name="a\"b\\c\nd"} 1)"));
}

TEST(MetricFamiliesTest, BucketsOfAHistogramAreCumulative) {
  DurationHistogram histogram;
  histogram.Add(absl::Microseconds(100));
  histogram.Add(absl::Microseconds(900));
  histogram.Add(absl::Seconds(100));
  MetricFamilies families;
  families.Histogram("cairn_h_seconds", "H.", histogram);
  const std::string text = families.Text();
  EXPECT_THAT(text, HasSubstr("# TYPE cairn_h_seconds histogram\n"));
  EXPECT_THAT(text, HasSubstr("cairn_h_seconds_bucket{le=\"0.000125\"} 1\n"));
  EXPECT_THAT(text, HasSubstr("cairn_h_seconds_bucket{le=\"0.001\"} 2\n"));
  EXPECT_THAT(text, HasSubstr("cairn_h_seconds_bucket{le=\"8.192\"} 2\n"));
  EXPECT_THAT(text, HasSubstr("cairn_h_seconds_bucket{le=\"+Inf\"} 3\n"));
  EXPECT_THAT(text, HasSubstr("cairn_h_seconds_count 3\n"));
  EXPECT_THAT(text, HasSubstr("cairn_h_seconds_sum 100.001\n"));
}

}  // namespace
}  // namespace cairn::server
