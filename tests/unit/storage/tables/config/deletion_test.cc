#include "storage/tables/config/deletion.h"

#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/tables/config/limits.h"
#include "tests/unit/storage/tables/config/rules_fixture.h"

namespace cairn::storage {
namespace {

using cairn::internal::ConfigCommand;
using cairn::internal::ConfigRolloutMove;
using cairn::v1::ConfigEdit;
using cairn::v1::ConfigItem;
using testing::ElementsAre;

TEST_F(ConfigRulesTest, ADeletionTakesAllThatClientsSeeAndKeepsTheNumbers) {
  ASSERT_EQ(Publish(Set({{"a", "1"}})), ClientError::kOk);
  ASSERT_EQ(Publish(Set({{"a", "2"}})), ClientError::kOk);
  ASSERT_EQ(EditDraft(Set({{"b", "1"}})), ClientError::kOk);
  ASSERT_EQ(Delete(), ClientError::kOk);
  EXPECT_EQ(result_.release().number(), 2u) << "the one that was current";
  EXPECT_EQ(Head().current(), 0u);
  EXPECT_EQ(Head().newest(), 2u);
  EXPECT_EQ(Head().changed_revision(), tables_.revision().value());
  EXPECT_EQ(Records("cmd"), 0u);
  EXPECT_EQ(Delete(), ClientError::kConfigNotFound);
  EXPECT_EQ(Rollback(1), ClientError::kConfigReleaseNotFound);
  EXPECT_EQ(Publish(WithParents({{kShop, 0}}), kBase), ClientError::kConfigParentNotFound);
  EXPECT_EQ(Publish(WithParents({{kShop, 2}}), kBase), ClientError::kConfigParentNotFound);
  ConfigCommand retention = Command(kShop);
  retention.mutable_set_retention()->set_releases(3);
  EXPECT_EQ(Do(retention), ClientError::kConfigNotFound);
}

TEST_F(ConfigRulesTest, AfterADeletionTheNextReleaseHasTheNextNumberAndNothingOfBefore) {
  ASSERT_EQ(Publish(Set({{"a", "1"}})), ClientError::kOk);
  ASSERT_EQ(Publish(Set({{"a", "2"}})), ClientError::kOk);
  ASSERT_EQ(Delete(), ClientError::kOk);
  now_ms_ -= 500'000;
  ASSERT_EQ(Publish(Set({{"b", "1"}})), ClientError::kOk);
  EXPECT_EQ(Head().current(), 3u);
  EXPECT_EQ(Head().oldest(), 3u) << "history begins anew";
  EXPECT_GE(Release(3).time_ms(), Release(2).time_ms());
  EXPECT_THAT(Items(3), ElementsAre("b=1@3"));
  EXPECT_EQ(Rollback(2), ClientError::kConfigReleaseNotFound);
  while (Records("cmx") > 0) ASSERT_EQ(Sweep(), ClientError::kOk);
  EXPECT_FALSE(Has(1));
  EXPECT_FALSE(Has(2));
  EXPECT_THAT(Items(3), ElementsAre("b=1@3"));
}

TEST_F(ConfigRulesTest, ADeletionOfAnotherReleaseThanIsCurrentIsRefused) {
  ASSERT_EQ(Publish(Set({{"a", "1"}})), ClientError::kOk);
  ConfigCommand deletion = Command(kShop);
  deletion.mutable_delete_namespace()->set_base(2);
  EXPECT_EQ(Do(deletion), ClientError::kConfigConflict);
  deletion.mutable_delete_namespace()->set_base(1);
  EXPECT_EQ(Do(deletion), ClientError::kOk);
  EXPECT_EQ(Delete("t/e/never"), ClientError::kConfigNotFound);
}

TEST_F(ConfigRulesTest, ADeletionDuringARolloutIsRefusedUnlessItAbortsItInTheSameRevision) {
  ASSERT_EQ(Publish(Set({{"a", "1"}})), ClientError::kOk);
  ASSERT_EQ(Rollout(Set({{"a", "2"}}), 1), ClientError::kOk);
  ConfigCommand totals = Command(kShop);
  totals.mutable_totals()->set_member_id(1);
  totals.mutable_totals()->set_rollout(Head().rollout().id());
  ASSERT_EQ(Do(totals), ClientError::kOk);
  EXPECT_EQ(Delete(), ClientError::kConfigRolloutRunning);
  ConfigCommand both = Command(kShop);
  both.mutable_delete_namespace()->set_abort_rollout(true);
  ASSERT_EQ(Do(both), ClientError::kOk);
  EXPECT_FALSE(Head().has_rollout());
  EXPECT_EQ(Records("cmt"), 0u);
  EXPECT_EQ(Move(ConfigRolloutMove::ABORT), ClientError::kConfigNoRollout);
}

TEST_F(ConfigRulesTest, ADeletionIsRefusedWhileOthersDependOnTheNamespace) {
  ASSERT_EQ(Publish(Set({{"a", "1"}}), kBase), ClientError::kOk);
  ASSERT_EQ(Publish(WithParents({{kBase, 0}}), "t/e/between"), ClientError::kOk);
  EXPECT_EQ(Delete(kBase), ClientError::kConfigHasChildren);
  // Pinned: what its releases of then rest on stays, whatever it rests on today.
  ASSERT_EQ(Publish(WithParents({{"t/e/between", 1}})), ClientError::kOk);
  ASSERT_EQ(Publish(WithParents({}), "t/e/between"), ClientError::kOk);
  EXPECT_EQ(Delete(kBase), ClientError::kConfigHasChildren);
  EXPECT_EQ(Delete("t/e/between"), ClientError::kConfigHasChildren);
  // Of a rollout's target.
  ASSERT_EQ(Publish(WithParents({})), ClientError::kOk);
  ASSERT_EQ(Rollout(WithParents({{kBase, 0}}), 1), ClientError::kOk);
  EXPECT_EQ(Delete(kBase), ClientError::kConfigHasChildren);
  ASSERT_EQ(Move(ConfigRolloutMove::ABORT), ClientError::kOk);
  EXPECT_EQ(Delete("t/e/between"), ClientError::kOk);
  EXPECT_EQ(Delete(kBase), ClientError::kOk);
  EXPECT_EQ(Records("csc"), 0u);
  EXPECT_EQ(Records("csn"), 0u);
}

TEST_F(ConfigRulesTest, AChildThatIsDeletedLetsGoOfItsParents) {
  ASSERT_EQ(Publish(Set({{"a", "1"}}), kBase), ClientError::kOk);
  ASSERT_EQ(Publish(WithParents({{kBase, 1}})), ClientError::kOk);
  ASSERT_EQ(Delete(), ClientError::kOk);
  EXPECT_EQ(Records("csn"), 0u);
  EXPECT_EQ(Delete(kBase), ClientError::kOk);
}

TEST_F(ConfigRulesTest, WhatADeletionLeavesIsSweptAwayInStepsOfBoundedSize) {
  ConfigCommand retention = Command(kShop);
  retention.mutable_set_retention()->set_releases(1'000);
  for (int release = 0; release < 150; ++release) {
    ConfigEdit edit;
    for (int i = 0; i < 20; ++i) {
      ConfigItem* item = edit.add_set();
      item->set_key("k" + std::to_string(i));
      item->set_value(std::string(40'000, 'a' + static_cast<char>(release % 26)));
    }
    if (release == 0) edit.set_schema("{}");
    ASSERT_EQ(Publish(edit), ClientError::kOk);
    if (release == 0) {
      ASSERT_EQ(Do(retention), ClientError::kOk);
    }
  }
  ASSERT_EQ(EditDraft(Set({{"a", "1"}, {"b", "2"}}), "one"), ClientError::kOk);
  ASSERT_EQ(EditDraft(Set({{"a", "1"}}), "two"), ClientError::kOk);
  ASSERT_EQ(Records("csr"), 150u);
  ASSERT_EQ(Delete(), ClientError::kOk);
  EXPECT_LE(tables_.changes, 10) << "however much there was";
  int sweeps = 0;
  for (; Records("cmx") > 0; ++sweeps) {
    ASSERT_EQ(Sweep(), ClientError::kOk);
    EXPECT_LE(tables_.changes, static_cast<int>(config_limits::kSweptParts) + 30);
  }
  EXPECT_GE(sweeps, 2 + 2) << "of the drafts, and of the releases";
  EXPECT_EQ(tables_.size(), 1u) << "all but the tombstone is gone";
  ASSERT_EQ(Sweep(), ClientError::kOk);
  EXPECT_EQ(tables_.changes, 0);
}

TEST_F(ConfigRulesTest, ADraftThatIsBegunBeforeTheSweepHasNothingOfTheOldOneAndKeepsItsEdits) {
  ASSERT_EQ(EditDraft(Set({{"old", "1"}})), ClientError::kOk);
  ASSERT_EQ(Delete(), ClientError::kOk);
  EXPECT_EQ(Records("cmh"), 0u) << "it never had a release";
  ASSERT_EQ(EditDraft(Set({{"new", "1"}})), ClientError::kOk);
  while (Records("cmx") > 0) ASSERT_EQ(Sweep(), ClientError::kOk);
  ASSERT_EQ(PublishDraft(), ClientError::kOk);
  EXPECT_THAT(Items(1), ElementsAre("new=1@1"));
}

TEST_F(ConfigRulesTest, ANamespaceThatIsDeletedAgainBeforeItIsSweptLeavesNothing) {
  ASSERT_EQ(Publish(Set({{"a", "1"}})), ClientError::kOk);
  ASSERT_EQ(Delete(), ClientError::kOk);
  ASSERT_EQ(Publish(Set({{"a", "1"}})), ClientError::kOk);
  ASSERT_EQ(EditDraft(Set({{"b", "1"}})), ClientError::kOk);
  ASSERT_EQ(Delete(), ClientError::kOk);
  ASSERT_EQ(EditDraft(Set({{"b", "1"}}), "later"), ClientError::kOk);
  ASSERT_EQ(Delete(), ClientError::kOk) << "a draft alone";
  while (Records("cmx") > 0) ASSERT_EQ(Sweep(), ClientError::kOk);
  EXPECT_EQ(tables_.size(), 1u);
  EXPECT_EQ(Head().newest(), 2u);
}

TEST_F(ConfigRulesTest, WhatManyDeletionsLeaveToTheSweepIsBounded) {
  for (int i = 0; i < 3 * config_limits::kLeftoverDrafts; ++i) {
    ASSERT_EQ(EditDraft(Set({{"a", "1"}}), "d" + std::to_string(i)), ClientError::kOk);
    ASSERT_EQ(EditDraft(Set({{"a", "1"}}), "same"), ClientError::kOk);
    ASSERT_EQ(Delete(), ClientError::kOk);
  }
  int sweeps = 0;
  for (; Records("cmx") > 0; ++sweeps) ASSERT_EQ(Sweep(), ClientError::kOk);
  EXPECT_LE(sweeps, config_limits::kLeftoverDrafts + 1);
  EXPECT_EQ(tables_.size(), 0u);
}

}  // namespace
}  // namespace cairn::storage
