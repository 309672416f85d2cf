// The rules of feature level 14 in the cases that `simulate --judge rollout` does not draw.
#include "gmock/gmock.h"
#include "tests/unit/server/services/config/rollout_fixture.h"

namespace cairn::server {
namespace {

using testing::HasSubstr;

// --- Rollouts from before an upgrade ---

TEST_F(RolloutClockTest, ARolloutKeepsItsRulesThroughAnUpgrade) {
  JoinSeveral(8);
  Start(Baking(60));
  Join("c0", "second");
  Pass(20);
  EXPECT_THAT(Rollout().reason(), HasSubstr("1 of 8 clients were lost on release 2, and at most 10 %"));
}

TEST_F(RolloutClockTest, ABakeOfLevel13ForgivesOneCrashAndCompletes) {
  PublishAsEarlierRelease([](internal::ConfigPublication& publication) {
    v1::RolloutPlan plan;
    ASSERT_TRUE(plan.ParseFromString(publication.plan()));
    plan.mutable_guard()->clear_names_canaries();
    plan.mutable_guard()->set_weighs_evidence(true);
    publication.set_plan(plan.SerializeAsString());
    publication.clear_namespaces();
  });
  JoinSeveral(8);
  Start(Baking(60));
  Pass(10);
  Join("c0", "second");
  Pass(150);
  EXPECT_EQ(Rollout().state(), v1::ROLLOUT_STATE_COMPLETED);
  EXPECT_EQ(Rollout().lost(), 1U);
}

class RolloutCanariesTest : public RolloutClockTest {
 protected:
  RolloutCanariesTest() { PublishAsEarlierRelease(nullptr); }

  static v1::RolloutPlan Percentages(uint32_t bake_s) {
    v1::RolloutPlan plan;
    plan.set_bake_s(bake_s);
    return plan;
  }
  v1::RolloutPlan WithFourInstances(v1::RolloutPlan plan) {
    JoinSeveral(4);
    for (const auto& [id, client] : clients_) SetHealth(id, true);
    plan.mutable_guard()->set_service("shop");
    return plan;
  }
  // Meanwhile, all clients report what they get.
  void Live(int seconds, bool needs_restart = false) {
    for (; seconds > 0; --seconds, Pass(1)) {
      for (const auto& [id, client] : clients_) {
        v1::ReportConfigRequest request;
        request.set_namespace_(client.version.substr(0, client.version.find('@')));
        request.set_client_id(id);
        request.set_version(client.version);
        request.set_needs_restart(needs_restart && id.starts_with('c') && client.known.at("a") == "2");
        ASSERT_TRUE(Call(&Config::Report, request).ok());
      }
    }
  }
  std::vector<std::string> Canaries() {
    std::vector<std::string> ids;
    for (const auto& [id, client] : clients_) {
      if (client.known.at("a") == "2") ids.push_back(id);
    }
    return ids;
  }
  void Close(const std::string& id) {
    SayClosing(id);
    clients_.erase(id);
  }
  // Returns a client that has begun to watch, and may have no answer yet.
  Client& Launch(const std::string& id) {
    v1::ConfigClientIdentity identity = Identity(id);
    identity.set_run_id("first");
    Watch(clients_[id], identity);
    return clients_[id];
  }
  // The run has been at another member, where it got its last answer at that revision.
  void Resume(const std::string& id, int64_t revision = 1) {
    v1::WatchConfigRequest request;
    *request.mutable_client() = Identity(id, "yes");
    request.mutable_client()->set_run_id("first");
    request.set_after_revision(revision);
    Watch(clients_[id], request);
    Report(id, clients_[id].version);
  }
  bool IsCompleted() { return Rollout().state() == v1::ROLLOUT_STATE_COMPLETED; }
};

// --- Canaries ---

TEST_F(RolloutCanariesTest, TheHealthyClientBecomesTheCanaryAndTheStatusNamesIt) {
  const v1::RolloutPlan plan = WithFourInstances(Percentages(60));
  for (const char* id : {"c0", "c1", "c3"}) SetHealth(id, false);
  Start(plan);
  Live(6);
  EXPECT_THAT(Canaries(), testing::ElementsAre("c2"));
  ASSERT_EQ(Rollout().canaries_size(), 1);
  EXPECT_EQ(Rollout().canaries(0).id(), "c2");
  Restart();
  EXPECT_EQ(Effective(Identity("c2")).at("a"), "2") << "the name is stored";
  ASSERT_TRUE(Abort().ok());
  Start(Percentages(60));
  EXPECT_EQ(Effective(Identity("c2")).at("a"), "1") << "and ends with its rollout";
}

TEST_F(RolloutCanariesTest, NamespacesOfOneClientShareAStep) {
  for (int child = 0; child < 30; ++child) {
    v1::WatchConfigRequest request;
    request.set_namespace_(absl::StrCat("acme/prod/host", child));
    MustPublish(WithParents({}, {{kShop, 0}}), request.namespace_());
    *request.mutable_client() = Identity(absl::StrCat("h", child));
    Watch(clients_[request.client().id()], request);
  }
  Live(30);
  StartRollout(Set({{"a", "2"}}), Percentages(20));
  Live(8);
  EXPECT_EQ(Canaries().size(), 3U);
  Live(25);
  EXPECT_EQ(Canaries().size(), 15U);
  Live(55);
  EXPECT_TRUE(IsCompleted()) << Rollout().ShortDebugString();
}

TEST_F(RolloutCanariesTest, AStartGetsTheBaseIfItsClaimIsNotCommitted) {
  JoinSeveral(4);
  Pass(70);
  Start(Percentages(60));
  Live(6);
  Close(Canaries().at(0));
  Live(5);
  kernel_.set_leader(raft::NodeId());
  EXPECT_EQ(Launch("without a leader").release, 1U);
  kernel_.set_leader(kernel_.self());
  kernel_.set_failure(ClientError::kNoLeader);
  const Client& slow = Launch("slow");
  Pass(1);
  EXPECT_EQ(slow.release, 0U);
  Pass(2);
  EXPECT_EQ(slow.release, 1U);
}

TEST_F(RolloutCanariesTest, TheLogGivesOnePlaceToOneClient) {
  JoinSeveral(4);
  Pass(70);
  Start(Percentages(60));
  Live(6);
  Close(Canaries().at(0));
  Live(5);
  internal::ConfigCommand claim, outdated;
  claim.mutable_claim_place()->set_rollout(Rollout().id());
  claim.mutable_claim_place()->set_group(ConfigGroupHash(kShop));
  for (const char* id : {"first", "second"}) {
    claim.mutable_claim_place()->set_name(CanaryName(ConfigGroupHash(kShop), id));
    ASSERT_EQ(Propose(claim), ClientError::kOk);
  }
  outdated.mutable_canaries()->set_rollout(Rollout().id());
  outdated.mutable_canaries()->set_serial(2);
  ASSERT_EQ(Propose(outdated), ClientError::kOk);
  EXPECT_EQ(Effective(Identity("first")).at("a"), "2");
  EXPECT_EQ(Effective(Identity("second")).at("a"), "1");
}

// --- Restarts ---

TEST_F(RolloutCanariesTest, ClientsThatNeedARestartHoldTheStepWithoutADeadline) {
  JoinSeveral(3);
  Pass(30);
  v1::RolloutPlan plan = Percentages(20);
  plan.set_deadline_s(100);
  Start(plan);
  Live(15, /*needs_restart=*/true);
  EXPECT_FALSE(Rollout().awaits_restart()) << "a supervisor may still restart the canary";
  Live(1000, /*needs_restart=*/true);
  EXPECT_EQ(Rollout().step(), 0U);
  EXPECT_TRUE(Rollout().awaits_restart()) << Rollout().ShortDebugString();
  EXPECT_FALSE(Rollout().has_deadline_in_s());

  EXPECT_EQ(Launch("new").release, 2U);
  Live(5, /*needs_restart=*/true);
  EXPECT_FALSE(Rollout().awaits_restart());
  Live(80, /*needs_restart=*/true);
  EXPECT_TRUE(IsCompleted());
  EXPECT_EQ(Rollout().reason(), "");
}

TEST_F(RolloutCanariesTest, APromotionEndsTheWaitForARestartAndTheStatusKeepsWhy) {
  JoinSeveral(3);
  Pass(30);
  Start(Percentages(20));
  Live(40, /*needs_restart=*/true);
  const std::vector<std::string> canaries = Canaries();
  ASSERT_TRUE(Promote(/*complete=*/true).ok());
  EXPECT_THAT(Rollout().reason(), HasSubstr("promoted by hand, although the release is unproven"));
  ASSERT_EQ(Rollout().canaries_size(), 1);
  EXPECT_THAT(canaries, testing::ElementsAre(Rollout().canaries(0).id()));
}

TEST_F(RolloutCanariesTest, ARepairWaitsForNoRestart) {
  JoinSeveral(3);
  Pass(70);
  v1::RolloutPlan plan = Percentages(20);
  plan.set_repair(true);
  plan.set_requires_restart(true);
  Start(plan);
  Live(90, /*needs_restart=*/true);
  EXPECT_TRUE(IsCompleted());
  EXPECT_THAT(Rollout().reason(), HasSubstr("the repair is unproven"));
}

TEST_F(RolloutCanariesTest, AnAbortedRolloutNamesTheCanaryThatHasCrashed) {
  JoinSeveral(4);
  Pass(70);
  Start(Percentages(60));
  while (Canaries().empty()) Live(1);
  Live(2);
  const std::string canary = Canaries().at(0);
  clients_.erase(canary);
  Live(30);
  ASSERT_EQ(Rollout().state(), v1::ROLLOUT_STATE_ABORTED);
  ASSERT_EQ(Rollout().canaries_size(), 1);
  EXPECT_EQ(Rollout().canaries(0).id(), canary);
}

TEST_F(RolloutCanariesTest, APlanCanDemandARestart) {
  JoinSeveral(3);
  Pass(30);
  v1::RolloutPlan plan = Percentages(20);
  plan.set_requires_restart(true);
  Start(plan);
  Live(90, /*needs_restart=*/true);
  EXPECT_EQ(Rollout().step(), 0U);
  EXPECT_THAT(Rollout().concern(), HasSubstr("no canary has restarted"));
  EXPECT_TRUE(Rollout().has_deadline_in_s());
  EXPECT_FALSE(Rollout().awaits_restart());
  EXPECT_EQ(Launch("new").release, 2U);
  Live(80, /*needs_restart=*/true);
  EXPECT_TRUE(IsCompleted());
  EXPECT_EQ(Rollout().reason(), "");
}

// --- Deadlines and repairs ---

TEST_F(RolloutCanariesTest, ADeadlineOutlastsANewLeaderAndStandsInAPause) {
  Start(Percentages(20));
  Pass(400);
  Restart();
  ASSERT_TRUE(Pause().ok());
  Pass(1000);
  ASSERT_TRUE(Pause(/*resume=*/true).ok());
  Pass(240);
  EXPECT_THAT(Rollout().deadline_in_s(), testing::AllOf(testing::Gt(0U), testing::Lt(90U)));
  Pass(60);
  EXPECT_THAT(Rollout().reason(), HasSubstr("step 1 did not end within 11m: no client"));
}

TEST_F(RolloutCanariesTest, AStepThatWaitsForAPersonHasOnlyTheUsersDeadline) {
  Join("one", "first", "no");
  for (v1::RolloutPlan plan : {Baking(20), ByLabel({"yes"})}) {
    Start(plan);
    Pass(100);
    const int proposals = kernel_.proposals();
    Pass(2000);
    EXPECT_EQ(kernel_.proposals(), proposals) << "a rollout that waits for a person writes nothing";
    ASSERT_TRUE(Abort().ok());
    plan.set_deadline_s(100);
    Start(plan);
    Pass(95);
    EXPECT_TRUE(Runs());
    Pass(10);
    EXPECT_THAT(Rollout().reason(), HasSubstr("did not end within 1m40s"));
  }
}

TEST_F(RolloutCanariesTest, ARepairCompletesAtItsDeadline) {
  JoinSeveral(3);
  Pass(70);
  v1::RolloutPlan plan = Baking(20);
  (*plan.mutable_steps(0)->mutable_selectors(0)->mutable_labels())["canary"] = "nobody";
  plan.set_repair(true);
  Start(plan);
  Pass(650);
  EXPECT_TRUE(Runs());
  Pass(20);
  EXPECT_TRUE(IsCompleted());
  EXPECT_THAT(Rollout().reason(), HasSubstr("the repair is unproven"));
}

TEST_F(RolloutCanariesTest, ARepairNeedsNoInstanceButClientsOfUnknownAgeKeepItsGuard) {
  v1::RolloutPlan plan = Percentages(20);
  plan.set_repair(true);
  plan.mutable_guard()->set_service("shop");
  v1::WatchConfigRequest resumed;
  *resumed.mutable_client() = Identity("moved");
  resumed.set_after_revision(1);
  Watch(clients_["moved"], resumed);
  Start(plan);
  Live(10);
  ASSERT_TRUE(Abort().ok());
  clients_.clear();
  Start(plan);
  Pass(3);
  EXPECT_TRUE(IsCompleted());
}

TEST_F(RolloutCanariesTest, ARepairCompletesWhenClientsThatWereDownCrashAgain) {
  JoinSeveral(1);
  Pass(70);
  v1::RolloutPlan plan = Percentages(600);
  plan.set_repair(true);
  Start(plan);
  Live(20);
  ASSERT_TRUE(Runs());
  for (const char* id : {"first", "second"}) Launch(id);
  Live(3);
  for (const char* id : {"first", "second"}) clients_.erase(id);
  Live(25);
  EXPECT_TRUE(IsCompleted());
}

// --- Days that only look bad ---

TEST_F(RolloutCanariesTest, AClientThatWasUnhealthyBeforeAbortsNothingAfterAMembersRestart) {
  const v1::RolloutPlan plan = WithFourInstances(Baking(90));
  SetHealth("c0", false);
  Pass(100);
  Start(plan);
  Pass(20);
  Restart();
  for (const char* id : {"c0", "c1", "c2", "c3"}) Resume(id);
  Pass(230);
  EXPECT_TRUE(IsCompleted()) << Rollout().reason();
}

TEST_F(RolloutCanariesTest, ClientsThatStartLaterAddNothingToTheSizeByMoving) {
  JoinSeveral(2);
  Pass(130);
  Start(Baking(120));
  Pass(10);
  Restart();
  for (int i = 0; i < 7; ++i) Resume(absl::StrCat("c", i));
  Pass(20);
  for (int i = 2; i < 7; ++i) Close(absl::StrCat("c", i));
  Pass(280);
  EXPECT_TRUE(IsCompleted()) << Rollout().reason();
}

TEST_F(RolloutCanariesTest, AChildThatPinsItsParentIsNoLongerJudged) {
  v1::WatchConfigRequest request;
  request.set_namespace_("acme/prod/child");
  MustPublish(WithParents({}, {{kShop, 0}}), request.namespace_());
  *request.mutable_client() = Identity("child", "yes");
  Watch(clients_["child"], request);
  JoinSeveral(1);
  Live(40);
  StartRollout(Set({{"a", "2"}}), Baking(30));
  Live(10);
  MustPublish(WithParents({}, {{kShop, 1}}), request.namespace_());
  Live(80);
  EXPECT_TRUE(IsCompleted());
}

TEST_F(RolloutCanariesTest, TheTimeToApplyBeginsWhenTheCanariesAreNamed) {
  JoinSeveral(4);
  v1::RolloutPlan plan = Percentages(4);
  plan.mutable_guard()->set_min_applied_percent(90);
  plan.mutable_guard()->set_within_s(3);
  Start(plan);
  Live(50);
  EXPECT_TRUE(IsCompleted()) << Rollout().reason();
}

// --- Harm ---

// The parameter is the time after the rollout's start, in seconds. The leader stores the first counts only
// after a few of them.
class RolloutEarlyExitTest : public RolloutCanariesTest, public testing::WithParamInterface<int> {};
INSTANTIATE_TEST_SUITE_P(Seconds, RolloutEarlyExitTest, testing::Range(0, 6));

TEST_P(RolloutEarlyExitTest, ClientsThatExitAreMissed) {
  JoinSeveral(4);
  Pass(20);
  Start(Baking(10));
  Pass(GetParam());
  for (int i = 0; i < 4; ++i) Close(absl::StrCat("c", i));
  Pass(200);
  EXPECT_THAT(Rollout().reason(), HasSubstr("4 of 4 clients have left"));
}

TEST_P(RolloutEarlyExitTest, ClientsThatExitAreMissedIfAnotherMemberCountsFirst) {
  JoinSeveral(3);
  Pass(20);
  internal::ConfigTotals totals;
  internal::ConfigRunCounts& counts = *totals.add_namespaces();
  counts.set_group(ConfigGroupHash(kShop));
  counts.set_clients(1);
  counts.set_steady(1);
  queries_.answers[QueryKind::kConfigCounts] = totals.SerializeAsString();
  Start(Baking(10));
  counts.set_canaries(1);
  OtherMemberSays(totals);
  Pass(GetParam());
  for (int i = 0; i < 3; ++i) Close(absl::StrCat("c", i));
  Pass(200);
  EXPECT_THAT(Rollout().reason(), HasSubstr("3 of 4 clients have left"));
}

TEST_F(RolloutCanariesTest, ClientsThatExitAreMissedIfTheLeaderIsLostBeforeItsFirstLook) {
  JoinSeveral(4);
  Pass(20);
  Start(Baking(10));
  Restart();
  for (int i = 0; i < 4; ++i) Resume(absl::StrCat("c", i), Rollout().id());
  for (int i = 0; i < 4; ++i) Close(absl::StrCat("c", i));
  Pass(200);
  EXPECT_THAT(Rollout().reason(), HasSubstr("4 of 4 clients have left"));
}

TEST_P(RolloutEarlyExitTest, AClientIsMissedIfItsFirstMemberHasStoppedWithoutACount) {
  Start(Baking(10));
  Pass(1 + GetParam());
  Resume("c0");
  Pass(4);
  Close("c0");
  Pass(200);
  EXPECT_FALSE(IsCompleted()) << Rollout().ShortDebugString();
}

TEST_F(RolloutCanariesTest, JobsNeedNoProofAlthoughOneOfThemHasReconnected) {
  Start(Baking(60));
  for (int job = 0; job < 30; ++job) {
    const std::string id = absl::StrCat("job", job);
    job == 5 ? Resume(id, Rollout().id()) : Join(id);
    Pass(5);
    if (IsCompleted()) break;
    Close(id);
  }
  EXPECT_TRUE(IsCompleted()) << Rollout().ShortDebugString();
}

TEST_P(RolloutEarlyExitTest, WorkersThatShareAnIdCanBeReplaced) {
  const auto start_workers = [this](const std::string& generation) {
    for (const char* number : {"1", "2", "3"}) {
      v1::ConfigClientIdentity identity = Identity("host", "yes");
      identity.set_run_id(generation + number);
      Watch(clients_[generation + number], identity);
      Report("host", clients_[generation + number].version);
    }
  };
  start_workers("old");
  Pass(20);
  StartRollout(Set({{"a", "2"}}), Baking(10));
  Report("host", clients_["old1"].version);
  Pass(GetParam());
  start_workers("new");
  for (const char* run_id : {"old1", "old2", "old3"}) {
    SayClosing("host", run_id);
    clients_.erase(run_id);
  }
  Pass(60);
  EXPECT_TRUE(IsCompleted()) << Rollout().ShortDebugString();
}

TEST_P(RolloutEarlyExitTest, APlanThatDemandsARestartWaitsForASlowOne) {
  JoinSeveral(1);
  Pass(20);
  v1::RolloutPlan plan = Baking(10);
  plan.set_requires_restart(true);
  StartRollout(Set({{"a", "2"}}), plan);
  Live(GetParam(), /*needs_restart=*/true);
  Close("c0");
  Pass(60);
  ASSERT_TRUE(Runs()) << Rollout().ShortDebugString();
  Join("c0", "second");
  Pass(30);
  EXPECT_TRUE(IsCompleted()) << Rollout().ShortDebugString();
  EXPECT_EQ(Rollout().reason(), "");
}

TEST_F(RolloutCanariesTest, ACutConnectionExcusesNoCrashAtAStart) {
  Join("canary");
  for (const bool is_back : {false, true}) {
    for (const char* id : {"first", "second", "third"}) Join(id, "first", "no");
    if (!is_back) Start(Baking(600));
    Pass(10);
  }
  for (int run = 0; run < 4; ++run, Pass(10)) Join("canary", absl::StrCat(run));
  Pass(15);
  EXPECT_THAT(Rollout().reason(), HasSubstr("starts on release 2 were lost"));
}

TEST_F(RolloutCanariesTest, AUsersLimitAbortsAtOnceAndToleratesWhatIsBelowIt) {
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

TEST_F(RolloutCanariesTest, AYoungServiceThatDiesOutDoesNotComplete) {
  JoinSeveral(1);
  Start(Baking(60));
  Pass(10);
  clients_.clear();
  Pass(800);
  EXPECT_THAT(Rollout().reason(), HasSubstr("step 1 did not end"));
}

TEST_F(RolloutCanariesTest, ADrainOnlyHoldsTheStep) {
  const v1::RolloutPlan plan = WithFourInstances(Baking(30));
  Start(plan);
  Pass(5);
  instances_["c0"] = {.is_by_hand = true};
  Pass(200);
  EXPECT_EQ(Rollout().step(), 0U);
  EXPECT_THAT(Rollout().concern(), HasSubstr("draining: c0"));
  SetHealth("c0", true);
  Pass(70);
  EXPECT_TRUE(IsCompleted());
}

TEST_F(RolloutCanariesTest, StartsThatNeverRegisterProveNothing) {
  const v1::RolloutPlan plan = WithFourInstances(Baking(30));
  Pass(40);
  Start(plan);
  Pass(5);
  for (int i = 0; i < 4; ++i) {
    Close(absl::StrCat("c", i));
    Join(absl::StrCat("new", i));
  }
  Pass(200);
  EXPECT_THAT(Rollout().concern(), HasSubstr("4 without an instance"));
}

TEST_F(RolloutCanariesTest, ClientsThatWereOnlyCutOffHaveNotCrashed) {
  JoinSeveral(4);
  Pass(70);
  Start(Baking(60));
  Pass(10);
  clients_.clear();
  Pass(40);
  ASSERT_EQ(Rollout().lost(), 4U);
  JoinSeveral(4);
  Pass(5);
  Close("c0");
  Close("c1");
  Pass(200);
  EXPECT_TRUE(IsCompleted()) << Rollout().ShortDebugString();
}

TEST_F(RolloutCanariesTest, InstancesThatWereNeverHealthyHoldTheStepOnlyAboveAUsersLimit) {
  v1::RolloutPlan plan = WithFourInstances(Baking(30));
  plan.mutable_guard()->set_max_unhealthy(1);
  Start(plan);
  for (const char* id : {"first", "second"}) {
    SetHealth(id, false);
    Join(id);
    Pass(45);
  }
  EXPECT_EQ(Rollout().step(), 1U);
  EXPECT_THAT(Rollout().concern(), HasSubstr("2 of 6 canaries are unhealthy"));
}

TEST_F(RolloutCanariesTest, ARunKeepsItsAgeWhenItReconnects) {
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

TEST_F(RolloutCanariesTest, MoreDeathsThanTheListOfCrashesHoldsAreAllCounted) {
  JoinSeveral(2'500);
  Pass(40);
  Start(Baking(30));
  Pass(10);
  clients_.erase(clients_.begin(), std::next(clients_.begin(), 1'200));
  Pass(240);
  EXPECT_THAT(Rollout().reason(), HasSubstr("1200 of 2500 clients were lost"));
}

}  // namespace
}  // namespace cairn::server
