// The rules of feature level 13 in the cases that `simulate --judge rollout` does not draw.
#include "gmock/gmock.h"
#include "tests/unit/server/services/config/rollout_fixture.h"

namespace cairn::server {
namespace {

using testing::HasSubstr;

TEST_F(RolloutClockTest, ARolloutKeepsItsRulesThroughAnUpgrade) {
  JoinSeveral(8);
  Start(Baking(60));
  RaiseLevel(storage::Level::kFairGuards);
  Join("c0", "second");
  Pass(20);
  EXPECT_THAT(Rollout().reason(), HasSubstr("1 of 8 clients were lost on release 2, and at most 10 %"));
}

class RolloutEvidenceTest : public RolloutClockTest {
 protected:
  RolloutEvidenceTest() { RaiseLevel(storage::Level::kFairGuards); }

  bool IsCompleted() { return Rollout().state() == v1::ROLLOUT_STATE_COMPLETED; }
};

TEST_F(RolloutEvidenceTest, OneDeathAmongEightHoldsTheStepUntilASuccessorComes) {
  JoinSeveral(8);
  Start(Baking(60));
  clients_.erase("c0");
  Pass(25);
  EXPECT_THAT(Rollout().concern(), HasSubstr("began again, because 1 of 8 clients were lost"));
  Pass(100);
  const int proposals = kernel_.proposals();
  Pass(100);
  EXPECT_EQ(kernel_.proposals(), proposals) << "a rollout that waits writes nothing";
  EXPECT_EQ(Rollout().wait(), v1::ROLLOUT_WAIT_EVIDENCE);
  EXPECT_THAT(Rollout().concern(), HasSubstr("1 lost and not back"));
  Join("successor");
  Pass(120);
  EXPECT_TRUE(IsCompleted());
}

TEST_F(RolloutEvidenceTest, AUsersLimitAbortsAtOnceAndToleratesWhatIsBelowIt) {
  JoinSeveral(8);
  v1::RolloutPlan plan = Baking(60);
  plan.mutable_guard()->set_max_lost_percent(10);
  plan.mutable_guard()->set_lost_limit_is_implied(true);  // A request cannot set this.
  Start(plan);
  Join("c0", "second");
  Pass(20);
  EXPECT_THAT(Rollout().reason(), HasSubstr("at most 10 %"));
  plan.mutable_guard()->set_max_lost_percent(50);
  Start(plan);
  for (const char* id : {"c1", "c2", "c3"}) clients_.erase(id);
  Pass(140);
  EXPECT_TRUE(IsCompleted());
}

TEST_F(RolloutEvidenceTest, ACrashLoopWithANewIdForEachRunAborts) {
  JoinSeveral(3);
  Start(Baking(120));
  for (int run = 2; run < 8; ++run) {
    Pass(20);
    clients_.erase(absl::StrCat("c", run));
    Join(absl::StrCat("c", run + 1));
  }
  EXPECT_THAT(Rollout().reason(), HasSubstr("the crashes go on"));
}

TEST_F(RolloutEvidenceTest, CrashesOnAnAbortedReleaseExcuseNobodyInItsRetry) {
  JoinSeveral(3);
  for (int attempt = 0; attempt < 2; ++attempt) {
    Start(Baking(120));
    for (int run = 0; run < 6; ++run) {
      Pass(10);
      if (Runs()) Join("c0", absl::StrCat(attempt, run));
    }
    EXPECT_THAT(Rollout().reason(), HasSubstr("the crashes go on"));
  }
}

TEST_F(RolloutEvidenceTest, AnInstanceThatKeepsFailingBrieflyAborts) {
  Join("one");
  SetHealth("one", true);
  v1::RolloutPlan plan = Baking(120);
  plan.mutable_guard()->set_service("shop");
  Start(plan);
  for (const bool is_healthy : {false, true, false, true, false}) {
    EXPECT_TRUE(Runs());
    SetHealth("one", is_healthy);
    Pass(10);
  }
  EXPECT_THAT(Rollout().reason(), HasSubstr("do not recover: one"));
}

TEST_F(RolloutEvidenceTest, ARunKeepsItsAgeWhenItReconnects) {
  Join("one");
  Start(Baking(60));
  for (int cut = 0; cut < 10; ++cut) {
    Pass(15);
    clients_.clear();
    Pass(2);
    Join("one");
  }
  EXPECT_TRUE(IsCompleted());
}

TEST_F(RolloutEvidenceTest, ARunBringsItsAgeFromAnotherMember) {
  Join("one");
  Start(Baking(60));
  Pass(55);
  Join("moved");
  Pass(12);
  ASSERT_EQ(Rollout().wait(), v1::ROLLOUT_WAIT_EVIDENCE);
  internal::ConfigTotals totals;
  totals.add_departures()->set_run(RunOf("moved"));
  totals.mutable_departures(0)->set_well_s(50);
  OtherMemberSays(totals);
  Pass(3);
  OtherMemberSays({});
  Pass(6);
  EXPECT_EQ(Rollout().step(), 1U);
}

TEST_F(RolloutEvidenceTest, MoreDeathsThanTheListOfLossesHoldsAreAllMissed) {
  JoinSeveral(2'500);
  Start(Baking(30));
  clients_.erase(clients_.begin(), std::next(clients_.begin(), 1'200));
  Pass(90);
  EXPECT_THAT(Rollout().concern(), HasSubstr("1200 lost and not back"));
}

}  // namespace
}  // namespace cairn::server
