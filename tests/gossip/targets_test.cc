// The targets of gossip, for 100 agents and for 1,000. All times are virtual. Each test prints its figure.
#include <algorithm>
#include <iostream>
#include <vector>

#include "gtest/gtest.h"
#include "tests/gossip/seed.h"
#include "tests/gossip/simulated_pool.h"

namespace cairn::gossip {
namespace {

constexpr Millis kNever = 1000 * kMinute;

class Targets : public ::testing::TestWithParam<int> {
 protected:
  void SetUp() override {
    ASSERT_TRUE(pool_.StartAll());
    pool_.Run(30 * kSecond);
  }

  int AnyAgent() { return static_cast<int>(pool_.random().Below(pool_.size())); }

  // Returns the longest time that one of ten changes needs to reach 99% of the agents.
  Millis SlowestChange(size_t record_bytes) {
    Millis slowest = 0;
    for (char change = 'a'; change < 'a' + 10; ++change) {
      const int agent = AnyAgent();
      const std::string record(record_bytes, change);
      pool_.SetRecord(agent, record);
      const auto has_it = [&](const Member& member) { return *member.record == record; };
      const auto reached = [&] { return 100 * pool_.CountSeeing(agent, has_it) >= 99 * pool_.size(); };
      slowest = std::max(slowest, pool_.RunUntil(kMinute, reached, 10).value_or(kNever));
      pool_.Run(2 * kSecond);
    }
    return slowest;
  }

  void InjectFault() {
    const int agent = AnyAgent();
    switch (pool_.random().Below(7)) {
      case 0:
        return pool_.Crash(agent);
      case 1:
        return pool_.Start(agent);
      case 2:
        return pool_.Start(agent, /*clock=*/1);
      case 3:
        return pool_.Pause(agent, static_cast<Millis>(pool_.random().Below(90 * kSecond)));
      case 4:
        pool_.faults.one_way_cuts.emplace(agent, AnyAgent());
        return;
      default:
        return pool_.SetRecord(
            agent, std::string(pool_.random().Below(3000), static_cast<char>(pool_.random().Next())));
    }
  }

  SimulatedPool pool_{GetParam(), TestSeed()};
};

TEST_P(Targets, AChangeReaches99PercentInTwoSeconds) {
  pool_.faults = {.loss = 0.05, .longest_delay = 10};
  const Millis small = SlowestChange(100);
  const Millis largest = SlowestChange(kMostRecordBytes);
  std::cout << "99% have a change after " << small << " ms, and one of 16 KiB after " << largest << " ms\n";
  EXPECT_LE(small, 2 * kSecond);
  EXPECT_LE(largest, 2 * kSecond);
}

TEST_P(Targets, PicksAvoidACrashInFiveSecondsAndAllSeeItIn25) {
  std::vector<Millis> avoided;
  Millis slowest = 0;
  for (int agent = 10; agent < 19; ++agent) {
    pool_.Crash(agent);
    const Millis suspected =
        pool_.RunUntil(kMinute, [&] { return pool_.CountSeeing(agent, ALIVE) == 0; }).value_or(kNever);
    const auto all_see_it = [&] { return pool_.CountSeeing(agent, DEAD) == pool_.running(); };
    avoided.push_back(suspected);
    slowest = std::max(slowest, suspected + pool_.RunUntil(kMinute, all_see_it).value_or(kNever));
  }
  std::ranges::sort(avoided);
  std::cout << "All avoid a crashed agent after " << avoided[avoided.size() / 2]
            << " ms at the median, and see it dead after " << slowest << " ms at most\n";
  EXPECT_LE(avoided[avoided.size() / 2], 5 * kSecond);
  EXPECT_LE(slowest, 25 * kSecond);
}

TEST_P(Targets, NoLiveAgentDiesInTenMinutesOfLoss) {
  int deaths = 0;
  std::set<std::pair<int, uint64_t>> suspicions;
  pool_.on_change = [&](int, int subject, const Member& member) {
    deaths += member.state == DEAD ? 1 : 0;
    if (member.state == SUSPECT) suspicions.emplace(subject, member.version);
  };
  pool_.faults = {.loss = 0.05, .duplicates = 0.01, .longest_delay = 50};
  pool_.Run(10 * kMinute);
  std::cout << suspicions.size() << " false suspicions and " << deaths << " false deaths\n";
  EXPECT_EQ(deaths, 0);
}

TEST_P(Targets, TablesAgreeAMinuteAfterFaultsEnd) {
  pool_.faults = {.loss = 0.1, .duplicates = 0.05, .longest_delay = 200};
  for (int second = 0; second < 150; ++second) {
    if (second == 30) pool_.faults.partition_at = pool_.size() / 5 + AnyAgent() / 2;
    InjectFault();
    pool_.Run(kSecond);
  }
  pool_.faults = {};
  for (int agent = 0; agent < pool_.size(); ++agent) pool_.Pause(agent, 0);
  const Millis time =
      pool_.RunUntil(5 * kMinute, [&] { return pool_.TablesAgree(); }, kSecond).value_or(kNever);
  std::cout << "The tables agree after " << time << " ms\n";
  EXPECT_LE(time, kMinute);
}

INSTANTIATE_TEST_SUITE_P(Hundred, Targets, ::testing::Values(100));
INSTANTIATE_TEST_SUITE_P(DISABLED_Thousand, Targets, ::testing::Values(1000));

double IdleBytesASecond(int agents) {
  SimulatedPool pool(agents, TestSeed());
  EXPECT_TRUE(pool.StartAll());
  pool.Run(kMinute);
  const uint64_t before = pool.sent_bytes();
  pool.Run(kMinute);
  const double bytes = static_cast<double>(pool.sent_bytes() - before) / agents / 60;
  std::cout << "Each of " << agents << " idle agents sends " << bytes << " bytes a second\n";
  return bytes;
}

TEST(IdleTraffic, OfAHundredIsAtMostTwiceThatOfTen) {
  EXPECT_LE(IdleBytesASecond(100), 2 * IdleBytesASecond(10));
}

TEST(IdleTraffic, DISABLED_OfAThousandIsAtMostTwiceThatOfAHundred) {
  EXPECT_LE(IdleBytesASecond(1000), 2 * IdleBytesASecond(100));
}

}  // namespace
}  // namespace cairn::gossip
