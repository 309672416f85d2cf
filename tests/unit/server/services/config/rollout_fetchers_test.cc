// Rollouts to clients that only fetch, and whose instances have a TTL of 90 seconds.
#include "gmock/gmock.h"
#include "server/services/config/limits.h"
#include "tests/unit/server/services/config/rollout_fixture.h"

namespace cairn::server {
namespace {

using testing::HasSubstr;

class RolloutFetchersTest : public RolloutClockTest {
 protected:
  RolloutFetchersTest() { PublishAsEarlierRelease(nullptr); }

  static std::string Host(int number) { return absl::StrCat("10.0.0.", number); }
  void Fetch(int host, bool is_person = false) {
    service_->NoteFetch({kShop, Identity(Host(host), "yes"), Host(host) + ":4711", is_person});
  }
  void SetStatus(int host, bool is_up) {
    SetHealth(Host(host), is_up);
    instances_[Host(host)].create_revision = host >= 9 ? INT64_MAX : 0;  // These are newer than the rollout.
    instances_[Host(host)].generation = ++ticks_;
    instances_[Host(host)].recheck = absl::Seconds(90);
  }
  void Launch(int host) {
    Fetch(host);
    SetStatus(host, true);
  }
  void StartForService(int hosts, int refreshed, uint32_t bake_s = 240) {
    for (int host = 0; host < hosts; ++host) Launch(host);
    v1::RolloutPlan plan = Baking(bake_s);
    plan.mutable_guard()->set_service("shop");
    Start(plan);
    for (int host = 0; host < refreshed; ++host) Fetch(host);
    Pass(5);
  }
  void Expire(int host) {
    SetStatus(host, false);
    instances_[Host(host)].is_silent = true;
    Pass(2);
    instances_.erase(Host(host));
  }
  bool Completes() {
    Pass(900);
    return Rollout().state() == v1::ROLLOUT_STATE_COMPLETED;
  }
};

TEST_F(RolloutFetchersTest, AnInstanceThatStaysDownAbortsButOneFailedCheckDoesNot) {
  StartForService(6, 5);
  EXPECT_EQ(Rollout().applied(), 5);
  EXPECT_EQ(Rollout().fetchers().behind(), 1);
  SetStatus(5, false);  // It does not have the release.
  SetStatus(0, false);
  Pass(40);
  SetStatus(0, true);
  Pass(100);
  ASSERT_TRUE(Runs());
  SetStatus(1, false);
  Pass(110);
  EXPECT_THAT(Rollout().reason(),
              HasSubstr("unhealthy or silent on release 2 for a minute: 10.0.0.1; refresh"));
}

TEST_F(RolloutFetchersTest, AServiceThatIsDownAbortsWithoutWaitingForItsTtl) {
  StartForService(3, 3);
  for (int host = 0; host < 3; ++host) SetStatus(host, false);
  Pass(65);
  EXPECT_THAT(Rollout().reason(), HasSubstr("3 of 3 clients"));
}

TEST_F(RolloutFetchersTest, ADeploymentDoesNoHarm) {
  StartForService(4, 4);
  for (int host = 0; host < 4; ++host) {
    SetStatus(host, false);  // as Eureka's client does before it deregisters
    Pass(3);
    instances_.erase(Host(host));
    Pass(5);
    Launch(host % 2 == 0 ? host : host + 10);
  }
  EXPECT_TRUE(Completes());
}

TEST_F(RolloutFetchersTest, WithoutABakeDeadInstancesAbortUnlessTheyHaveSuccessors) {
  StartForService(4, 4, /*bake_s=*/0);
  Launch(9);
  Expire(0);
  Expire(1);
  Pass(200);
  ASSERT_TRUE(Runs());
  Expire(2);
  Pass(190);
  EXPECT_THAT(Rollout().reason(), HasSubstr("2 of 4 clients were lost"));
}

TEST_F(RolloutFetchersTest, AnApplicationThatNeverRegistersHoldsTheStep) {
  StartForService(4, 4);
  instances_.erase(Host(0));
  Pass(5);
  Fetch(0);
  EXPECT_FALSE(Completes());
  EXPECT_THAT(Rollout().concern(), HasSubstr("cannot see how 1 of 4"));
  EXPECT_EQ(Rollout().fetchers().addresses(0), Host(0));
}

TEST_F(RolloutFetchersTest, NoStepEndsBeforeADeathWouldHaveShown) {
  StartForService(4, 4);
  for (auto& [id, health] : instances_) health.recheck = absl::Seconds(300);
  Pass(400);
  EXPECT_EQ(Rollout().step(), 0);
  EXPECT_TRUE(Completes());
}

TEST_F(RolloutFetchersTest, ACrashLoopHoldsTheStep) {
  StartForService(4, 4);
  for (int crash = 0; crash < 20; ++crash, Pass(30)) Launch(0);
  EXPECT_EQ(Rollout().step(), 0);
}

TEST_F(RolloutFetchersTest, WithoutABakeAFailureCountsThroughADeregistration) {
  StartForService(8, 8, /*bake_s=*/0);
  instances_.erase(Host(0));  // as in a refresh
  Pass(4);
  SetStatus(0, false);
  Pass(110);
  EXPECT_FALSE(Runs());
  EXPECT_THAT(Rollout().reason(), HasSubstr("refresh or restart the Spring clients"));
}

TEST_F(RolloutFetchersTest, OneDeadInstanceLooksLikeAPreemptionButTwoAbort) {
  StartForService(4, 4);
  Expire(0);
  Pass(200);
  ASSERT_TRUE(Runs());
  Expire(1);
  Pass(190);
  EXPECT_THAT(Rollout().reason(), HasSubstr("2 of 4 clients were lost"));
}

TEST_F(RolloutFetchersTest, AMemberThatForgetsAllOfThemAbortsNothing) {
  StartForService(4, 4);
  Restart();
  Pass(2000);
  EXPECT_THAT(Rollout().concern(), HasSubstr("cannot see how 4 of 4"));
}

TEST_F(RolloutFetchersTest, CanariesThatAMemberHasForgottenHoldTheStepUntilTheyFetchAgain) {
  StartForService(4, 4);
  Restart();
  for (const int host : {0, 1, 2}) Fetch(host);
  EXPECT_FALSE(Completes());
  Fetch(3);
  EXPECT_TRUE(Completes());
}

TEST_F(RolloutFetchersTest, AnApplicationThatHasMovedToTheStarterHoldsNothing) {
  StartForService(2, 1);
  for (const int host : {0, 1}) Join(Host(host));
  EXPECT_TRUE(Completes());
}

TEST_F(RolloutFetchersTest, AnAddressWithTwoInstancesIsNotJudged) {
  SetHealth(Host(0) + ":8081", true);
  StartForService(2, 2);
  EXPECT_EQ(Rollout().fetchers().unseen(), 1);
  EXPECT_EQ(Rollout().fetchers().judged(), 1);
}

TEST_F(RolloutFetchersTest, AnUnrelatedWatcherDoesNotSpeakForThem) {
  JoinSeveral(1);
  StartForService(2, 0);
  EXPECT_FALSE(Completes());
  EXPECT_THAT(Rollout().concern(), HasSubstr("2 of 3 selected clients have not fetched"));
}

TEST_F(RolloutFetchersTest, WithoutAServiceAnApplicationHoldsTheStepButAPersonDoesNot) {
  JoinSeveral(3);
  Start(Baking(60));
  Fetch(1, /*is_person=*/true);
  Pass(80);
  EXPECT_EQ(Rollout().step(), 1);
  Fetch(2);
  EXPECT_FALSE(Completes());
  const int proposals = kernel_.proposals();
  Fetch(2);
  Pass(30);
  EXPECT_EQ(kernel_.proposals(), proposals);
}

TEST(RecentFetchesTest, ForgetsTheOldestFetch) {
  RecentFetches fetches;
  const auto add = [&fetches](std::string name_space) {
    fetches.Add({std::move(name_space), {"10.0.0.1", {}, {}, {}}, 1, {}});
  };
  for (size_t i = 0; i < config_limits::kFetchesRemembered; ++i) add(absl::StrCat(i));
  add("0");
  add("new");
  EXPECT_EQ(fetches.by_namespace().size(), config_limits::kFetchesRemembered);
  EXPECT_TRUE(fetches.by_namespace().contains("0"));
  EXPECT_FALSE(fetches.by_namespace().contains("1"));
}

}  // namespace
}  // namespace cairn::server
