#include "storage/tables/config/rollout_rules.h"

#include <cstdint>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/unit/storage/tables/config/rules_fixture.h"

namespace cairn::storage {
namespace {

using cairn::internal::ConfigCommand;
using cairn::internal::ConfigRolloutMove;
using testing::ElementsAre;

TEST_F(ConfigRulesTest, ARolloutLeavesTheBaseCurrentUntilItsLastStepIsPromoted) {
  ASSERT_EQ(Publish(Set({{"a", "1"}})), ClientError::kOk);
  ASSERT_EQ(Rollout(Set({{"a", "2"}}), 2), ClientError::kOk);
  EXPECT_EQ(Head().current(), 1u);
  EXPECT_EQ(Head().rollout().base(), 1u);
  EXPECT_EQ(Head().rollout().target(), 2u);
  ASSERT_EQ(Move(ConfigRolloutMove::PROMOTE, 0), ClientError::kOk);
  EXPECT_EQ(Head().current(), 1u);
  EXPECT_EQ(Move(ConfigRolloutMove::PROMOTE, 0), ClientError::kConfigNoRollout) << "that step was promoted";
  ASSERT_EQ(Move(ConfigRolloutMove::PROMOTE, 1), ClientError::kOk);
  EXPECT_EQ(Head().current(), 2u);
  EXPECT_EQ(Head().rollout().state(), cairn::v1::ROLLOUT_STATE_COMPLETED);
  EXPECT_EQ(Move(ConfigRolloutMove::ABORT), ClientError::kConfigNoRollout);
}

TEST_F(ConfigRulesTest, AnAbortedTargetStaysInHistoryAndItsNumberIsNotUsedAgain) {
  ASSERT_EQ(Publish(Set({{"a", "1"}})), ClientError::kOk);
  ASSERT_EQ(Rollout(Set({{"a", "2"}}), 1), ClientError::kOk);
  ASSERT_EQ(Move(ConfigRolloutMove::ABORT), ClientError::kOk);
  EXPECT_EQ(Head().current(), 1u);
  EXPECT_TRUE(Release(2).aborted());
  EXPECT_EQ(Head().rollout().reason(), "because");
  ASSERT_EQ(Publish(Set({{"b", "1"}})), ClientError::kOk);
  EXPECT_EQ(Head().current(), 3u);
  EXPECT_THAT(Items(3), ElementsAre("a=1@1", "b=1@3"));
}

TEST_F(ConfigRulesTest, APublicationDuringARolloutIsRefusedUnlessItAbortsItInTheSameRevision) {
  ASSERT_EQ(Publish(Set({{"a", "1"}})), ClientError::kOk);
  ASSERT_EQ(Rollout(Set({{"a", "2"}}), 1), ClientError::kOk);
  EXPECT_EQ(Publish(Set({{"a", "3"}})), ClientError::kConfigRolloutRunning);
  EXPECT_EQ(Rollback(1), ClientError::kConfigRolloutRunning);
  ConfigCommand both = Publication(kShop, Set({{"a", "3"}}));
  both.mutable_publish()->set_abort_rollout(true);
  ASSERT_EQ(Do(both), ClientError::kOk);
  EXPECT_EQ(Head().current(), 3u);
  EXPECT_EQ(Head().rollout().state(), cairn::v1::ROLLOUT_STATE_ABORTED);
  EXPECT_EQ(Head().rollout().mod_revision(), Head().changed_revision());
  EXPECT_TRUE(Release(2).aborted());
}

TEST_F(ConfigRulesTest, TotalsOfARunningRolloutAreKeptByMemberAndSummedWhenItEnds) {
  ASSERT_EQ(Rollout(Set({{"a", "1"}}), 1), ClientError::kOk);
  const int64_t id = Head().rollout().id();
  const auto say = [&](uint64_t member, int64_t rollout, uint32_t applied) {
    ConfigCommand command = Command(kShop);
    command.mutable_totals()->set_member_id(member);
    command.mutable_totals()->set_rollout(rollout);
    command.mutable_totals()->set_selected(10);
    command.mutable_totals()->set_applied(applied);
    return Do(command);
  };
  ASSERT_EQ(say(1, id, 3), ClientError::kOk);
  ASSERT_EQ(say(1, id, 4), ClientError::kOk);
  ASSERT_EQ(say(2, id, 5), ClientError::kOk);
  ASSERT_EQ(say(0, id, 0), ClientError::kOk);  // the guard's clock, which counts nobody
  ASSERT_EQ(say(3, id - 1, 7), ClientError::kOk);
  EXPECT_EQ(tables_.changes, 0) << "of another rollout";
  ASSERT_EQ(Move(ConfigRolloutMove::COMPLETE), ClientError::kOk);
  EXPECT_EQ(Head().rollout().selected(), 20u);
  EXPECT_EQ(Head().rollout().applied(), 9u);
  EXPECT_EQ(Head().rollout().moved_by(), "ann");
  EXPECT_EQ(Records("cmt"), 0u);
}

TEST_F(ConfigRulesTest, AClientWhoseRejectionTwoMembersTellCountsOnce) {
  ASSERT_EQ(Rollout(Set({{"a", "1"}}), 1), ClientError::kOk);
  for (uint64_t member = 1; member <= 2; ++member) {
    ConfigCommand command = Command(kShop);
    command.mutable_totals()->set_member_id(member);
    command.mutable_totals()->set_rollout(Head().rollout().id());
    command.mutable_totals()->set_selected(3);
    command.mutable_totals()->set_rejected(2);
    command.mutable_totals()->add_rejected_by(77);
    command.mutable_totals()->add_rejected_by(member);
    command.mutable_totals()->add_rejections("c77: port taken");
    ASSERT_EQ(Do(command), ClientError::kOk);
  }
  ASSERT_EQ(Move(ConfigRolloutMove::ABORT), ClientError::kOk);
  EXPECT_EQ(Head().rollout().selected(), 5u);
  EXPECT_EQ(Head().rollout().rejected(), 3u);
  EXPECT_THAT(Head().rollout().rejections(), ElementsAre("c77: port taken"));
}

TEST_F(ConfigRulesTest, AClientThatVanishedFromTwoMembersCountsOnce) {
  ASSERT_EQ(Publish(Set({{"a", "1"}})), ClientError::kOk);
  ASSERT_EQ(Rollout(Set({{"a", "2"}}), 1), ClientError::kOk);
  for (const uint64_t member : {8, 9}) {
    ConfigCommand command = Command(kShop);
    command.mutable_totals()->set_rollout(Head().rollout().id());
    command.mutable_totals()->set_member_id(member);
    command.mutable_totals()->set_selected(5);
    command.mutable_totals()->set_applied(1);
    command.mutable_totals()->set_gone(3);
    for (const uint64_t client : {uint64_t{77}, member}) command.mutable_totals()->add_gone_by(client);
    command.mutable_totals()->add_leaving(50 + member);
    ASSERT_EQ(Do(command), ClientError::kOk);
  }
  ASSERT_EQ(Move(ConfigRolloutMove::COMPLETE), ClientError::kOk);
  EXPECT_EQ(Head().rollout().selected(), 9u);
  EXPECT_EQ(Head().rollout().applied(), 2u);
  EXPECT_EQ(Head().rollout().gone(), 5u);
}

TEST_F(ConfigRulesTest, AClientThatRejectedAtOneMemberAndVanishedFromAnotherHasRejected) {
  for (const bool rejection_first : {true, false}) {
    ASSERT_EQ(Rollout(Set({{"a", rejection_first ? "1" : "2"}}), 1), ClientError::kOk);
    for (const uint64_t member : {8, 9}) {
      ConfigCommand command = Command(kShop);
      internal::ConfigTotals* totals = command.mutable_totals();
      totals->set_rollout(Head().rollout().id());
      totals->set_member_id(member);
      totals->set_selected(1);
      if ((member == 8) == rejection_first) {
        totals->set_rejected(1);
        totals->add_rejected_by(77);
      } else {
        totals->set_gone(1);
        totals->add_gone_by(77);
      }
      ASSERT_EQ(Do(command), ClientError::kOk);
    }
    ASSERT_EQ(Move(ConfigRolloutMove::ABORT), ClientError::kOk);
    EXPECT_EQ(Head().rollout().selected(), 1u);
    EXPECT_EQ(Head().rollout().rejected(), 1u);
    EXPECT_EQ(Head().rollout().gone(), 0u);
  }
}

TEST_F(ConfigRulesTest, ReleasesOfARunningRolloutStay) {
  ASSERT_EQ(Publish(Set({{"a", "1"}})), ClientError::kOk);
  ASSERT_EQ(Rollout(Set({{"a", "2"}}), 1), ClientError::kOk);
  ConfigCommand retention = Command(kShop);
  retention.mutable_set_retention()->set_releases(1);
  ASSERT_EQ(Do(retention), ClientError::kOk);
  EXPECT_TRUE(Has(1));
  EXPECT_TRUE(Has(2));
}

}  // namespace
}  // namespace cairn::storage
