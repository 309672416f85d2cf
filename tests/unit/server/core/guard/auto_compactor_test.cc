#include "server/core/guard/auto_compactor.h"

#include "gtest/gtest.h"
#include "tests/unit/server/core/guard/guard_kernel.h"

namespace cairn::server {
namespace {

class AutoCompactorTest : public testing::Test {
 protected:
  void Periodic(absl::Duration period) { Begin({AutoCompaction::Mode::kPeriodic, period, 0}); }
  void Begin(const AutoCompaction& options) {
    compactor_ = std::make_unique<AutoCompactor>(options, kernel_, log_);
    compactor_->Start();
  }
  // A revision a second.
  void Pass(absl::Duration time) {
    for (; time > absl::ZeroDuration(); time -= absl::Seconds(1)) {
      ++kernel_.fake_store().at;
      kernel_.fake_loop().Advance(absl::Seconds(1));
    }
  }
  int64_t compacted() { return kernel_.fake_store().compacted.value(); }

  GuardKernel kernel_;
  LinesLogger log_;
  std::unique_ptr<AutoCompactor> compactor_;
};

TEST_F(AutoCompactorTest, DoesNothingWhenItIsOff) {
  Begin({});
  Pass(absl::Hours(2));
  EXPECT_TRUE(kernel_.proposed.empty());
}

TEST_F(AutoCompactorTest, KeepsTheHistoryOfThePeriod) {
  Periodic(absl::Minutes(10));
  Pass(absl::Minutes(10) - absl::Seconds(1));
  EXPECT_TRUE(kernel_.proposed.empty());  // a period has to pass first
  Pass(absl::Minutes(50) + absl::Seconds(1));
  EXPECT_EQ(kernel_.proposed.size(), 6u);  // one a period
  const int64_t kept = kernel_.fake_store().at.value() - compacted();
  EXPECT_GE(kept, 600);
  EXPECT_LE(kept, 661);
}

TEST_F(AutoCompactorTest, LongPeriodsAreCompactedEveryHour) {
  Periodic(absl::Hours(3));
  Pass(absl::Hours(6) + absl::Minutes(1));
  EXPECT_EQ(kernel_.proposed.size(), 4u);  // after 3, 4, 5 and 6 hours
  EXPECT_GE(kernel_.fake_store().at.value() - compacted(), 3 * 3600);
}

TEST_F(AutoCompactorTest, KeepsSoManyRevisions) {
  Begin({AutoCompaction::Mode::kRevision, {}, 1000});
  Pass(absl::Minutes(15));
  EXPECT_TRUE(kernel_.proposed.empty());  // 901 revisions so far
  Pass(absl::Minutes(45));
  EXPECT_LE(kernel_.proposed.size(), 10u);  // one in 5 minutes
  const int64_t kept = kernel_.fake_store().at.value() - compacted();
  EXPECT_GE(kept, 1000);
  EXPECT_LE(kept, 1310);
}

TEST_F(AutoCompactorTest, ABurstOfRevisionsIsNotWaitedFor) {
  Begin({AutoCompaction::Mode::kRevision, {}, 1000});
  Pass(absl::Minutes(20));
  const size_t before = kernel_.proposed.size();
  kernel_.fake_store().at = storage::Revision(50'000);
  Pass(absl::Seconds(5));
  EXPECT_EQ(kernel_.proposed.size(), before + 1);
  EXPECT_GE(compacted(), 49'000);
}

TEST_F(AutoCompactorTest, AFullStoreDoesNotWaitForTheNextRound) {
  for (const AutoCompaction& options :
       {AutoCompaction{AutoCompaction::Mode::kRevision, {}, 200},
        AutoCompaction{AutoCompaction::Mode::kPeriodic, absl::Minutes(3), 0}}) {
    Begin(options);
    Pass(absl::Minutes(30));
    const size_t before = kernel_.proposed.size();
    const int64_t compacted_before = compacted();
    const bool round_is_far = kernel_.fake_store().at.value() - compacted_before < 390;
    ASSERT_TRUE(round_is_far);
    kernel_.fake_store().alarms.insert({2, etcdserverpb::NOSPACE});
    Pass(absl::Seconds(18));  // a tenth of the period
    EXPECT_GT(kernel_.proposed.size(), before);
    EXPECT_GT(compacted(), compacted_before);
    kernel_.fake_store().alarms.clear();
  }
}

TEST_F(AutoCompactorTest, OnlyTheLeaderProposes) {
  kernel_.leader_is = raft::NodeId(2);
  Periodic(absl::Minutes(10));
  Pass(absl::Hours(1));
  EXPECT_TRUE(kernel_.proposed.empty());
}

TEST_F(AutoCompactorTest, ANewLeaderGoesOnWhereTheOldOneWas) {
  kernel_.leader_is = raft::NodeId(2);
  Periodic(absl::Minutes(10));
  Pass(absl::Minutes(30));
  kernel_.fake_store().compacted = storage::Revision(1000);  // by the old leader
  Pass(absl::Minutes(1));
  kernel_.leader_is = raft::NodeId(1);
  Pass(absl::Minutes(8));
  EXPECT_TRUE(kernel_.proposed.empty());  // not yet: the last was less than a period ago
  Pass(absl::Minutes(2));
  ASSERT_EQ(kernel_.proposed.size(), 1u);
  EXPECT_GT(compacted(), 1000);  // and without a period of its own to wait for
}

TEST_F(AutoCompactorTest, NothingNewIsNothingToCompact) {
  Periodic(absl::Minutes(10));
  Pass(absl::Minutes(11));
  kernel_.fake_loop().Advance(absl::Hours(2));
  const size_t done = kernel_.proposed.size();
  EXPECT_EQ(compacted(), kernel_.fake_store().at.value());
  kernel_.fake_loop().Advance(absl::Hours(2));
  EXPECT_EQ(kernel_.proposed.size(), done);
}

TEST_F(AutoCompactorTest, AFailureIsTriedAgainSoonAndOneByOne) {
  kernel_.failure = ClientError::kTimeout;
  Periodic(absl::Minutes(10));
  Pass(absl::Minutes(12) + absl::Seconds(1));
  EXPECT_EQ(kernel_.proposed.size(), 3u);  // every tenth of the period
  EXPECT_EQ(log_.Count("tried again"), 3);
  kernel_.failure = ClientError::kOk;
  kernel_.holds = true;
  Pass(absl::Minutes(5));
  EXPECT_EQ(kernel_.proposed.size(), 4u);
  kernel_.Answer();
  EXPECT_GT(compacted(), 0);
}

}  // namespace
}  // namespace cairn::server
