#include "server/core/guard/history_relief.h"

#include "gtest/gtest.h"
#include "server/core/guard/guard.h"
#include "tests/unit/server/core/guard/guard_kernel.h"

namespace cairn::server {
namespace {

class HistoryReliefTest : public testing::Test {
 protected:
  static constexpr uint64_t kPercent = 1 << 20;

  HistoryReliefTest() {
    store_.at = storage::Revision(8000);
    Restart();
  }

  void Restart(bool is_soft = true) {
    GuardOptions options;
    options.quota_backend_bytes = 100 * kPercent;
    options.auto_compaction.is_soft = is_soft;
    guard_ = std::make_unique<Guard>(options, kernel_, std::make_shared<FakeVolume>(), log_);
    guard_->Start();
  }
  // Lets a second pass while current data and history take so many percent of the quota.
  void Use(uint64_t current, uint64_t history) {
    store_.live = current * kPercent;
    store_.estimates.history_bytes = history * kPercent;
    store_.disk = (current + history) * kPercent;
    kernel_.fake_loop().Advance(absl::Seconds(1));
  }
  int64_t kept() const { return store_.at.value() - store_.compacted.value(); }

  GuardKernel kernel_;
  GuardStore& store_ = kernel_.fake_store();
  LinesLogger log_;
  std::unique_ptr<Guard> guard_;
};

TEST_F(HistoryReliefTest, TheFullerTheStoreIsTheLessHistoryStays) {
  Use(0, 69);
  EXPECT_EQ(kept(), 8000);
  Use(0, 70);
  EXPECT_EQ(kept(), 4000);
  Use(0, 40);
  Use(0, 85);
  EXPECT_EQ(kept(), 500);
  Use(0, 40);
  Use(0, 93);
  EXPECT_EQ(kept(), 0);
}

TEST_F(HistoryReliefTest, GoesOnWhileACompactionFreesTooLittle) {
  for (const int64_t expected : {4000, 500, 0}) {
    Use(0, 72);
    EXPECT_EQ(kept(), expected);
  }
}

TEST_F(HistoryReliefTest, BesideMuchCurrentDataHistoryMayTakeHalfOfTheRestAlsoAfterARestart) {
  for (int start = 0; start < 3; ++start) {
    Use(82, 8);
    Restart();
  }
  EXPECT_EQ(kept(), 8000);
  Use(82, 10);
  EXPECT_EQ(kept(), 4000);
}

TEST_F(HistoryReliefTest, WaitsForTheSpaceOfAnEarlierCompaction) {
  store_.frees_space = true;
  Use(0, 95);
  store_.frees_space = false;
  Use(0, 40);
  EXPECT_EQ(kept(), 8000);
}

TEST_F(HistoryReliefTest, OnlyTheFullMemberJudgesItsAlarmAndOnlyIfHistoryEndsIt) {
  store_.alarms.insert({2, etcdserverpb::NOSPACE});
  Use(0, 50);
  Use(101, 5);
  EXPECT_TRUE(kernel_.NoSpace());
  Use(95, 11);
  EXPECT_EQ(kept(), 8000);
  Use(85, 21);
  EXPECT_EQ(kept(), 0);
}

TEST_F(HistoryReliefTest, AFollowerProposesIfItIsInStepAndTheRetentionIsSoft) {
  kernel_.leader_is = raft::NodeId(2);
  Restart(/*is_soft=*/false);
  Use(0, 95);
  kernel_.in_step = false;
  Restart();
  Use(0, 95);
  EXPECT_EQ(kept(), 8000);
  kernel_.in_step = true;
  EXPECT_EQ(guard_->Admit(300), ClientError::kOk);
  EXPECT_EQ(kept(), 0);
}

TEST_F(HistoryReliefTest, AFailedProposalIsRepeatedAfterAPause) {
  kernel_.failure = ClientError::kNoLeader;
  Use(0, 75);
  kernel_.failure = ClientError::kOk;
  Use(0, 75);
  EXPECT_EQ(kept(), 8000);
  Use(0, 75);
  EXPECT_EQ(kept(), 4000);
}

}  // namespace
}  // namespace cairn::server
