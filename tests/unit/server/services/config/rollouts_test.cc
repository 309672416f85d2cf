// Rollouts: whom they select, and how they go on and end.
#include <cstdint>
#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/unit/server/services/config/config_fixture.h"

namespace cairn::server {
namespace {

using cairn::v1::RolloutPlan;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Pair;

TEST_F(ConfigServiceTest, ARolloutGivesItsTargetToThoseItSelectsStepByStep) {
  MustPublish(Set({{"a", "1"}}));
  Client early, late, never;
  Watch(early, Identity("e", "early"));
  Watch(late, Identity("l", "late"));
  Watch(never, Identity("n"));
  StartRollout(Set({{"a", "2"}}), ByLabel({"early", "late"}));
  EXPECT_THAT(early.known, ElementsAre(Pair("a", "2")));
  EXPECT_THAT(late.known, ElementsAre(Pair("a", "1")));
  EXPECT_THAT(Effective(Identity("e", "early")), ElementsAre(Pair("a", "2")));
  EXPECT_THAT(Effective(Identity("", "early")), ElementsAre(Pair("a", "1")))
      << "without an id it is the base";
  ASSERT_TRUE(Promote().ok());
  EXPECT_THAT(late.known, ElementsAre(Pair("a", "2")));
  EXPECT_THAT(never.known, ElementsAre(Pair("a", "1")));
  ASSERT_TRUE(Promote().ok());
  EXPECT_THAT(never.known, ElementsAre(Pair("a", "2")));
  EXPECT_EQ(early.seen.size(), 2u) << "nothing changed for it";
  EXPECT_EQ(Rollout().state(), cairn::v1::ROLLOUT_STATE_COMPLETED);
}

TEST_F(ConfigServiceTest, ARolloutByHandWithoutClientsWritesNothing) {
  MustPublish(Set({{"a", "1"}}));
  StartRollout(Set({{"a", "2"}}), ByLabel({"early", "late"}));
  ASSERT_TRUE(Promote().ok());
  const int proposals = kernel_.proposals();
  Pass(absl::Seconds(60));
  EXPECT_EQ(kernel_.proposals(), proposals);
}

TEST_F(ConfigServiceTest, AnAbortGivesEverybodyTheBaseAgain) {
  MustPublish(Set({{"a", "1"}}));
  Client client;
  Watch(client, Identity("e", "early"));
  StartRollout(Set({{"a", "2"}, {"b", "1"}}), ByLabel({"early"}));
  cairn::v1::AbortRolloutRequest abort;
  abort.set_namespace_(kShop);
  abort.set_reason("errors rise");
  ASSERT_TRUE(Call(&Config::AbortRollout, abort).ok());
  EXPECT_THAT(client.known, ElementsAre(Pair("a", "1")));
  EXPECT_EQ(Rollout().reason(), "errors rise");
  EXPECT_EQ(Call(&Config::AbortRollout, abort).status().code(), absl::StatusCode::kFailedPrecondition);
}

TEST_F(ConfigServiceTest, WhoMovedARolloutLastIsShown) {
  MustPublish(Set({{"a", "1"}}));
  EXPECT_EQ(StartRollout(Set({{"a", "2"}}), ByLabel({"early", "late"})).rollout().moved_by(), "");
  ASSERT_TRUE(Promote().ok());
  EXPECT_EQ(Rollout().moved_by(), "paul");
  EXPECT_EQ(Rollout().author(), "ann");
  ASSERT_TRUE(Abort().ok());
  EXPECT_EQ(Rollout().moved_by(), "abe");
}

TEST_F(ConfigServiceTest, AClientThatComesBackWithAnAbortedTargetGetsTheBase) {
  MustPublish(Set({{"a", "1"}}));
  StartRollout(Set({{"a", "2"}, {"b", "1"}}), ByLabel({"early"}));
  Client before;
  Watch(before, Identity("e", "early"));
  before.watch.reset();
  ASSERT_TRUE(Abort().ok());
  Client after;
  cairn::v1::WatchConfigRequest request;
  *request.mutable_client() = Identity("e", "early");
  request.set_after_version(before.version);
  request.set_after_revision(before.revision);
  Watch(after, request);
  EXPECT_THAT(after.known, ElementsAre(Pair("a", "1")));
  EXPECT_EQ(after.release, 1u);
  EXPECT_EQ(after.resets, 0) << "the target is in the history: the difference is enough";
  EXPECT_FALSE(Report("e", before.version)) << "that is not what it has any more";
}

TEST_F(ConfigServiceTest, APublicationDuringARolloutIsRefusedAndNamesIt) {
  MustPublish(Set({{"a", "1"}}));
  const auto begun = StartRollout(Set({{"a", "2"}}), ByLabel({"early"}));
  const auto refused = Publish(Set({{"a", "3"}}));
  EXPECT_EQ(refused.status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(std::string(refused.status().message()),
              HasSubstr("rollout " + std::to_string(begun.rollout().id())));
  EXPECT_THAT(std::string(refused.status().message()), HasSubstr("begun by ann"));
  cairn::v1::PublishRequest both = Publication(kShop, Set({{"a", "3"}}));
  both.set_abort_rollout(true);
  Client client;
  Watch(client, Identity("e", "early"));
  ASSERT_TRUE(Call(&Config::Publish, both).ok());
  EXPECT_THAT(client.seen, ElementsAre(Known{{"a", "2"}}, Known{{"a", "3"}})) << "the base was shown between";
}

TEST_F(ConfigServiceTest, NetworksAreOfTheConnectionAndZonesOfTheClient) {
  MustPublish(Set({{"a", "1"}}));
  RolloutPlan plan;
  cairn::v1::RolloutSelector* selector = plan.add_steps()->add_selectors();
  selector->add_cidrs("10.1.0.0/16");
  selector->add_cidrs("2001:db8::/33");
  selector->add_zones("z1");
  StartRollout(Set({{"a", "2"}}), plan);
  cairn::v1::ConfigClientIdentity client = Identity("c");
  client.set_zone("z1");
  EXPECT_EQ(Effective(client, kShop, "10.1.255.9:1")["a"], "2");
  EXPECT_EQ(Effective(client, kShop, "10.2.0.1:1")["a"], "1");
  EXPECT_EQ(Effective(client, kShop, "[2001:db8:7fff::1]:1")["a"], "2");
  EXPECT_EQ(Effective(client, kShop, "[2001:db8:8000::1]:1")["a"], "1");
  client.set_zone("z2");
  EXPECT_EQ(Effective(client, kShop, "10.1.255.9:1")["a"], "1");
}

TEST_F(ConfigServiceTest, NetworksOfIpv6HaveTheirIpv4Clients) {
  const auto selects = [](const char* network, const char* peer) {
    RolloutPlan plan;
    plan.add_steps()->add_selectors()->add_cidrs(network);
    const auto selection = RolloutSelection::Of(plan);
    EXPECT_TRUE(selection.ok()) << selection.status();
    return selection.ok() && selection->Selects(/*rollout=*/1, 0, ConfigIdentity::Of(Identity("c"), peer));
  };
  EXPECT_TRUE(selects("::ffff:10.1.0.0/112", "10.1.2.3:1"));
  EXPECT_TRUE(selects("::ffff:10.1.0.0/112", "[::ffff:10.1.2.3]:1"));
  EXPECT_FALSE(selects("::ffff:10.1.0.0/112", "10.2.0.1:1"));
  EXPECT_TRUE(selects("::/0", "10.1.2.3:1"));
  EXPECT_FALSE(selects("::/0", "somewhere:1")) << "no address";
}

TEST_F(ConfigServiceTest, RaisingAPercentageOnlyAddsClients) {
  RolloutPlan plan;
  for (const double percent : {10.0, 40.0, 100.0}) plan.add_steps()->add_selectors()->set_percent(percent);
  const auto selection = RolloutSelection::Of(plan);
  ASSERT_TRUE(selection.ok());
  int selected[3] = {};
  for (int i = 0; i < 10'000; ++i) {
    const ConfigIdentity client = ConfigIdentity::Of(Identity("client-" + std::to_string(i)), "10.0.0.1:1");
    bool before = false;
    for (uint32_t step = 0; step < 3; ++step) {
      const bool now = selection->Selects(/*rollout=*/77, step, client);
      EXPECT_TRUE(now || !before) << "a client was taken away";
      before = now;
      selected[step] += now ? 1 : 0;
    }
  }
  EXPECT_NEAR(selected[0], 1'000, 150);
  EXPECT_NEAR(selected[1], 4'000, 250);
  EXPECT_EQ(selected[2], 10'000);
}

TEST_F(ConfigServiceTest, PlansThatCannotBeAreRefused) {
  EXPECT_FALSE(RolloutSelection::Of({}).ok());
  RolloutPlan plan;
  plan.add_steps();
  EXPECT_FALSE(RolloutSelection::Of(plan).ok()) << "a step without selectors";
  for (const char* cidr : {"10.0.0.0/33", "10.0.0/8", "::/129", "x", "10.0.0.0/-1", "10.0.0.0/"}) {
    plan.Clear();
    plan.add_steps()->add_selectors()->add_cidrs(cidr);
    EXPECT_FALSE(RolloutSelection::Of(plan).ok()) << cidr;
  }
  plan.Clear();
  plan.add_steps()->add_selectors()->set_percent(101);
  EXPECT_FALSE(RolloutSelection::Of(plan).ok());
}

}  // namespace
}  // namespace cairn::server
