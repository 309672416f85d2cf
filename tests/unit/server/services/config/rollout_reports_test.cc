// What clients say of a rollout, and how it is counted.
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/tables/config/config_rules.h"
#include "tests/unit/server/services/config/config_fixture.h"

namespace cairn::server {
namespace {

using cairn::v1::RolloutPlan;
using testing::Each;
using testing::ElementsAre;
using testing::IsEmpty;
using testing::Pair;

TEST_F(ConfigServiceTest, ReportsAreCountedLiveAndSilentClientsAreNotTakenForApplied) {
  MustPublish(Set({{"a", "1"}}));
  std::vector<std::unique_ptr<Client>> clients;
  for (int i = 0; i < 4; ++i) {
    clients.push_back(std::make_unique<Client>());
    Watch(*clients.back(), Identity("c" + std::to_string(i), i < 3 ? "early" : ""));
  }
  StartRollout(Set({{"a", "2"}}), ByLabel({"early"}));
  EXPECT_TRUE(Report("c0", clients[0]->version));
  EXPECT_TRUE(Report("c1", clients[1]->version, /*rejected=*/true));
  EXPECT_FALSE(Report("c2", "acme/prod/shop@1")) << "it was sent another since";
  EXPECT_FALSE(Report("nobody", clients[0]->version));
  Pass(absl::Seconds(2));
  const cairn::v1::Rollout rollout = Rollout();
  EXPECT_EQ(rollout.selected(), 3u);
  EXPECT_EQ(rollout.applied(), 1u);
  EXPECT_EQ(rollout.rejected(), 1u);
  EXPECT_THAT(rollout.rejections(), ElementsAre("c1: port taken"));
}

TEST_F(ConfigServiceTest, ClientsOfChildrenThatGetAParentsTargetAreCounted) {
  constexpr char kPinned[] = "acme/prod/pinned";
  MustPublish(Set({{"a", "1"}}), kBase);
  MustPublish(WithParents({}, {{kBase, 0}}));
  MustPublish(WithParents({}, {{kBase, 1}}), kPinned);
  Client child, silent, not_selected, pinned, own;
  cairn::v1::WatchConfigRequest request;
  Watch(child, Identity("child", "early"));
  Watch(silent, Identity("silent", "early"));
  Watch(not_selected, Identity("other"));
  *request.mutable_client() = Identity("pinned", "early");
  request.set_namespace_(kPinned);
  Watch(pinned, request);
  *request.mutable_client() = Identity("own", "early");
  request.set_namespace_(kBase);
  Watch(own, request);
  RolloutPlan plan = ByLabel({"early"});
  plan.mutable_guard()->set_max_rejected(0);
  StartRollout(Set({{"a", "2"}}), plan, kBase);
  EXPECT_TRUE(Report("child", child.version));
  Pass(absl::Seconds(2));
  EXPECT_EQ(Rollout(kBase).selected(), 3u) << "who has pinned another release has no part in it";
  EXPECT_EQ(Rollout(kBase).applied(), 1u);
  EXPECT_TRUE(Report("silent", silent.version, /*rejected=*/true));
  Pass(absl::Seconds(2));
  EXPECT_EQ(Rollout(kBase).state(), cairn::v1::ROLLOUT_STATE_ABORTED);
  EXPECT_THAT(Rollout(kBase).rejections(), ElementsAre("silent of acme/prod/shop: port taken"));
  EXPECT_THAT(child.known, ElementsAre(Pair("a", "1")));
}

TEST_F(ConfigServiceTest, AClientThatAppliedItAndVanishesIsNotCountedButOneThatRejectedIt) {
  MustPublish(Set({{"a", "1"}}));
  Client applied, rejected;
  Watch(applied, Identity("applied", "early"));
  Watch(rejected, Identity("rejected", "early"));
  RolloutPlan plan = ByLabel({"early"});
  plan.mutable_guard()->set_max_rejected(1);
  StartRollout(Set({{"a", "2"}}), plan);
  EXPECT_TRUE(Report("applied", applied.version));
  EXPECT_TRUE(Report("rejected", rejected.version, /*rejected=*/true));
  for (Client* client : {&applied, &rejected}) client->watch.reset();
  Pass(absl::Seconds(2));
  EXPECT_EQ(Rollout().selected(), 1u);
  EXPECT_EQ(Rollout().applied(), 0u);
  EXPECT_EQ(Rollout().rejected(), 1u);
  // It is started again, as services are that end: the same one, until it says otherwise.
  Client back;
  Watch(back, Identity("rejected", "early"));
  Pass(absl::Seconds(2));
  EXPECT_EQ(Rollout().selected(), 1u);
  EXPECT_EQ(Rollout().rejected(), 1u);
  EXPECT_TRUE(Report("rejected", back.version, /*rejected=*/true));
  Pass(absl::Seconds(2));
  EXPECT_EQ(Rollout().rejected(), 1u);
  EXPECT_EQ(Rollout().state(), cairn::v1::ROLLOUT_STATE_RUNNING);
  EXPECT_TRUE(Report("rejected", back.version));
  Pass(absl::Seconds(2));
  EXPECT_EQ(Rollout().applied(), 1u);
  EXPECT_EQ(Rollout().rejected(), 0u);
}

// As clients do that crash on it.
TEST_F(ConfigServiceTest, AClientThatIsSentTheTargetAndVanishesWithoutAWordIsShownApart) {
  MustPublish(Set({{"a", "1"}}));
  Client stays, crashes;
  Watch(stays, Identity("stays", "early"));
  Watch(crashes, Identity("crashes", "early"));
  StartRollout(Set({{"a", "2"}}), ByLabel({"early", "late"}));
  crashes.watch.reset();
  Pass(absl::Seconds(3));
  EXPECT_EQ(Rollout().selected(), 1u) << "it may only have lost its connection";
  EXPECT_EQ(Rollout().gone(), 0u);
  Pass(absl::Seconds(4));
  EXPECT_EQ(Rollout().selected(), 2u);
  EXPECT_EQ(Rollout().gone(), 1u);
  EXPECT_EQ(Rollout().applied(), 0u);
  // It is started again, and crashes again.
  Client again;
  Watch(again, Identity("crashes", "early"));
  Pass(absl::Seconds(2));
  EXPECT_EQ(Rollout().selected(), 2u);
  EXPECT_EQ(Rollout().gone(), 0u);
  again.watch.reset();
  Pass(absl::Seconds(2));
  EXPECT_EQ(Rollout().gone(), 1u);
  // Each step is judged by itself.
  ASSERT_TRUE(Promote().ok());
  Pass(absl::Seconds(7));
  EXPECT_EQ(Rollout().selected(), 1u);
  EXPECT_EQ(Rollout().gone(), 0u);
}

TEST_F(ConfigServiceTest, WhoReportsOrWasNeverSentTheTargetIsNotGone) {
  MustPublish(Set({{"a", "1"}}));
  Client slow, reports, other;
  slow.takes = false;  // after what it is sent first
  Watch(slow, Identity("slow", "early"));
  Watch(reports, Identity("reports", "early"));
  Watch(other, Identity("other"));
  StartRollout(Set({{"a", "2"}}), ByLabel({"early"}));
  reports.watch.reset();
  Client back;
  Watch(back, Identity("reports", "early"));
  EXPECT_TRUE(Report("reports", back.version));
  for (Client* client : {&slow, &back, &other}) client->watch.reset();
  Pass(absl::Seconds(7));
  EXPECT_EQ(Rollout().selected(), 0u);
  EXPECT_EQ(Rollout().gone(), 0u);
}

TEST_F(ConfigServiceTest, AClientThatWatchesElsewhereByNowIsNotGone) {
  MustPublish(Set({{"a", "1"}}));
  Client moves, comes;
  Watch(moves, Identity("moves", "early"));
  Watch(comes, Identity("comes", "early"));
  const int64_t id = StartRollout(Set({{"a", "2"}}), ByLabel({"early"})).rollout().id();
  queries_.asked.clear();  // The start asks all members for their fetchers.
  moves.watch.reset();
  Pass(absl::Seconds(2));
  cairn::v1::ReportConfigRequest there;  // another member says so; nothing of what the client runs on
  there.set_namespace_(kShop);
  there.set_client_id("moves");
  queries_.handlers[QueryKind::kConfigTakeBack](there.SerializeAsString());
  Pass(absl::Seconds(5));
  EXPECT_EQ(Rollout().selected(), 1u);
  EXPECT_EQ(Rollout().gone(), 0u);
  // The other way round: member 99 lacks one that is here.
  kernel_.set_leader(raft::NodeId(8));  // which reaches that member, as far as this one knows
  internal::ConfigCommand said;
  said.set_namespace_(kShop);
  said.mutable_totals()->set_rollout(id);
  said.mutable_totals()->set_member_id(99);
  said.mutable_totals()->add_leaving(ConfigClientHash(ConfigClientKey(kShop, "comes")));
  kernel_.Propose(Caller::Anonymous(), storage::CommandOf(said), [](const auto&) {});
  Pass(absl::Seconds(1));
  EXPECT_THAT(queries_.asked, ElementsAre(99u));
}

TEST_F(ConfigServiceTest, ARejectionIsTakenBackWhereverTheClientIsByThen) {
  MustPublish(Set({{"a", "1"}}));
  Client client;
  Watch(client, Identity("one", "early"));
  const int64_t id = StartRollout(Set({{"a", "2"}}), AllowingRejections(ByLabel({"early"}))).rollout().id();
  queries_.asked.clear();  // The start asks all members for their fetchers.
  EXPECT_TRUE(Report("one", client.version, /*rejected=*/true));
  client.watch.reset();
  Pass(absl::Seconds(2));
  EXPECT_EQ(Rollout().rejected(), 1u);
  // Another member, to which it went, hands its report on.
  cairn::v1::ReportConfigRequest report;
  report.set_namespace_(kShop);
  report.set_client_id("one");
  report.set_version("acme/prod/shop@1");
  queries_.handlers[QueryKind::kConfigReport](report.SerializeAsString());
  Pass(absl::Seconds(2));
  EXPECT_EQ(Rollout().rejected(), 1u) << "that was the base";
  report.set_version("acme/prod/shop@2");
  queries_.handlers[QueryKind::kConfigReport](report.SerializeAsString());
  Pass(absl::Seconds(2));
  EXPECT_EQ(Rollout().rejected(), 0u);
  EXPECT_EQ(Rollout().selected(), 0u);
  // The other way round: the client was at member 99 when it rejected it.
  Client back;
  Watch(back, Identity("one", "early"));
  kernel_.set_leader(raft::NodeId(8));  // which reaches that member, as far as this one knows
  internal::ConfigCommand said;
  said.set_namespace_(kShop);
  internal::ConfigTotals* totals = said.mutable_totals();
  totals->set_rollout(id);
  totals->set_member_id(99);
  totals->set_selected(1);
  totals->set_rejected(1);
  totals->add_rejected_by(ConfigClientHash(ConfigClientKey(kShop, "one")));
  kernel_.Propose(Caller::Anonymous(), storage::CommandOf(said), [](const auto&) {});
  EXPECT_TRUE(Report("one", back.version, /*rejected=*/true));
  Pass(absl::Seconds(2));
  EXPECT_EQ(Rollout().rejected(), 1u) << "one client, though two members name it";
  EXPECT_EQ(Rollout().selected(), 1u);
  EXPECT_THAT(queries_.asked, IsEmpty());
  EXPECT_TRUE(Report("one", back.version));
  Pass(absl::Seconds(1));
  EXPECT_THAT(queries_.asked, ElementsAre(99u));
}

// The other member heard of it late, or could not be asked just then.
TEST_F(ConfigServiceTest, ARejectionElsewhereIsTakenBackAsLongAsItStands) {
  MustPublish(Set({{"a", "1"}}));
  Client client;
  Watch(client, Identity("one", "early"));
  const int64_t id = StartRollout(Set({{"a", "2"}}), ByLabel({"early"})).rollout().id();
  queries_.asked.clear();  // The start asks all members for their fetchers.
  EXPECT_TRUE(Report("one", client.version));
  kernel_.set_leader(raft::NodeId(8));  // which reaches member 99, as far as this one knows
  const auto say = [&](uint32_t rejected) {
    internal::ConfigCommand said;
    said.set_namespace_(kShop);
    internal::ConfigTotals* totals = said.mutable_totals();
    totals->set_rollout(id);
    totals->set_member_id(99);
    totals->set_selected(rejected);
    totals->set_rejected(rejected);
    if (rejected > 0) totals->add_rejected_by(ConfigClientHash(ConfigClientKey(kShop, "one")));
    kernel_.Propose(Caller::Anonymous(), storage::CommandOf(said), [](const auto&) {});
  };
  say(1);
  Pass(absl::Seconds(5));
  EXPECT_GE(queries_.asked.size(), 2u);
  EXPECT_THAT(queries_.asked, Each(99u));
  say(0);
  Pass(absl::Seconds(1));
  queries_.asked.clear();
  Pass(absl::Seconds(5));
  EXPECT_THAT(queries_.asked, IsEmpty());
}

TEST_F(ConfigServiceTest, ARejectionIsChargedToWhatChangedAndNotToWhatTheClientRanOn) {
  MustPublish(Set({{"a", "1"}}), kBase);
  MustPublish(WithParents({}, {{kBase, 0}}));
  Client client;
  Watch(client, Identity("one", "early"));
  RolloutPlan plan = ByLabel({"early"});
  plan.mutable_guard()->set_max_rejected(0);
  StartRollout(Set({{"a", "2"}}), plan, kBase);
  EXPECT_TRUE(Report("one", client.version));
  MustPublish(Set({{"port", "none"}}));
  Pass(absl::Seconds(2));
  EXPECT_EQ(Rollout(kBase).applied(), 1u) << "the parent's target is as good as it was";
  EXPECT_TRUE(Report("one", client.version, /*rejected=*/true));
  Pass(absl::Seconds(2));
  EXPECT_EQ(Rollout(kBase).applied(), 1u);
  EXPECT_EQ(Rollout(kBase).rejected(), 0u);
  // It ends of that, and is started again.
  client.watch.reset();
  Client back;
  Watch(back, Identity("one", "early"));
  EXPECT_TRUE(Report("one", back.version, /*rejected=*/true));
  Pass(absl::Seconds(2));
  EXPECT_EQ(Rollout(kBase).rejected(), 0u);
  EXPECT_EQ(Rollout(kBase).state(), cairn::v1::ROLLOUT_STATE_RUNNING);
}

TEST_F(ConfigServiceTest, AClientMayFindOutLateThatItCannotRunOnIt) {
  MustPublish(Set({{"a", "1"}}));
  Client client;
  Watch(client, Identity("one", "early"));
  StartRollout(Set({{"a", "2"}}), ByLabel({"early"}));
  EXPECT_TRUE(Report("one", client.version));
  Pass(absl::Seconds(2));
  EXPECT_EQ(Rollout().applied(), 1u);
  EXPECT_TRUE(Report("one", client.version, /*rejected=*/true));
  Pass(absl::Seconds(2));
  EXPECT_EQ(Rollout().applied(), 0u);
  EXPECT_EQ(Rollout().rejected(), 1u);
}

TEST_F(ConfigServiceTest, TotalsGoThroughTheLogAtMostOnceASecondAndOnlyWhenTheyChange) {
  MustPublish(Set({{"a", "1"}}));
  std::vector<std::unique_ptr<Client>> clients;
  for (int i = 0; i < 50; ++i) {
    clients.push_back(std::make_unique<Client>());
    Watch(*clients.back(), Identity("c" + std::to_string(i), "early"));
  }
  StartRollout(Set({{"a", "2"}}), ByLabel({"early"}));
  const int before = kernel_.proposals();
  for (int i = 0; i < 50; ++i) EXPECT_TRUE(Report("c" + std::to_string(i), clients[i]->version));
  EXPECT_EQ(kernel_.proposals(), before);
  Pass(absl::Seconds(1));
  EXPECT_LE(kernel_.proposals(), before + 2) << "the member's totals, and the leader's progress";
  EXPECT_EQ(Rollout().applied(), 50u);
  Pass(absl::Seconds(70));  // The counts change when the clients have been healthy for a minute.
  const int at_rest = kernel_.proposals();
  EXPECT_LT(at_rest, before + 15);
  Pass(absl::Seconds(600));
  EXPECT_EQ(kernel_.proposals(), at_rest);
}

// Its clients have gone on to others: they would be counted twice.
TEST_F(ConfigServiceTest, WhatAMemberSaidWhomTheLeaderDoesNotReachIsForgotten) {
  MustPublish(Set({{"a", "1"}}));
  Client client;
  Watch(client, Identity("one", "early"));
  const int64_t id = StartRollout(Set({{"a", "2"}}), ByLabel({"early"})).rollout().id();
  Pass(absl::Seconds(2));
  internal::ConfigCommand said;
  said.set_namespace_(kShop);
  internal::ConfigTotals* totals = said.mutable_totals();
  totals->set_rollout(id);
  totals->set_member_id(99);
  totals->set_selected(2);
  totals->set_applied(2);
  kernel_.set_leader(raft::NodeId(8));  // which reaches that member, as far as this one knows
  kernel_.Propose(Caller::Anonymous(), storage::CommandOf(said), [](const auto&) {});
  Pass(absl::Seconds(2));
  EXPECT_EQ(Rollout().selected(), 3u);
  EXPECT_EQ(Rollout().applied(), 2u);
  kernel_.set_leader(kernel_.self());
  Pass(absl::Seconds(4));
  EXPECT_EQ(Rollout().selected(), 3u) << "it may have restarted";
  Pass(absl::Seconds(4));
  EXPECT_EQ(Rollout().selected(), 1u);
  EXPECT_EQ(Rollout().applied(), 0u);
  const int before = kernel_.proposals();
  Pass(absl::Seconds(3));
  EXPECT_EQ(kernel_.proposals(), before) << "once is enough";
}

}  // namespace
}  // namespace cairn::server
