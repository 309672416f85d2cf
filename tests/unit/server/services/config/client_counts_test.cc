// How clients are counted for the current release of a namespace.
#include <string>

#include "gtest/gtest.h"
#include "tests/unit/server/services/config/config_fixture.h"

namespace cairn::server {
namespace {

class ClientCountsTest : public ConfigServiceTest {
 protected:
  // The fields that are not 0, without the reasons and the silent members.
  std::string Counts(const std::string& name = kShop) {
    v1::ConfigClientCounts counts = Described(name);
    counts.clear_rejections();
    counts.clear_unanswered_members();
    return counts.ShortDebugString();
  }
  v1::ConfigClientCounts Described(const std::string& name = kShop) {
    v1::DescribeConfigRequest request;
    request.set_namespace_(name);
    request.set_count_clients(true);
    return Call(&Config::Describe, request).value_or(v1::DescribeConfigResponse()).summary().clients();
  }
};

TEST_F(ClientCountsTest, ClientsRunLagRejectOrStaySilent) {
  MustPublish(Set({{"port", "1"}}));
  Client quick;
  Client slow;
  Client picky;
  Client mute;
  Client stuck;
  Watch(quick, Identity("quick"));
  Watch(slow, Identity("slow"));
  Watch(picky, Identity("picky"));
  Watch(mute);
  stuck.takes = false;
  Watch(stuck, Identity("stuck"));
  EXPECT_EQ(Counts(), "silent: 5");
  for (const char* id : {"quick", "slow", "picky"}) Report(id, quick.version);
  EXPECT_EQ(Counts(), "running: 3 silent: 2");

  MustPublish(Set({{"port", "2"}}));
  Report("quick", quick.version);
  Report("picky", picky.version, /*rejected=*/true);
  EXPECT_EQ(Counts(), "running: 1 lagging: 2 rejecting: 1 silent: 1 rejected: true");
  EXPECT_EQ(Described().rejections(0).ShortDebugString(),
            R"(reason: "port taken" clients: 1 client_id: "picky" namespace: "acme/prod/shop")");
  EXPECT_EQ(service_->health().rejecting_clients, 1U);
  EXPECT_EQ(service_->stats().clients.lagging(), 2U);

  ASSERT_TRUE(Rollback(1).ok());
  EXPECT_EQ(Counts(), "lagging: 4 silent: 1");
}

TEST_F(ClientCountsTest, AClientThatRejectsAndExitsCountsForTenMinutes) {
  MustPublish(Set({{"port", "many"}}));
  for (int start = 0; start < 3; ++start) {
    Client crashing;
    Watch(crashing, Identity("web-1"));
    Report("web-1", crashing.version, /*rejected=*/true);
    EXPECT_EQ(Counts(), "rejecting: 1 rejected: true");
    crashing.watch.reset();
    EXPECT_EQ(Counts(), "left_after_rejecting: 1 rejected: true");
  }
  Client fixed;
  Watch(fixed, Identity("web-2"));
  Report("web-2", fixed.version);
  EXPECT_EQ(Counts(), "running: 1 left_after_rejecting: 1");
  EXPECT_EQ(service_->health().rejecting_clients, 0U);
  Pass(absl::Minutes(10));
  EXPECT_EQ(Counts(), "running: 1");
}

TEST_F(ClientCountsTest, AParentIsBlamedOnlyForItsOwnNewRelease) {
  MustPublish(Set({{"region", "north"}}), kBase);
  MustPublish(WithParents(Set({{"port", "1"}}), {{kBase, 0}}));
  Client client;
  Watch(client, Identity("web-1"));
  Report("web-1", client.version);
  MustPublish(Set({{"port", "many"}}));
  Report("web-1", client.version, /*rejected=*/true);
  EXPECT_EQ(Counts(), "rejecting: 1 rejected: true");
  EXPECT_EQ(Counts(kBase), "running: 1");

  MustPublish(Set({{"port", "2"}}));
  Report("web-1", client.version);
  MustPublish(Set({{"region", "nowhere"}}), kBase);
  Report("web-1", client.version, /*rejected=*/true);
  EXPECT_EQ(Counts(), "rejecting: 1 rejected: true");
  EXPECT_EQ(Counts(kBase), "rejecting: 1 rejected: true");

  MustPublish(WithParents({}, {{kBase, 1}}));
  EXPECT_EQ(Counts(kBase), "");
}

TEST_F(ClientCountsTest, ARolloutsRejectionsDoNotCountAgainstTheCurrentRelease) {
  MustPublish(Set({{"port", "1"}}));
  Client canary;
  Watch(canary, Identity("web-1", "yes"));
  StartRollout(Set({{"port", "many"}}), ByLabel({"yes"}));
  Report("web-1", canary.version, /*rejected=*/true);
  EXPECT_EQ(Counts(), "in_rollout: 1");
  ASSERT_TRUE(Promote(/*complete=*/true).ok());
  EXPECT_EQ(Counts(), "rejecting: 1 rejected: true");
}

}  // namespace
}  // namespace cairn::server
