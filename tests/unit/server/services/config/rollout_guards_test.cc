// Guards: when a rollout is aborted.
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/tables/config/config_rules.h"
#include "tests/unit/server/services/config/config_fixture.h"
#include "tests/unit/storage/mvcc/cluster_commands.h"

namespace cairn::server {
namespace {

using cairn::v1::RolloutPlan;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Pair;

// What another member says of its clients.
internal::Command TotalsOfMember99(const cairn::v1::Rollout& rollout, uint64_t selected, uint64_t applied) {
  internal::ConfigCommand said;
  said.set_namespace_(kShop);
  internal::ConfigTotals* totals = said.mutable_totals();
  totals->set_rollout(rollout.id());
  totals->set_member_id(99);
  totals->set_selected(selected);
  totals->set_applied(applied);
  return storage::CommandOf(said);
}

TEST_F(ConfigServiceTest, TheGuardAbortsWhenTooManyRejectIt) {
  MustPublish(Set({{"a", "1"}}));
  Client one, two;
  Watch(one, Identity("one", "early"));
  Watch(two, Identity("two", "early"));
  RolloutPlan plan = ByLabel({"early"});
  plan.mutable_guard()->set_max_rejected(1);
  StartRollout(Set({{"a", "2"}}), plan);
  EXPECT_TRUE(Report("one", one.version, /*rejected=*/true));
  Pass(absl::Seconds(3));
  EXPECT_EQ(Rollout().state(), cairn::v1::ROLLOUT_STATE_RUNNING);
  EXPECT_TRUE(Report("two", two.version, /*rejected=*/true));
  Pass(absl::Seconds(3));
  EXPECT_EQ(Rollout().state(), cairn::v1::ROLLOUT_STATE_ABORTED);
  EXPECT_THAT(Rollout().reason(), HasSubstr("2 of 2 clients rejected it"));
  EXPECT_THAT(one.known, ElementsAre(Pair("a", "1")));
}

TEST_F(ConfigServiceTest, TheGuardAbortsWhenTooFewHaveAppliedItInTimeAlsoOverAChangeOfLeader) {
  MustPublish(Set({{"a", "1"}}));
  Client client;
  Watch(client, Identity("one", "early"));
  RolloutPlan plan = ByLabel({"early"});
  plan.mutable_guard()->set_min_applied_percent(50);
  plan.mutable_guard()->set_within_s(20);
  StartRollout(Set({{"a", "2"}}), plan);
  Pass(absl::Seconds(12));
  client.watch.reset();
  Open();  // another leader, which knows what stands in the log
  Client again;
  Watch(again, Identity("one", "early"));
  EXPECT_EQ(Rollout().state(), cairn::v1::ROLLOUT_STATE_RUNNING);
  Pass(absl::Seconds(12));
  EXPECT_EQ(Rollout().state(), cairn::v1::ROLLOUT_STATE_ABORTED);
  EXPECT_THAT(Rollout().reason(), HasSubstr("0 of 1 clients have applied it"));
}

TEST_F(ConfigServiceTest, TheGuardAbortsWhenTooLargeAShareRejectsIt) {
  MustPublish(Set({{"a", "1"}}));
  std::vector<std::unique_ptr<Client>> clients;
  for (int i = 0; i < 4; ++i) {
    clients.push_back(std::make_unique<Client>());
    Watch(*clients.back(), Identity("c" + std::to_string(i), "early"));
  }
  RolloutPlan plan = ByLabel({"early"});
  plan.mutable_guard()->set_max_rejected_percent(25);
  StartRollout(Set({{"a", "2"}}), plan);
  EXPECT_TRUE(Report("c0", clients[0]->version, /*rejected=*/true));
  Pass(absl::Seconds(3));
  EXPECT_EQ(Rollout().state(), cairn::v1::ROLLOUT_STATE_RUNNING);
  EXPECT_TRUE(Report("c1", clients[1]->version, /*rejected=*/true));
  Pass(absl::Seconds(3));
  EXPECT_EQ(Rollout().state(), cairn::v1::ROLLOUT_STATE_ABORTED);
  EXPECT_EQ(Rollout().moved_by(), "guard");
}

// What clients do after that, as restart, is no fault of the release.
TEST_F(ConfigServiceTest, WhoHasAppliedItIsJudgedOnceInAStepAlsoOverAChangeOfLeader) {
  MustPublish(Set({{"a", "1"}}));
  Client client;
  Watch(client, Identity("one", "early"));
  RolloutPlan plan = ByLabel({"early", "late"});
  plan.mutable_guard()->set_min_applied_percent(50);
  plan.mutable_guard()->set_within_s(20);
  StartRollout(Set({{"a", "2"}}), plan);
  EXPECT_TRUE(Report("one", client.version));
  Pass(absl::Seconds(22));
  client.watch.reset();
  Pass(absl::Seconds(10));
  EXPECT_EQ(Rollout().state(), cairn::v1::ROLLOUT_STATE_RUNNING);
  Open();  // another leader, which knows what stands in the log
  Pass(absl::Seconds(30));
  EXPECT_EQ(Rollout().state(), cairn::v1::ROLLOUT_STATE_RUNNING);
  const int before = kernel_.proposals();
  Pass(absl::Seconds(10));
  EXPECT_EQ(kernel_.proposals(), before) << "there is no time to be counted any more";
  ASSERT_TRUE(Promote().ok());
  Pass(absl::Seconds(22));
  EXPECT_EQ(Rollout().state(), cairn::v1::ROLLOUT_STATE_ABORTED) << "each step has a time of its own";
}

TEST_F(ConfigServiceTest, TheGuardSeesThatTheReleaseCrashesClients) {
  MustPublish(Set({{"a", "1"}}));
  Client works, crashes;
  Watch(works, Identity("works", "early"));
  Watch(crashes, Identity("crashes", "early"));
  RolloutPlan plan = ByLabel({"early"});
  plan.mutable_guard()->set_min_applied_percent(75);
  plan.mutable_guard()->set_within_s(20);
  StartRollout(Set({{"a", "2"}}), plan);
  EXPECT_TRUE(Report("works", works.version));
  crashes.watch.reset();
  Pass(absl::Seconds(22));
  EXPECT_EQ(Rollout().state(), cairn::v1::ROLLOUT_STATE_ABORTED);
  EXPECT_EQ(Rollout().gone(), 1u);
  EXPECT_THAT(Rollout().reason(), HasSubstr("1 of 2 clients have applied it (1 sent it and gone)"));
}

TEST_F(ConfigServiceTest, WhoLeavesJustBeforeTheJudgementHasTimeToComeBack) {
  for (const bool comes_back : {true, false}) {
    MustPublish(Set({{"a", comes_back ? "1" : "3"}}));
    Client works, leaves, back;
    Watch(works, Identity("works", "early"));
    Watch(leaves, Identity("leaves", "early"));
    RolloutPlan plan = ByLabel({"early"});
    plan.mutable_guard()->set_min_applied_percent(75);
    plan.mutable_guard()->set_within_s(20);
    StartRollout(Set({{"a", "2"}}), plan);
    EXPECT_TRUE(Report("works", works.version));
    Pass(absl::Seconds(18));
    leaves.watch.reset();
    Pass(absl::Seconds(4));
    EXPECT_EQ(Rollout().state(), cairn::v1::ROLLOUT_STATE_RUNNING);
    if (comes_back) {
      Watch(back, Identity("leaves", "early"));
      EXPECT_TRUE(Report("leaves", back.version));
    }
    Pass(absl::Seconds(5));
    EXPECT_EQ(Rollout().state(),
              comes_back ? cairn::v1::ROLLOUT_STATE_RUNNING : cairn::v1::ROLLOUT_STATE_ABORTED);
    EXPECT_EQ(Abort().ok(), comes_back);
  }
}

TEST_F(ConfigServiceTest, ClientsOfTheFormerLeaderHaveTimeToComeBack) {
  for (const int within_s : {20, 2}) {
    MustPublish(Set({{"a", absl::StrCat("before ", within_s)}}));
    Client client;
    Watch(client, Identity("one", "early"));
    RolloutPlan plan = ByLabel({"early"});
    plan.mutable_guard()->set_min_applied_percent(50);
    plan.mutable_guard()->set_within_s(within_s);
    StartRollout(Set({{"a", "2"}}), plan);
    EXPECT_TRUE(Report("one", client.version));
    Pass(absl::Seconds(within_s) - absl::Seconds(1));
    client.watch.reset();
    Open();
    Pass(absl::Seconds(3));
    EXPECT_EQ(Rollout().state(), cairn::v1::ROLLOUT_STATE_RUNNING);
    Client back;
    Watch(back, Identity("one", "early"));
    EXPECT_TRUE(Report("one", back.version));
    Pass(absl::Seconds(10));
    EXPECT_EQ(Rollout().state(), cairn::v1::ROLLOUT_STATE_RUNNING);
    EXPECT_TRUE(Abort().ok());
  }
}

TEST_F(ConfigServiceTest, AStepThatBeganUnderThisLeaderIsJudgedInTime) {
  MustPublish(Set({{"a", "1"}}));
  RolloutPlan plan = ByLabel({"early"});
  plan.mutable_guard()->set_min_applied_percent(50);
  plan.mutable_guard()->set_within_s(2);
  StartRollout(Set({{"a", "2"}}), plan);
  Pass(absl::Seconds(4));
  EXPECT_EQ(Rollout().state(), cairn::v1::ROLLOUT_STATE_ABORTED);
}

TEST_F(ConfigServiceTest, ClientsOfAMemberThatRestartsStillCountInTheShareOfRejections) {
  MustPublish(Set({{"a", "1"}}));
  Client client;
  Watch(client, Identity("one", "early"));
  RolloutPlan plan = ByLabel({"early"});
  plan.mutable_guard()->set_max_rejected_percent(4);
  StartRollout(Set({{"a", "2"}}), plan);
  kernel_.set_connected({raft::NodeId(99)});
  kernel_.Propose(Caller::Anonymous(), TotalsOfMember99(Rollout(), /*selected=*/99, /*applied=*/99),
                  [](storage::Result&&) {});
  EXPECT_TRUE(Report("one", client.version, /*rejected=*/true));
  Pass(absl::Seconds(10));
  kernel_.set_connected({});
  Pass(absl::Seconds(4));
  EXPECT_EQ(Rollout().state(), cairn::v1::ROLLOUT_STATE_RUNNING);
  Pass(absl::Seconds(4));
  EXPECT_EQ(Rollout().state(), cairn::v1::ROLLOUT_STATE_ABORTED) << "they have not come back";
}

TEST_F(ConfigServiceTest, ClientsThatAMemberInQuarantineHadAreNotCountedTwice) {
  kernel_.harness().ChangeConfiguration(storage::VotersOf({storage::kSelf, 98, 99}));
  MustPublish(Set({{"a", "1"}}));
  Client client;
  Watch(client, Identity("one", "early"));
  RolloutPlan plan = ByLabel({"early"});
  plan.mutable_guard()->set_min_applied_percent(75);
  plan.mutable_guard()->set_within_s(20);
  StartRollout(Set({{"a", "2"}}), plan);
  kernel_.set_connected({raft::NodeId(99)});
  // The same client, before it came here.
  kernel_.Propose(Caller::Anonymous(), TotalsOfMember99(Rollout(), /*selected=*/1, /*applied=*/0),
                  [](storage::Result&&) {});
  kernel_.Propose(Caller::Anonymous(), storage::AlarmCommand(/*clear=*/false, 99, etcdserverpb::CORRUPT),
                  [](storage::Result&&) {});
  EXPECT_TRUE(Report("one", client.version));
  Pass(absl::Seconds(25));
  EXPECT_EQ(Rollout().state(), cairn::v1::ROLLOUT_STATE_RUNNING);
  EXPECT_EQ(Rollout().selected(), 1u);
}

TEST_F(ConfigServiceTest, AMemberThatDoesNotLeadJudgesNoGuard) {
  MustPublish(Set({{"a", "1"}}));
  Client client;
  Watch(client, Identity("one", "early"));
  RolloutPlan plan = ByLabel({"early"});
  plan.mutable_guard()->set_max_rejected(0);
  kernel_.set_leader(raft::NodeId(8));
  StartRollout(Set({{"a", "2"}}), plan);
  EXPECT_TRUE(Report("one", client.version, /*rejected=*/true));
  Pass(absl::Seconds(5));
  EXPECT_EQ(Rollout().state(), cairn::v1::ROLLOUT_STATE_RUNNING);
  EXPECT_EQ(Rollout().rejected(), 1u);
}

}  // namespace
}  // namespace cairn::server
