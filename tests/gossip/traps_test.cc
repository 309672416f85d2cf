// Situations in which gossip protocols are known to go wrong.
#include "gtest/gtest.h"
#include "tests/gossip/seed.h"
#include "tests/gossip/simulated_pool.h"

namespace cairn::gossip {
namespace {

class Traps : public ::testing::TestWithParam<int> {
 protected:
  void SetUp() override { ASSERT_TRUE(pool_.StartAll()); }

  bool AgreeWithin(Millis time) {
    return pool_.RunUntil(time, [this] { return pool_.TablesAgree(); }).has_value();
  }
  const Member* Entry(int observer, int subject) {
    return pool_.node(observer).table().Find(SimulatedPool::IdOf(subject));
  }

  SimulatedPool pool_{GetParam(), TestSeed()};
  const int last_ = GetParam() - 1;
};

TEST_P(Traps, AllRestartWithTheirClocksSetBack) {
  // Old versions survive for as long as one agent has not restarted.
  for (int agent = 0; agent < pool_.size(); ++agent) {
    pool_.Crash(agent);
    pool_.Run(agent == 0 ? 40 * kSecond : 300);
    pool_.SetRecord(agent, "after the restart");
    pool_.Start(agent, /*clock=*/1000);
  }
  EXPECT_TRUE(AgreeWithin(kMinute));
}

TEST_P(Traps, ARestartRepeatsAVersionWithAnotherRecord) {
  const uint64_t version = pool_.node(last_).table().self().version;
  pool_.Crash(last_);
  pool_.SetRecord(last_, "another record");
  pool_.Start(last_, version);
  EXPECT_TRUE(AgreeWithin(30 * kSecond));
}

TEST_P(Traps, AHealedPartitionKillsNoAgentOnItsOwnSide) {
  const int border = pool_.size() / 2;
  int deaths = 0;
  pool_.on_change = [&](int observer, int subject, const Member& member) {
    deaths += member.state == DEAD && (observer < border) == (subject < border) ? 1 : 0;
  };
  pool_.faults.partition_at = border;
  pool_.Run(5 * kMinute);
  ASSERT_EQ(Entry(0, last_)->state, DEAD);
  ASSERT_EQ(Entry(last_, 0)->state, DEAD);
  pool_.faults = {.loss = 0.02};
  EXPECT_TRUE(AgreeWithin(kMinute));
  pool_.Run(kMinute);
  EXPECT_EQ(deaths, 0);
}

TEST_P(Traps, APoolFormsAgainAfterBothSidesForgotEachOther) {
  pool_.faults.partition_at = pool_.size() / 2;
  pool_.Run(kForgetAfter + 10 * kMinute);
  ASSERT_EQ(Entry(0, last_), nullptr);
  pool_.faults = {};
  EXPECT_TRUE(AgreeWithin(kMinute));
}

TEST_P(Traps, AnAgentPausedForTwoHoursRevivesNobody) {
  pool_.Pause(0, 120 * kMinute);
  pool_.Crash(last_);
  pool_.Run(119 * kMinute);
  ASSERT_EQ(Entry(1, last_), nullptr);
  int revivals = 0;
  pool_.on_change = [&](int, int subject, const Member&) { revivals += subject == last_ ? 1 : 0; };
  pool_.Run(kMinute + kTickInterval);
  EXPECT_EQ(Entry(0, last_), nullptr);
  EXPECT_TRUE(AgreeWithin(kMinute));
  EXPECT_EQ(revivals, 0);
}

TEST_P(Traps, AnAgentThatWasPausedBrieflyAccusesNobody) {
  int accusations = 0;
  pool_.on_change = [&](int, int subject, const Member& member) {
    accusations += subject != 0 && member.state != ALIVE ? 1 : 0;
  };
  for (int pause = 0; pause < 20; ++pause) {
    pool_.Pause(0, 2 * kSecond);
    pool_.Run(5 * kSecond + 37);
  }
  EXPECT_EQ(accusations, 0);
}

TEST_P(Traps, AnAgentThatLeavesIsNeverSuspected) {
  int suspicions = 0;
  pool_.on_change = [&](int, int, const Member& member) { suspicions += member.state == SUSPECT ? 1 : 0; };
  pool_.Leave(last_);
  EXPECT_EQ(pool_.CountSeeing(last_, LEFT), pool_.running());
  pool_.Run(kMinute);
  EXPECT_EQ(suspicions, 0);
  pool_.Start(last_, /*clock=*/1);
  EXPECT_TRUE(AgreeWithin(10 * kSecond));
}

TEST_P(Traps, AnAgentThatIsCutOffHoldsItsPeersFor15Minutes) {
  pool_.faults.partition_at = 1;
  pool_.Run(14 * kMinute);
  EXPECT_TRUE(pool_.node(0).degraded());
  EXPECT_TRUE(pool_.node(0).Holds(*Entry(0, last_)));
  EXPECT_FALSE(pool_.node(last_).degraded());
  EXPECT_FALSE(pool_.node(last_).Holds(*Entry(last_, 0)));
  pool_.Run(2 * kMinute);
  EXPECT_FALSE(pool_.node(0).degraded());
  EXPECT_EQ(Entry(0, last_)->state, DEAD);
  EXPECT_FALSE(pool_.node(0).Holds(*Entry(0, last_)));
}

TEST_P(Traps, ANewcomerIsReadyOnlyWithEveryRecord) {
  pool_.Crash(last_);
  for (int agent = 0; agent < last_; ++agent) pool_.SetRecord(agent, std::string(5000 + agent, 'x'));
  ASSERT_TRUE(AgreeWithin(2 * kMinute));
  pool_.faults.partition_at = last_;
  pool_.Start(last_);
  pool_.Run(kMinute);
  EXPECT_FALSE(pool_.node(last_).ready());
  pool_.faults = {.loss = 0.1};
  ASSERT_TRUE(pool_.RunUntil(kMinute, [&] { return pool_.node(last_).ready(); }, 1));
  for (int agent = 0; agent < last_; ++agent) {
    ASSERT_NE(Entry(last_, agent), nullptr);
    EXPECT_TRUE(Entry(last_, agent)->HasCurrentRecord());
  }
}

TEST_P(Traps, ASuspicionDoesNotReviveADeadAgent) {
  pool_.Crash(last_);
  ASSERT_TRUE(AgreeWithin(kMinute));
  // Agent 1 has heard of a later version before the crash.
  const auto tell = [this](State state) {
    Message message;
    message.set_from(SimulatedPool::IdOf(1));
    message.set_from_run(pool_.node(1).table().self().run);
    message.set_to_run(pool_.node(0).table().self().run);
    auto& entry = *message.add_rumours();
    entry = EntryOf(*Entry(0, last_), /*with_record=*/false);
    entry.set_version(entry.version() + 1);
    entry.set_state(state);
    pool_.Send(0, std::move(message));
    return Entry(0, last_)->state;
  };
  EXPECT_EQ(tell(SUSPECT), DEAD);
  EXPECT_EQ(tell(ALIVE), ALIVE);
}

TEST_P(Traps, AnAgentTakesTheAddressOfACrashedOneAndMovesBack) {
  pool_.Crash(last_);
  for (const auto& [from, to] : {std::pair(1, last_), std::pair(last_, 1)}) {
    pool_.Move(from, to);
    EXPECT_TRUE(pool_.node(to).ready());
    EXPECT_TRUE(AgreeWithin(30 * kSecond));
    EXPECT_EQ(pool_.CountSeeing(from, LEFT), pool_.running());
  }
}

INSTANTIATE_TEST_SUITE_P(Agents, Traps, ::testing::Values(3, 30), ::testing::PrintToStringParamName());

TEST(PoolOfTwo, TheCrashOfThePeerIsBelieved) {
  SimulatedPool pool(2, TestSeed());
  ASSERT_TRUE(pool.StartAll());
  pool.Crash(1);
  pool.Run(10 * kSecond);
  EXPECT_EQ(pool.CountSeeing(1, DEAD), 1);
  EXPECT_FALSE(pool.node(0).degraded());
}

TEST(PoolOfFive, TwoAgentsThatStartWhileCutOffWaitForTheOthers) {
  SimulatedPool pool(5, TestSeed());
  ASSERT_TRUE(pool.StartAll());
  const auto restart_two = [&pool] {
    pool.faults.partition_at = 2;
    for (const int agent : {0, 1}) pool.StartWithMemory(agent);
    pool.Run(kHoldTime - kMinute);
    EXPECT_EQ(pool.node(0).table().peer_count(), 1U);
    EXPECT_FALSE(pool.node(0).ready() || pool.node(1).ready());
  };
  restart_two();
  pool.faults = {};
  EXPECT_TRUE(pool.RunUntil(20 * kSecond, [&] { return pool.TablesAgree(); }).has_value());
  restart_two();
  pool.Run(2 * kMinute);
  EXPECT_TRUE(pool.node(0).ready() && pool.node(1).ready());
}

TEST(PoolOfFive, AnAgentBelievesAPeerThatHasSeenThePoolShrink) {
  SimulatedPool pool(5, TestSeed());
  ASSERT_TRUE(pool.StartAll());
  for (int agent = 1; agent < 5; ++agent) pool.Leave(agent);
  pool.Run(kHoldTime);
  pool.StartWithMemory(1);
  EXPECT_TRUE(pool.RunUntil(10 * kSecond, [&] { return pool.TablesAgree(); }).has_value());
}

TEST(PoolOfFive, AnAgentDoesNotBelieveAPeerThatIsCutOff) {
  SimulatedPool pool(5, TestSeed());
  ASSERT_TRUE(pool.StartAll());
  pool.Run(kHoldTime);
  pool.faults.partition_at = 2;
  pool.Run(2 * kMinute);
  pool.StartWithMemory(1);
  pool.Run(5 * kMinute);
  EXPECT_EQ(pool.node(1).table().peer_count(), 1U);
  EXPECT_FALSE(pool.node(1).ready());
}

TEST(Seed, RepeatsARun) {
  const auto run = [] {
    SimulatedPool pool(20, TestSeed());
    pool.faults = {.loss = 0.2, .longest_delay = 100};
    pool.StartAll();
    pool.Run(kMinute);
    return std::pair(pool.sent_bytes(), pool.node(0).table().hash());
  };
  EXPECT_EQ(run(), run());
}

}  // namespace
}  // namespace cairn::gossip
