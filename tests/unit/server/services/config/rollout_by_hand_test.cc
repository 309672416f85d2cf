// Without a bake, the same rules abort a rollout, and only a person ends a step.
#include "gmock/gmock.h"
#include "tests/unit/server/services/config/rollout_fixture.h"

namespace cairn::server {
namespace {

using testing::HasSubstr;

class RolloutByHandTest : public RolloutClockTest {
 protected:
  RolloutByHandTest() {
    PublishAsEarlierRelease(nullptr);
    JoinSeveral(6);
    for (const auto& [id, client] : clients_) SetHealth(id, true);
    Pass(70);
    v1::RolloutPlan plan = ByLabel({"yes", "no"});
    plan.mutable_guard()->set_service("shop");
    Start(plan);
  }

  void CloseFour() {
    for (const char* id : {"c0", "c1", "c2", "c3"}) {
      SayClosing(id);
      clients_.erase(id);
    }
  }
};

TEST_F(RolloutByHandTest, AGoodStepNeitherEndsNorHasADeadline) {
  Pass(4000);
  EXPECT_TRUE(Runs());
  EXPECT_EQ(Rollout().step(), 0U);
  EXPECT_FALSE(Rollout().has_deadline_in_s());
  EXPECT_FALSE(Rollout().has_concern());
}

TEST_F(RolloutByHandTest, ARejectionAborts) {
  Report("c0", clients_["c0"].version, /*rejected=*/true);
  Pass(2);
  EXPECT_THAT(Rollout().reason(), HasSubstr("1 of 6 clients rejected it"));
}

TEST_F(RolloutByHandTest, CrashesAtTheChangeAbort) {
  clients_.clear();
  Pass(20);
  EXPECT_THAT(Rollout().reason(), HasSubstr("6 of 6 clients were lost within five seconds"));
}

TEST_F(RolloutByHandTest, ACrashLoopAbortsButOneCrashDoesNot) {
  Pass(10);
  Join("c0", "second");
  Pass(200);
  ASSERT_TRUE(Runs());
  for (int run = 0; run < 4; ++run, Pass(10)) Join("c0", absl::StrCat(run));
  Pass(15);
  EXPECT_THAT(Rollout().reason(), HasSubstr("starts on release 2 were lost"));
}

TEST_F(RolloutByHandTest, AnInstanceThatFailsIsAConcernAndAbortsAfterAMinute) {
  Pass(10);
  SetHealth("c0", false);
  Pass(40);
  EXPECT_THAT(Rollout().concern(), HasSubstr("1 of 6 canaries are unhealthy"));
  SetHealth("c0", true);
  Pass(100);
  ASSERT_TRUE(Runs());
  SetHealth("c0", false);
  Pass(65);
  EXPECT_THAT(Rollout().reason(), HasSubstr("for a minute: c0"));
}

TEST_F(RolloutByHandTest, ClientsThatLeaveAfterTheChangeAbort) {
  CloseFour();
  Pass(190);
  EXPECT_THAT(Rollout().reason(), HasSubstr("4 of 6 clients have left"));
}

TEST_F(RolloutByHandTest, AFleetThatShrinksAnHourLaterAbortsNothing) {
  Pass(3600);
  CloseFour();
  Pass(400);
  EXPECT_FALSE(Rollout().has_concern());
  ASSERT_TRUE(Promote().ok());
  Pass(400);
  EXPECT_TRUE(Runs());
}

TEST_F(RolloutByHandTest, ClientsThatDieAnHourLaterAbortButEarlierCrashesAreForgotten) {
  Pass(3600);
  for (const char* id : {"c0", "c1", "c2"}) {
    Join(id, "second");
    Pass(300);
  }
  for (const char* id : {"c4", "c5"}) {
    SayClosing(id);
    clients_.erase(id);
  }
  Pass(400);
  ASSERT_TRUE(Runs()) << Rollout().reason();
  clients_.clear();
  Pass(200);
  EXPECT_THAT(Rollout().reason(), HasSubstr("4 of 4 clients were lost"));
}

}  // namespace
}  // namespace cairn::server
