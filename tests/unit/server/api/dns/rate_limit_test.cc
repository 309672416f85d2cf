#include "common/dns/rate_limit.h"

#include "gtest/gtest.h"

namespace cairn::server {
namespace {

using enum DnsRateLimit::Verdict;

boost::asio::ip::address Ip(const std::string& text) { return boost::asio::ip::make_address(text); }

int Answered(DnsRateLimit& limit, const std::string& from, int queries, absl::Duration now) {
  int answered = 0;
  for (int i = 0; i < queries; ++i) answered += limit.Judge(Ip(from), now) == kAnswer ? 1 : 0;
  return answered;
}

TEST(DnsRateLimitTest, LetsTwoSecondsWorthThroughAtOnceThenTheRate) {
  DnsRateLimit limit(100, 10);
  EXPECT_EQ(Answered(limit, "192.0.2.1", 1000, absl::Seconds(1)), 200);
  EXPECT_EQ(Answered(limit, "192.0.2.1", 1000, absl::Seconds(1.5)), 50);
  EXPECT_EQ(Answered(limit, "192.0.2.1", 1000, absl::Seconds(100)), 200);
}

TEST(DnsRateLimitTest, ALargeAnswerCountsAsSeveral) {
  DnsRateLimit limit(10, 10);
  ASSERT_EQ(limit.Judge(Ip("192.0.2.1"), absl::ZeroDuration()), kAnswer);
  limit.ChargeLastAnswer(size_t{30} * 1232);
  ASSERT_EQ(limit.Judge(Ip("127.0.0.1"), absl::ZeroDuration()), kAnswer);
  limit.ChargeLastAnswer(60'000);
  EXPECT_EQ(Answered(limit, "192.0.2.1", 100, absl::Seconds(1)), 0);
  EXPECT_EQ(Answered(limit, "192.0.2.1", 100, absl::Seconds(2)), 10);
}

TEST(DnsRateLimitTest, OneNetworkIsOneSource) {
  DnsRateLimit limit(10, 10);
  EXPECT_EQ(Answered(limit, "192.0.2.1", 100, absl::ZeroDuration()), 20);
  EXPECT_EQ(Answered(limit, "192.0.2.250", 100, absl::ZeroDuration()), 0);
  EXPECT_EQ(Answered(limit, "::ffff:192.0.2.7", 100, absl::ZeroDuration()), 0);
  EXPECT_EQ(Answered(limit, "192.0.3.1", 100, absl::ZeroDuration()), 20);
  EXPECT_EQ(Answered(limit, "2001:db8:0:1::1", 100, absl::ZeroDuration()), 20);
  EXPECT_EQ(Answered(limit, "2001:db8:0:2::1", 100, absl::ZeroDuration()), 0);
  EXPECT_EQ(Answered(limit, "2001:db9::1", 100, absl::ZeroDuration()), 20);
}

TEST(DnsRateLimitTest, HalfOfWhatIsOverIsSentToTcp) {
  DnsRateLimit limit(1, 10);
  Answered(limit, "192.0.2.1", 2, absl::ZeroDuration());
  EXPECT_EQ(limit.Judge(Ip("192.0.2.1"), absl::ZeroDuration()), kTruncate);
  EXPECT_EQ(limit.Judge(Ip("192.0.2.1"), absl::ZeroDuration()), kDrop);
  EXPECT_EQ(limit.Judge(Ip("192.0.2.1"), absl::ZeroDuration()), kTruncate);
}

TEST(DnsRateLimitTest, LoopbackAndNoLimitAreNotLimited) {
  DnsRateLimit limit(1, 10);
  EXPECT_EQ(Answered(limit, "127.0.0.1", 1000, absl::ZeroDuration()), 1000);
  EXPECT_EQ(Answered(limit, "::1", 1000, absl::ZeroDuration()), 1000);
  DnsRateLimit none(0, 10);
  EXPECT_EQ(Answered(none, "192.0.2.1", 1000, absl::ZeroDuration()), 1000);
}

TEST(DnsRateLimitTest, RemembersSoManyNetworksAndNoMore) {
  DnsRateLimit limit(10, 100);
  for (int i = 0; i < 1000; ++i) {
    limit.Judge(boost::asio::ip::make_address_v4(static_cast<uint32_t>(i) << 8), absl::ZeroDuration());
  }
  EXPECT_EQ(limit.networks(), 100u);
}

}  // namespace
}  // namespace cairn::server
