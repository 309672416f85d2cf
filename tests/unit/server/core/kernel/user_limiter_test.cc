#include "server/core/kernel/user_limiter.h"

#include <functional>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/unit/fake_loop.h"

namespace cairn::server {
namespace {

class UserLimiterTest : public testing::Test {
 protected:
  using Lane = Limiter::Lane;

  void Limit(uint32_t rate, uint64_t write_rate = 0, bool report_only = false) {
    internal::UserLimits limits;
    limits.set_rate(rate);
    limits.set_write_rate(write_rate);
    limits.set_report_only(report_only);
    limiter_.SetLimits(limits);
  }

  // Behaves like the gate. `run` follows when the call is admitted.
  void Call(Lane lane, const std::function<void()>& run, Limiter::Late late = Limiter::Late::kRefused) {
    if (limiter_.TryCall(lane)) return run();
    limiter_.Wait(lane, late, [this, lane, run](bool may_run) {
      if (!may_run) return void(++refused_);
      limiter_.ChargeCall(lane);
      run();
    });
  }

  // A client with one call at a time, whose cost shows after a millisecond.
  void Flood(Lane lane, size_t bytes) {
    Call(lane, [this, lane, bytes] {
      timers_.push_back(loop_.After(absl::Milliseconds(1), [this, lane, bytes] {
        ++served_;
        lane == Lane::kWrites ? limiter_.ChargeWrite(bytes) : limiter_.ChargeAnswer(bytes);
        Flood(lane, bytes);
      }));
    });
  }

  FakeLoop loop_;
  Usage usage_;
  LimitStats stats_;
  UserLimiter limiter_{loop_, usage_, stats_};
  std::vector<std::unique_ptr<Timer>> timers_;
  int served_ = 0;
  int refused_ = 0;
};

TEST_F(UserLimiterTest, AFloodGetsTheRateAndOneSecondOfBurst) {
  Limit(200);
  for (int client = 0; client < 50; ++client) Flood(Lane::kReads, 100);
  loop_.Advance(absl::Seconds(20));
  EXPECT_NEAR(served_, 21 * 200, 20);
  EXPECT_EQ(refused_, 0);
}

TEST_F(UserLimiterTest, ALargeAnswerCountsAsManyCalls) {
  Limit(100);
  Flood(Lane::kReads, 9 * UserLimiter::kAnswerBytesPerCall);
  loop_.Advance(absl::Seconds(20));
  EXPECT_NEAR(served_, 21 * 10, 3);
}

TEST_F(UserLimiterTest, ManyWritersShareTheRateOfBytes) {
  Limit(0, /*write_rate=*/1'000'000);
  for (int client = 0; client < 20; ++client) Flood(Lane::kWrites, 10'000);
  loop_.Advance(absl::Seconds(20));
  EXPECT_NEAR(served_, 21 * 100, 30);
  EXPECT_EQ(refused_, 0);
}

TEST_F(UserLimiterTest, ASingleCallerIsNeverRefusedHoweverLargeItsCalls) {
  Limit(1, /*write_rate=*/10);
  Flood(Lane::kWrites, 1 << 20);
  loop_.Advance(absl::Minutes(1));
  EXPECT_GE(served_, 14);
  EXPECT_EQ(refused_, 0);
}

TEST_F(UserLimiterTest, ADebtOfBytesDelaysNoRead) {
  Limit(100, /*write_rate=*/1000);
  limiter_.ChargeWrite(4000);
  std::string order;
  Call(Lane::kWrites, [&order] { order += "w"; });
  Call(Lane::kReads, [&order] { order += "r"; });
  EXPECT_EQ(order, "r");
  loop_.Advance(absl::Seconds(4));
  EXPECT_EQ(order, "rw");
}

TEST_F(UserLimiterTest, CallsRunInTheirOrderAndLateOnesAreRefused) {
  Limit(10);
  std::vector<int> order;
  for (int i = 0; i < 100; ++i)
    Call(i % 3 == 0 ? Lane::kWrites : Lane::kReads, [&order, i] { order.push_back(i); });
  bool stream_served = false;
  Call(Lane::kReads, [&stream_served] { stream_served = true; }, Limiter::Late::kServed);
  loop_.Advance(UserLimiter::kLongestWait + absl::Milliseconds(10));
  EXPECT_NEAR(order.size(), 60, 2);
  EXPECT_EQ(order.size() + refused_, 100U);
  EXPECT_EQ(stats_.refused, static_cast<uint64_t>(refused_));
  EXPECT_TRUE(stream_served);
  // Calls of two lanes that arrive at the same instant have no order.
  std::erase_if(order, [](int i) { return i % 3 == 0; });
  EXPECT_TRUE(std::ranges::is_sorted(order));
}

TEST_F(UserLimiterTest, OnlySoManyCallsWait) {
  Limit(1);
  limiter_.ChargeAnswer(3 * UserLimiter::kAnswerBytesPerCall);
  for (size_t i = 0; i < UserLimiter::kMaxWaiting + 7; ++i) Call(Lane::kReads, [] {});
  loop_.Advance(absl::Milliseconds(10));
  EXPECT_EQ(refused_, 7);
}

TEST_F(UserLimiterTest, SurplusCallsAreRefusedAtASteadyRateAndInTime) {
  Limit(1);
  limiter_.ChargeAnswer(10 * UserLimiter::kAnswerBytesPerCall);
  for (size_t i = 0; i < UserLimiter::kMaxWaiting + UserLimiter::kMaxSurplus + 7; ++i)
    Call(Lane::kReads, [] {});
  loop_.RunUntilIdle();
  EXPECT_EQ(refused_, 7);
  loop_.Advance(absl::Seconds(1));
  EXPECT_NEAR(refused_, 2500, 20);
  loop_.Advance(absl::Milliseconds(3500));
  EXPECT_EQ(refused_, static_cast<int>(UserLimiter::kMaxSurplus) + 7);
}

TEST_F(UserLimiterTest, RemovingTheLimitReleasesWaitingCalls) {
  Limit(1);
  for (int i = 0; i < 30; ++i) Call(Lane::kWrites, [this] { ++served_; });
  EXPECT_LE(served_, 2);
  Limit(0);
  loop_.RunUntilIdle();
  EXPECT_EQ(served_, 30);
}

TEST_F(UserLimiterTest, AReportCountsTheExcessAndDelaysNothing) {
  Limit(10, /*write_rate=*/0, /*report_only=*/true);
  for (int i = 0; i < 100; ++i) Call(Lane::kReads, [this] { ++served_; });
  EXPECT_EQ(served_, 100);
  EXPECT_NEAR(stats_.reported, 90, 1);
  EXPECT_EQ(usage_.over_limit, stats_.reported);
  EXPECT_EQ(stats_.delayed, 0U);
}

}  // namespace
}  // namespace cairn::server
