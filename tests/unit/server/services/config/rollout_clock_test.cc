// Rollouts that advance by themselves, and their guards on lost clients and unhealthy instances.
#include <map>
#include <string>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/ports/level.h"
#include "storage/tables/config/config_rules.h"
#include "tests/unit/server/services/config/rollout_fixture.h"
#include "tests/unit/storage/mvcc/cluster_commands.h"

namespace cairn::server {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

// --- The plan ---

TEST_F(RolloutClockTest, BakingAloneImpliesStepsAndLimits) {
  v1::RolloutPlan plan;
  plan.set_bake_s(5);
  Start(plan);
  EXPECT_EQ(Rollout().plan().ShortDebugString(),
            "steps { selectors { percent: 10 } } steps { selectors { percent: 50 } } "
            "steps { selectors { percent: 100 } } guard { max_rejected: 0 max_lost_percent: 10 } bake_s: 5");
}

TEST_F(RolloutClockTest, AGuardOnAServiceNeedsAClientWithAnInstance) {
  Join("one");
  SetHealth("another", true);
  v1::PublishRequest request = Publication(kShop, Set({{"a", "2"}}));
  *request.mutable_rollout() = Baking(5);
  request.mutable_rollout()->mutable_guard()->set_max_unhealthy(1);
  EXPECT_TRUE(absl::IsInvalidArgument(Call(&Config::Publish, request).status()));
  request.mutable_rollout()->mutable_guard()->set_service("shop");
  EXPECT_THAT(std::string(Call(&Config::Publish, request).status().message()),
              HasSubstr("would see nothing"));
}

// --- The clock ---

TEST_F(RolloutClockTest, EachStepLastsItsTimeAndTheLastOneCompletes) {
  Join("one");
  Start(Baking(20));
  Pass(20);
  EXPECT_EQ(Rollout().step(), 0U);
  EXPECT_LE(Rollout().next_step_in_s(), 4U);
  Pass(6);
  EXPECT_EQ(Rollout().step(), 1U);
  Pass(16);
  EXPECT_TRUE(Runs());
  Pass(10);
  EXPECT_EQ(Rollout().state(), v1::ROLLOUT_STATE_COMPLETED);
  EXPECT_EQ(Rollout().moved_by(), "bake");
}

TEST_F(RolloutClockTest, WithoutAClientTheClockStandsAndNothingIsWritten) {
  Start(Baking(20));
  Pass(10);
  const int proposals = kernel_.proposals();
  Pass(60);
  EXPECT_EQ(kernel_.proposals(), proposals);
  EXPECT_EQ(Rollout().wait(), v1::ROLLOUT_WAIT_NO_CLIENT);
  EXPECT_EQ(service_->stats().rollout_troubles.waiting, 1U);
  Watch(clients_["one"], Identity("one", "yes"));
  Pass(60);
  EXPECT_EQ(Rollout().wait(), v1::ROLLOUT_WAIT_NOT_APPLIED);
  Report("one", clients_["one"].version);
  Pass(20);
  EXPECT_EQ(Rollout().step(), 0U);
  Pass(6);
  EXPECT_EQ(Rollout().step(), 1U);
}

TEST_F(RolloutClockTest, AStepOfAnEarlierReleaseWhoseHashSelectsNobodyWaitsForAPerson) {
  JoinSeveral(3);
  v1::RolloutPlan plan;
  plan.set_bake_s(60);
  plan.add_steps()->add_selectors()->set_percent(0.01);
  Start(plan);
  Pass(800);
  EXPECT_EQ(Rollout().state(), v1::ROLLOUT_STATE_RUNNING) << "an upgrade must give it no deadline";
  EXPECT_EQ(Rollout().selected(), 0U);
  EXPECT_EQ(Rollout().step(), 0U);
  EXPECT_NE(Rollout().wait(), v1::ROLLOUT_WAIT_UNSPECIFIED);
  ASSERT_TRUE(Promote().ok());
  Pass(1);
  for (const auto& [id, client] : clients_) Report(id, client.version);
  Pass(100);
  EXPECT_EQ(Rollout().state(), v1::ROLLOUT_STATE_COMPLETED) << Rollout().reason();
}

TEST_F(RolloutClockTest, APauseStopsTheClockButNotTheGuard) {
  Join("one");
  Start(Baking(20));
  Pass(12);
  ASSERT_TRUE(Pause().ok());
  Pass(60);
  EXPECT_EQ(Rollout().wait(), v1::ROLLOUT_WAIT_PAUSED);
  EXPECT_EQ(service_->stats().rollout_troubles.waiting, 0U);
  ASSERT_TRUE(Pause(/*resume=*/true).ok());
  Pass(6);
  EXPECT_EQ(Rollout().step(), 0U);
  Pass(9);
  EXPECT_EQ(Rollout().step(), 1U);
  ASSERT_TRUE(Pause().ok());
  Report("one", clients_["one"].version, /*rejected=*/true);
  Pass(3);
  EXPECT_EQ(Rollout().state(), v1::ROLLOUT_STATE_ABORTED);
  Start(ByLabel({"yes"}));
  EXPECT_THAT(std::string(Pause().message()), HasSubstr("no clock"));
}

TEST_F(RolloutClockTest, APersonAndTheClockPassOnlyOneStep) {
  Join("one");
  Start(Baking(20));
  while (Rollout().step() == 0) Pass(1);
  EXPECT_THAT(std::string(Promote().status().message()), HasSubstr("--from-step 2"));
  v1::PromoteRolloutRequest request;
  request.set_namespace_(kShop);
  request.set_step(0);
  EXPECT_THAT(std::string(Call(&Config::PromoteRollout, request).status().message()),
              HasSubstr("is in step 2"));
  EXPECT_TRUE(Runs());
  request.set_step(1);
  EXPECT_TRUE(Call(&Config::PromoteRollout, request).ok());
  EXPECT_EQ(Rollout().state(), v1::ROLLOUT_STATE_COMPLETED);
}

TEST_F(RolloutClockTest, TheLogRefusesAPromotionThatAPauseOrARejectionHasOvertaken) {
  Start(Baking(20));
  internal::ConfigCommand promotion;
  promotion.mutable_move_rollout()->set_id(Rollout().id());
  promotion.mutable_move_rollout()->set_faults_seen(0);
  ASSERT_TRUE(Pause().ok());
  EXPECT_EQ(Propose(promotion), ClientError::kConfigNoRollout);
  ASSERT_TRUE(Pause(/*resume=*/true).ok());
  internal::ConfigTotals totals;
  totals.set_rejected(1);
  OtherMemberSays(totals);
  EXPECT_EQ(Propose(promotion), ClientError::kConfigNoRollout);
  OtherMemberSays({});
  EXPECT_EQ(Propose(promotion), ClientError::kOk);
}

TEST_F(RolloutClockTest, ANewLeaderGoesOnWithTheTimeUnlessTheMemberWithTheClientsIsGone) {
  Start(Baking(60));
  internal::ConfigTotals totals;
  totals.set_selected(1);
  totals.set_applied(1);
  totals.set_had_clients(true);
  totals.set_started_ms(1);
  OtherMemberSays(totals);
  Pass(32);
  Restart();
  Pass(10);
  EXPECT_LE(Rollout().next_step_in_s(), 30U);
  kernel_.set_connected({});
  Pass(3);
  EXPECT_EQ(Rollout().wait(), v1::ROLLOUT_WAIT_MEMBER);
  Pass(5);
  EXPECT_EQ(Rollout().clock_restarts(), 1U);
  EXPECT_GT(Rollout().next_step_in_s(), 55U);
}

TEST_F(RolloutClockTest, AMembersRestartBeginsTheStepAgainAndKeepsTheLosses) {
  JoinSeveral(2);
  v1::RolloutPlan plan = Baking(60);
  plan.mutable_guard()->set_max_lost(1);
  Start(plan);
  clients_.erase("c1");
  Pass(50);
  Restart();
  Join("c0");
  Pass(55);
  EXPECT_EQ(Rollout().step(), 0U);
  EXPECT_EQ(Rollout().clock_restarts(), 1U);
  EXPECT_EQ(Rollout().lost(), 1U);
  Pass(15);
  EXPECT_EQ(Rollout().step(), 1U);
}

TEST_F(RolloutClockTest, OldTotalsOfAMemberThatHangsEndNoStep) {
  Start(Baking(5));
  internal::ConfigTotals totals;
  totals.set_selected(1);
  totals.set_applied(1);
  totals.set_had_clients(true);
  OtherMemberSays(totals);
  Pass(60);
  EXPECT_EQ(Rollout().step(), 0U);
  EXPECT_EQ(Rollout().wait(), v1::ROLLOUT_WAIT_MEMBER);
}

TEST_F(RolloutClockTest, TheClockStandsWhileManyClientsOweTheirReports) {
  JoinSeveral(10);
  StartRollout(Set({{"a", "2"}}), Baking(5));
  for (int i = 2; i < 10; ++i) Report(absl::StrCat("c", i), clients_["c0"].version);
  Pass(60);
  EXPECT_EQ(Rollout().wait(), v1::ROLLOUT_WAIT_NOT_APPLIED);
  Report("c1", clients_["c1"].version);
  Pass(12);
  EXPECT_EQ(Rollout().step(), 1U);
}

// --- Lost clients ---

v1::RolloutPlan AllowingLosses() {
  v1::RolloutPlan plan = ByLabel({"yes"});
  plan.mutable_guard()->set_max_lost_percent(100);
  return plan;
}

TEST_F(RolloutClockTest, DeparturesOutlastARestartAndHoldUpAPromotionByHand) {
  JoinSeveral(3);
  v1::RolloutPlan plan = ByLabel({"yes", "no"});
  plan.mutable_guard()->set_max_lost(1);
  Start(plan);
  clients_.erase("c1");
  clients_.erase("c2");
  Pass(3);
  EXPECT_EQ(Rollout().undecided(), 2U);
  EXPECT_THAT(std::string(Promote(/*complete=*/true).status().message()), HasSubstr("--force"));
  v1::PromoteRolloutRequest forced;
  forced.set_namespace_(kShop);
  forced.set_force(true);
  EXPECT_TRUE(Call(&Config::PromoteRollout, forced).ok());
  Restart();
  Join("c0");
  Pass(20);
  EXPECT_THAT(Rollout().reason(), HasSubstr("2 of 3 clients were lost"));
}

TEST_F(RolloutClockTest, LostClientsAreCountedBelowTheLimitToo) {
  JoinSeveral(3);
  Start(AllowingLosses());
  clients_.erase("c1");
  clients_.erase("c2");
  Pass(14);
  EXPECT_EQ(Rollout().lost(), 0U);
  Pass(6);
  EXPECT_THAT(Rollout().lost_clients(), ElementsAre("c1", "c2"));
  EXPECT_EQ(service_->health().rollouts.lost_clients, 2U);
  EXPECT_TRUE(Runs());
  Join("c1");
  Pass(4);
  EXPECT_THAT(Rollout().lost_clients(), ElementsAre("c2")) << "the same run was only cut off";
  ASSERT_TRUE(Abort().ok());
  EXPECT_EQ(Rollout().lost(), 1U);
}

TEST_F(RolloutClockTest, ClientsThatRestartAreLostOnceAndNothingAdvancesMeanwhile) {
  JoinSeveral(4);
  v1::RolloutPlan plan = Baking(5);
  plan.mutable_guard()->set_max_lost_percent(70);
  Start(plan);
  for (int run = 0; run < 5; ++run) {
    for (const char* id : {"c0", "c1", "c2"}) Join(id, absl::StrCat("run", run));
    Pass(2);
  }
  EXPECT_EQ(Rollout().wait(), v1::ROLLOUT_WAIT_DEPARTURE);
  Pass(10);
  EXPECT_EQ(Rollout().step(), 0U);
  EXPECT_EQ(Rollout().reason(),
            "guard: 3 of 4 clients were lost on release 2, and at most 70 % may be: c0, c1, c2");
}

TEST_F(RolloutClockTest, ClientsThatKeepMovingInALargeFleetDoNotHoldItUpForEver) {
  JoinSeveral(100);
  Start(Baking(10));
  for (int second = 0; second < 26; ++second) {
    clients_.erase(absl::StrCat("c", second + 3));
    Join(absl::StrCat("c", second));
    Pass(1);
  }
  EXPECT_EQ(Rollout().step(), 1U);
  EXPECT_EQ(Rollout().lost(), 0U);
}

TEST_F(RolloutClockTest, AClientThatDiesBeforeItsReportIsLost) {
  JoinSeveral(2);
  StartRollout(Set({{"a", "2"}}), Baking(5));
  Report("c0", clients_["c0"].version);
  clients_.erase("c1");
  Pass(20);
  EXPECT_THAT(Rollout().reason(), HasSubstr("1 of 2 clients were lost"));
}

TEST_F(RolloutClockTest, ClientsThatCloseReconnectOrMoveAreNotLost) {
  JoinSeveral(4);
  Start(Baking(600));
  SayClosing("c0");
  clients_.clear();
  Pass(10);
  Join("c1");
  SayClosing("c2");
  internal::ConfigTotals totals;
  totals.add_returned(RunOf("c3"));
  OtherMemberSays(totals);
  Pass(3);
  OtherMemberSays({});
  Pass(30);
  EXPECT_EQ(Rollout().lost(), 0U);
  EXPECT_TRUE(Runs());
}

TEST_F(RolloutClockTest, AMemberAnswersForTheRunsThatAnotherOneMisses) {
  Join("moved");
  Start(ByLabel({"yes"}));
  SayClosing("closed");
  internal::ConfigTotals totals;
  for (const char* id : {"moved", "closed", "dead"}) {
    internal::ConfigDeparture& departure = *totals.add_departures();
    departure.set_client(ConfigClientHash(ConfigClientKey(kShop, id)));
    departure.set_run(RunOf(id));
    departure.set_id(id);
  }
  OtherMemberSays(totals);
  Pass(30);
  EXPECT_THAT(Rollout().lost_clients(), ElementsAre("dead"));
}

TEST_F(RolloutClockTest, MoreLossesThanAMemberCanNameAtOnceAreAllCountedOnce) {
  JoinSeveral(2'100);
  Start(AllowingLosses());
  clients_.clear();
  Pass(70);
  EXPECT_EQ(Rollout().lost(), 2'100U);
}

// --- Unhealthy instances ---

TEST_F(RolloutClockTest, OnlyInstancesThatFailOnTheTargetCount) {
  for (const char* id : {"fails", "dies", "closes", "replaced", "unselected"}) SetHealth(id, true);
  SetHealth("was failing", false);
  for (const char* id : {"fails", "dies", "closes", "replaced", "was failing"}) Join(id);
  Join("unselected", "first", "no");
  v1::RolloutPlan plan = ByLabel({"yes"});
  plan.mutable_guard()->set_service("shop");
  plan.mutable_guard()->set_max_unhealthy(2);
  Start(plan);
  SetHealth("fails", false);  // The member has not looked at it yet.
  Pass(2);
  SayClosing("closes");
  for (const char* id : {"dies", "closes"}) clients_.erase(id);
  instances_.erase("replaced");
  for (const char* id : {"dies", "closes", "replaced", "unselected", "new"}) SetHealth(id, false);
  Join("new");
  Pass(3);
  EXPECT_THAT(Rollout().unhealthy_instances(), ElementsAre("dies", "fails"));
  EXPECT_TRUE(Runs());
  SetHealth("new", true);
  Pass(2);
  SetHealth("new", false);
  Pass(3);
  EXPECT_THAT(Rollout().reason(),
              HasSubstr("instances of shop became unhealthy on release 2, and at most 2 may"));
}

TEST_F(RolloutClockTest, AnUnhealthyInstanceCountsOverARestartAndOnlyAmongInstances) {
  JoinSeveral(20);
  for (const char* id : {"c0", "c1", "c2"}) SetHealth(id, true);
  v1::RolloutPlan plan = ByLabel({"yes"});
  plan.mutable_guard()->set_service("shop");
  plan.mutable_guard()->set_max_unhealthy_percent(50);
  Start(plan);
  SetHealth("c0", false);
  Pass(3);
  Restart();
  JoinSeveral(20);
  Pass(3);
  EXPECT_TRUE(Runs());
  SetHealth("c1", false);
  Pass(3);
  EXPECT_THAT(Rollout().reason(), HasSubstr("2 of 3 instances"));
}

}  // namespace
}  // namespace cairn::server
