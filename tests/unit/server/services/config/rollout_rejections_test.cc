// A rejection counts until its own run takes it back, and keeps a person from promoting by mistake.
#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/unit/server/services/config/rollout_fixture.h"

namespace cairn::server {
namespace {

class RolloutRejectionsTest : public RolloutClockTest {
 protected:
  // Two programs of one host have its name as their id.
  RolloutRejectionsTest() {
    for (const char* run_id : {"db", "log"}) Launch(run_id);
    StartRollout(Set({{"a", "2"}}), AllowingRejections(ByLabel({"yes", "no"})));
  }

  void Launch(const std::string& run_id) {
    v1::ConfigClientIdentity identity = Identity("host", "yes");
    identity.set_run_id(run_id);
    Watch(clients_[run_id], identity);
  }

  static v1::ReportConfigRequest VerdictOf(const std::string& run_id, bool rejects) {
    v1::ReportConfigRequest request;
    request.set_namespace_(kShop);
    request.set_client_id("host");
    request.set_run_id(run_id);
    request.set_version("acme/prod/shop@2");
    request.set_rejected(rejects);
    return request;
  }

  // Returns the number of rejections afterwards.
  uint32_t Say(const std::string& run_id, bool rejects) {
    EXPECT_TRUE(Call(&Config::Report, VerdictOf(run_id, rejects)).ok());
    Pass(2);
    return Rollout().rejected();
  }
};

TEST_F(RolloutRejectionsTest, OnlyTheSameRunTakesARejectionBack) {
  EXPECT_EQ(Say("db", /*rejects=*/true), 1U);
  EXPECT_EQ(Say("log", /*rejects=*/false), 1U);
  EXPECT_EQ(Say("log", /*rejects=*/true), 1U) << "both runs are one client";
  EXPECT_EQ(Say("db", /*rejects=*/false), 1U);
  EXPECT_EQ(Say("log", /*rejects=*/false), 0U);
  EXPECT_EQ(Rollout().applied(), 1U);
  EXPECT_EQ(Say("db", /*rejects=*/true), 1U);
}

TEST_F(RolloutRejectionsTest, AnAcceptanceWithoutARunCountsOnlyIfItCanBeOfNoOther) {
  EXPECT_EQ(Say("db", /*rejects=*/true), 1U);
  EXPECT_EQ(Say("", /*rejects=*/false), 1U);
  SayClosing("host", "log");
  clients_.erase("log");
  EXPECT_EQ(Say("", /*rejects=*/false), 0U);
}

TEST_F(RolloutRejectionsTest, TheRunTakesItBackAtAnotherMemberWhileItsSiblingStays) {
  EXPECT_EQ(Say("db", /*rejects=*/true), 1U);
  clients_.erase("db");
  for (const std::string run_id : {"new", "db"}) {
    queries_.handlers[QueryKind::kConfigTakeBack](VerdictOf(run_id, /*rejects=*/false).SerializeAsString());
    Pass(2);
    EXPECT_EQ(Rollout().rejected(), run_id == "db" ? 0U : 1U);
  }
}

TEST_F(RolloutRejectionsTest, APromotionNeedsForceWhileAClientRejects) {
  Say("db", /*rejects=*/true);
  for (const bool complete : {false, true})
    EXPECT_THAT(std::string(Promote(complete).status().message()),
                testing::HasSubstr("1 of 1 clients reject"));
  Say("db", /*rejects=*/false);
  EXPECT_TRUE(Promote().ok());

  Say("db", /*rejects=*/true);
  v1::PromoteRolloutRequest forced;
  forced.set_namespace_(kShop);
  forced.set_force(true);
  EXPECT_TRUE(Call(&Config::PromoteRollout, forced).ok());
  EXPECT_EQ(Rollout().state(), v1::ROLLOUT_STATE_COMPLETED);
}

}  // namespace
}  // namespace cairn::server
