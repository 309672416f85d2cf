#include "storage/tables/config/config_rules.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/tables/config/limits.h"
#include "tests/unit/storage/tables/config/rules_fixture.h"

namespace cairn::storage {
namespace {

using cairn::internal::ConfigCommand;
using cairn::internal::ConfigPart;
using cairn::internal::ConfigReleaseRecord;
using cairn::internal::ConfigRolloutMove;
using cairn::v1::ConfigEdit;
using cairn::v1::ConfigItem;
using testing::ElementsAre;
using testing::IsEmpty;

// --- Releases ---

TEST_F(ConfigRulesTest, TheFirstReleaseHasNumberOneAndAllThatWasSet) {
  ASSERT_EQ(Publish(Set({{"b", "2"}, {"a", "1"}})), ClientError::kOk);
  EXPECT_EQ(result_.release().number(), 1u);
  EXPECT_EQ(result_.release().base(), 0u);
  EXPECT_EQ(Head().current(), 1u);
  EXPECT_EQ(Head().items(), 2u);
  EXPECT_THAT(Items(1), ElementsAre("a=1@1", "b=2@1"));
}

TEST_F(ConfigRulesTest, AReleaseKeepsWhatItsEditDoesNotTouch) {
  ASSERT_EQ(Publish(Set({{"a", "1"}, {"b", "2"}})), ClientError::kOk);
  ASSERT_EQ(Publish(Set({{"b", "3"}, {"c", "4"}})), ClientError::kOk);
  EXPECT_THAT(Items(2), ElementsAre("a=1@1", "b=3@2", "c=4@2"));
  ASSERT_EQ(Publish(Remove("a")), ClientError::kOk);
  EXPECT_THAT(Items(3), ElementsAre("b=3@2", "c=4@2"));
  EXPECT_THAT(Items(1), ElementsAre("a=1@1", "b=2@1")) << "what was released changed";
}

TEST_F(ConfigRulesTest, ClearLeavesOnlyWhatIsSet) {
  ASSERT_EQ(Publish(Set({{"a", "1"}, {"b", "2"}})), ClientError::kOk);
  ConfigEdit edit = Set({{"b", "2"}, {"z", "9"}});
  edit.set_clear(true);
  ASSERT_EQ(Publish(edit), ClientError::kOk);
  EXPECT_THAT(Items(2), ElementsAre("b=2@1", "z=9@2"));
}

TEST_F(ConfigRulesTest, PublishingOverANewerReleaseIsRefused) {
  ASSERT_EQ(Publish(Set({{"a", "1"}})), ClientError::kOk);
  const ConfigCommand late = Publication(kShop, Set({{"a", "2"}}));
  ASSERT_EQ(Publish(Set({{"a", "3"}})), ClientError::kOk);
  EXPECT_EQ(Do(late), ClientError::kConfigConflict);
  EXPECT_THAT(Items(2), ElementsAre("a=3@2"));
}

TEST_F(ConfigRulesTest, WhatIsSoAlreadyIsNotPublishedAgain) {
  ASSERT_EQ(Publish(Set({{"a", "1"}})), ClientError::kOk);
  ASSERT_EQ(Publish(Set({{"a", "1"}})), ClientError::kOk);
  EXPECT_TRUE(result_.unchanged());
  EXPECT_EQ(tables_.changes, 0);
  EXPECT_EQ(Head().newest(), 1u);
}

TEST_F(ConfigRulesTest, OneChangedItemOfALargeReleaseWritesOnePart) {
  std::vector<std::pair<std::string, std::string>> items;
  for (int i = 100; i < 200; ++i) items.emplace_back("k" + std::to_string(i), std::string(10'000, 'x'));
  ASSERT_EQ(Publish(Set(items)), ClientError::kOk);
  const ConfigReleaseRecord first = Release(1);
  ASSERT_GT(first.parts_size(), 10);
  for (const auto& ref : first.parts()) EXPECT_LE(ref.bytes(), config_limits::kPartBytes);
  ASSERT_EQ(Publish(Set({{"k150", "y"}})), ClientError::kOk);
  EXPECT_LE(tables_.changes, 3 + 1) << "the record, the head and a part, which may have been split";
  EXPECT_EQ(Items(2).size(), 100u);
}

TEST_F(ConfigRulesTest, PartsOfAMediumReleaseAreSmallOnlyFromLevel15On) {
  for (const Level level : {Level::kCanaries, Level::kSafeChoices}) {
    tables_.feature_level = level;
    std::vector<std::pair<std::string, std::string>> items;
    for (int i = 100; i < 300; ++i)
      items.emplace_back("k" + std::to_string(i), std::string(1020, level == Level::kCanaries ? 'x' : 'y'));
    ASSERT_EQ(Publish(Set(items)), ClientError::kOk);
    EXPECT_EQ(Release(Head().current()).parts_size(), level == Level::kCanaries ? 4 : 17);
  }
}

TEST_F(ConfigRulesTest, AnItemThatIsLargerThanAPartHasOneToItself) {
  ASSERT_EQ(Publish(Set({{"a", "1"}, {"b", std::string(200'000, 'x')}, {"c", "3"}})), ClientError::kOk);
  EXPECT_EQ(Release(1).parts_size(), 3);
  EXPECT_EQ(Items(1).size(), 3u);
}

TEST_F(ConfigRulesTest, AReleaseBeyondEightMebibytesIsRefused) {
  std::vector<std::pair<std::string, std::string>> items;
  for (int i = 0; i < 8; ++i) items.emplace_back("k" + std::to_string(i), std::string(1 << 20, 'x'));
  items.pop_back();
  ASSERT_EQ(Publish(Set(items)), ClientError::kOk);
  EXPECT_EQ(Publish(Set({{"more", std::string(1 << 20, 'x')}})), ClientError::kConfigTooLarge);
}

TEST_F(ConfigRulesTest, EditsAnywhereGiveTheSameItemsAsEditingThemOneByOne) {
  // Parts are split, merged and emptied on the way; the items must be those of a plain map.
  std::map<std::string, std::string> model;
  uint64_t seed = 7;
  const auto next = [&](uint64_t below) {
    seed = seed * 6364136223846793005u + 1442695040888963407u;
    return (seed >> 33) % below;
  };
  for (int release = 1; release <= 60; ++release) {
    ConfigEdit edit;
    std::map<std::string, bool> named;
    for (uint64_t i = 0, n = 1 + next(12); i < n; ++i) {
      const std::string key = "k" + std::to_string(next(40));
      if (!named.emplace(key, true).second) continue;
      if (next(3) == 0) {
        edit.add_remove(key);
        model.erase(key);
      } else {
        const std::string value(1 + next(30'000), static_cast<char>('a' + next(26)));
        edit.MergeFrom(Set({{key, value}}));
        model[key] = value;
      }
    }
    ASSERT_EQ(Publish(edit), ClientError::kOk);
    std::map<std::string, std::string> items;
    std::string last;
    const ConfigReleaseRecord record = Release(Head().current());
    for (const auto& ref : record.parts()) {
      uint32_t bytes = 0;
      const ConfigPart part = Part(ref.id());
      for (const ConfigItem& item : part.items()) {
        EXPECT_LT(last, item.key());
        last = item.key();
        items[item.key()] = item.value();
        bytes += static_cast<uint32_t>(item.key().size() + item.value().size());
      }
      EXPECT_EQ(ref.bytes(), bytes);
      EXPECT_EQ(ref.first_key(), part.items(0).key());
    }
    ASSERT_EQ(items, model) << "after release " << release;
  }
}

// --- History ---

TEST_F(ConfigRulesTest, ARollbackIsANewReleaseWithAllThatTheOldOneHad) {
  ConfigEdit first = Set({{"a", "1"}, {"b", "2"}});
  first.set_schema(R"({"type":"object"})");
  ASSERT_EQ(Publish(first), ClientError::kOk);
  ConfigEdit second = Remove("a");
  second.set_schema("");
  ASSERT_EQ(Publish(second), ClientError::kOk);
  EXPECT_EQ(Release(2).schema_part(), 0u);
  ASSERT_EQ(Rollback(1), ClientError::kOk);
  EXPECT_EQ(result_.release().number(), 3u);
  EXPECT_EQ(Release(3).restored(), 1u);
  EXPECT_EQ(Items(3), Items(1));
  EXPECT_EQ(Part(Release(3).schema_part()).schema(), R"({"type":"object"})");
  EXPECT_EQ(Rollback(9), ClientError::kConfigReleaseNotFound);
}

TEST_F(ConfigRulesTest, OldReleasesGoByCountAndTheirPartsWithTheLastThatHasThem) {
  ConfigCommand retention = Command(kShop);
  ASSERT_EQ(Publish(Set({{"a", "1"}})), ClientError::kOk);
  retention.mutable_set_retention()->set_releases(3);
  ASSERT_EQ(Do(retention), ClientError::kOk);
  ASSERT_EQ(Publish(Set({{"a", "2"}})), ClientError::kOk);
  ASSERT_EQ(Rollback(1), ClientError::kOk);  // release 3 has the part of release 1 again
  ASSERT_EQ(Publish(Set({{"a", "4"}})), ClientError::kOk);
  EXPECT_FALSE(Has(1));
  EXPECT_EQ(Head().oldest(), 2u);
  EXPECT_THAT(Items(3), ElementsAre("a=1@1")) << "its part went with release 1";
  ASSERT_EQ(Publish(Set({{"a", "5"}})), ClientError::kOk);
  ASSERT_EQ(Publish(Set({{"a", "6"}})), ClientError::kOk);
  EXPECT_EQ(Head().oldest(), 4u);
  EXPECT_EQ(Records("csp"), 3u) << "a part stayed that no release has";
  EXPECT_THAT(Head().reused(), IsEmpty());
}

TEST_F(ConfigRulesTest, OldReleasesGoByAgeButNeverTheCurrentOne) {
  ASSERT_EQ(Publish(Set({{"a", "1"}})), ClientError::kOk);
  ConfigCommand retention = Command(kShop);
  retention.mutable_set_retention()->set_max_age_s(60);
  ASSERT_EQ(Do(retention), ClientError::kOk);
  now_ms_ += 3'600'000;
  ASSERT_EQ(Publish(Set({{"a", "2"}})), ClientError::kOk);
  EXPECT_TRUE(Has(1)) << "it has just been replaced";
  retention.set_now_ms(now_ms_ + 3'600'000);
  ASSERT_EQ(Do(retention), ClientError::kOk);
  EXPECT_FALSE(Has(1));
  EXPECT_TRUE(Has(2));
}

TEST_F(ConfigRulesTest, TimesOfReleasesNeverGoBack) {
  ASSERT_EQ(Publish(Set({{"a", "1"}})), ClientError::kOk);
  now_ms_ = 5;
  ASSERT_EQ(Publish(Set({{"a", "2"}})), ClientError::kOk);
  EXPECT_EQ(Release(2).time_ms(), 1'000'000);
}

// --- Drafts ---

TEST_F(ConfigRulesTest, ADraftCollectsEditsAndEndsWhenItIsPublished) {
  ASSERT_EQ(Publish(Set({{"a", "1"}, {"b", "2"}})), ClientError::kOk);
  ASSERT_EQ(EditDraft(Set({{"a", "9"}, {"c", "3"}})), ClientError::kOk);
  ASSERT_EQ(EditDraft(Remove("b")), ClientError::kOk);
  ASSERT_EQ(EditDraft(Set({{"c", "4"}})), ClientError::kOk);
  EXPECT_EQ(result_.draft().edits(), 3u);
  EXPECT_EQ(result_.draft().bytes(), 1u + 2u + 2u);
  EXPECT_THAT(Items(1), ElementsAre("a=1@1", "b=2@1"));
  ASSERT_EQ(PublishDraft(), ClientError::kOk);
  EXPECT_THAT(Items(2), ElementsAre("a=9@2", "c=4@2"));
  EXPECT_EQ(Records("cmd"), 0u);
  EXPECT_EQ(Records("cse"), 0u);
}

TEST_F(ConfigRulesTest, ADraftIsRefusedWhenAnotherReleaseCameOrItWasEditedSince) {
  ASSERT_EQ(EditDraft(Set({{"a", "1"}})), ClientError::kOk);
  const int64_t checked = edited_at_;
  ASSERT_EQ(EditDraft(Set({{"a", "2"}})), ClientError::kOk);
  edited_at_ = checked;
  EXPECT_EQ(PublishDraft(), ClientError::kConfigConflict) << "what was checked is not what is published";
  ASSERT_EQ(Publish(Set({{"b", "1"}})), ClientError::kOk);
  ASSERT_EQ(EditDraft(Set({{"a", "3"}})), ClientError::kOk);
  EXPECT_EQ(PublishDraft(), ClientError::kConfigConflict) << "its base is not current any more";
  ASSERT_EQ(EditDraft(Set({{"a", "4"}}), "d", /*restart=*/true), ClientError::kOk);
  EXPECT_EQ(PublishDraft(), ClientError::kOk);
  EXPECT_THAT(Items(2), ElementsAre("a=4@2", "b=1@1"));
  EXPECT_EQ(PublishDraft("other"), ClientError::kConfigDraftNotFound);
}

TEST_F(ConfigRulesTest, ANamespaceThatWasNothingButADraftGoesWithIt) {
  ASSERT_EQ(EditDraft(Set({{"a", "1"}})), ClientError::kOk);
  EXPECT_EQ(Records("cmh"), 1u);
  ConfigCommand discard = Command(kShop);
  discard.mutable_discard_draft()->set_draft("d");
  ASSERT_EQ(Do(discard), ClientError::kOk);
  EXPECT_EQ(tables_.size(), 0u);
  EXPECT_EQ(Do(discard), ClientError::kConfigDraftNotFound);
}

TEST_F(ConfigRulesTest, DraftsAreLimitedInNumberAndSize) {
  for (size_t i = 0; i < config_limits::kDrafts; ++i) {
    ASSERT_EQ(EditDraft(Set({{"a", "1"}}), "d" + std::to_string(i)), ClientError::kOk);
  }
  EXPECT_EQ(EditDraft(Set({{"a", "1"}}), "more"), ClientError::kConfigTooManyDrafts);
  for (int i = 0; i < 15; ++i) {
    ASSERT_EQ(EditDraft(Set({{"k" + std::to_string(i), std::string(1 << 20, 'x')}}), "d0"), ClientError::kOk);
  }
  EXPECT_EQ(EditDraft(Set({{"z", std::string(1 << 20, 'x')}}), "d0"), ClientError::kConfigTooLarge);
}

// --- Parents ---

TEST_F(ConfigRulesTest, NobodyBecomesHisOwnAncestor) {
  ASSERT_EQ(Publish(Set({{"a", "1"}}), "t/e/a"), ClientError::kOk);
  ASSERT_EQ(Publish(WithParents({{"t/e/a", 0}}), "t/e/b"), ClientError::kOk);
  ASSERT_EQ(Publish(WithParents({{"t/e/b", 0}}), "t/e/c"), ClientError::kOk);
  EXPECT_EQ(Publish(WithParents({{"t/e/c", 0}}), "t/e/a"), ClientError::kConfigCycle);
  EXPECT_EQ(Publish(WithParents({{"t/e/a", 0}}), "t/e/a"), ClientError::kConfigCycle);
  EXPECT_EQ(Publish(WithParents({{"t/e/c", 1}}), "t/e/a"), ClientError::kConfigCycle) << "by way of a pin";
}

TEST_F(ConfigRulesTest, ANamespaceHasAtMostEightParents) {
  std::vector<std::pair<std::string, uint64_t>> parents;
  for (int i = 0; i < 9; ++i) {
    parents.emplace_back("t/e/p" + std::to_string(i), 0);
    ASSERT_EQ(Publish(Set({{"a", "1"}}), parents.back().first), ClientError::kOk);
  }
  EXPECT_EQ(Publish(WithParents(parents)), ClientError::kConfigInvalid);
  parents.pop_back();
  EXPECT_EQ(Publish(WithParents(parents)), ClientError::kOk);
}

TEST_F(ConfigRulesTest, AParentAndItsPinnedReleaseMustBeThere) {
  EXPECT_EQ(Publish(WithParents({{kBase, 0}})), ClientError::kConfigParentNotFound);
  ASSERT_EQ(Publish(Set({{"a", "1"}}), kBase), ClientError::kOk);
  EXPECT_EQ(Publish(WithParents({{kBase, 2}})), ClientError::kConfigParentNotFound);
  EXPECT_EQ(Publish(WithParents({{kBase, 1}})), ClientError::kOk);
}

TEST_F(ConfigRulesTest, ReleasesThatAChildHasPinnedStayUntilItLetsGo) {
  ASSERT_EQ(Publish(Set({{"a", "1"}}), kBase), ClientError::kOk);
  ASSERT_EQ(Publish(WithParents({{kBase, 1}})), ClientError::kOk);
  ConfigCommand retention = Command(kBase);
  retention.mutable_set_retention()->set_releases(1);
  ASSERT_EQ(Do(retention), ClientError::kOk);
  ASSERT_EQ(Publish(Set({{"a", "2"}}), kBase), ClientError::kOk);
  EXPECT_TRUE(Has(1, kBase));
  ASSERT_EQ(Publish(WithParents({{kBase, 0}})), ClientError::kOk);
  EXPECT_EQ(Records("csn"), 0u);
  ASSERT_EQ(Publish(Set({{"a", "3"}}), kBase), ClientError::kOk);
  EXPECT_FALSE(Has(1, kBase));
  EXPECT_TRUE(Has(3, kBase));
}

// Whatever is newer than a release in use stays, so there has to be an end.
TEST_F(ConfigRulesTest, PublicationsAreRefusedWhenVeryManyHaveFollowedAReleaseInUse) {
  ASSERT_EQ(Publish(Set({{"a", "0"}}), kBase), ClientError::kOk);
  ASSERT_EQ(Publish(WithParents({{kBase, 1}})), ClientError::kOk);
  for (int i = 1; i <= config_limits::kDropped; ++i) {
    ASSERT_EQ(Publish(Set({{"a", std::to_string(i)}}), kBase), ClientError::kOk);
  }
  NumbersGoOnFrom(config_limits::kReleasesInUse - 1, kBase);
  EXPECT_EQ(Publish(Set({{"a", "x"}}), kBase), ClientError::kOk);
  EXPECT_EQ(Publish(Set({{"a", "y"}}), kBase), ClientError::kConfigHistoryFull);
  ASSERT_EQ(Publish(WithParents({{kBase, 0}})), ClientError::kOk);
  EXPECT_EQ(Publish(Set({{"a", "y"}}), kBase), ClientError::kOk);
  EXPECT_FALSE(Has(1, kBase));
}

TEST_F(ConfigRulesTest, RolloutsThatAreAbortedAgainAndAgainEndWithAPublicationForAll) {
  ASSERT_EQ(Publish(Set({{"a", "0"}})), ClientError::kOk);
  for (int i = 1; i <= 2 * config_limits::kDropped; ++i) {
    ASSERT_EQ(Rollout(Set({{"a", std::to_string(i)}}), 1), ClientError::kOk);
    ASSERT_EQ(Move(ConfigRolloutMove::ABORT), ClientError::kOk);
  }
  NumbersGoOnFrom(config_limits::kReleasesInUse, kShop);
  EXPECT_EQ(Rollout(Set({{"a", "x"}}), 1), ClientError::kConfigHistoryFull);
  EXPECT_EQ(Publish(Set({{"a", "x"}})), ClientError::kOk);
  EXPECT_EQ(Rollout(Set({{"a", "y"}}), 1), ClientError::kOk);
}

}  // namespace
}  // namespace cairn::storage
