#include "server/services/health/health_plan.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/services/health/streak.h"

namespace cairn::server {
namespace {

using testing::ElementsAre;

internal::HealthPlan PlanOf(uint64_t epoch, const std::vector<uint64_t>& members) {
  internal::HealthPlan plan;
  plan.set_epoch(epoch);
  for (const uint64_t member : members) plan.add_member_ids(member);
  return plan;
}

TEST(OwnerTest, InstancesAreSpreadEvenlyAndOnlyThoseOfOneWhoLeavesMove) {
  const internal::HealthPlan three = PlanOf(1, {11, 22, 33});
  const internal::HealthPlan two = PlanOf(2, {11, 33});
  std::map<uint64_t, int> owned;
  for (int i = 0; i < 30'000; ++i) {
    const std::string key = "idefault" + std::to_string(i);
    const uint64_t owner = OwnerOf(three, key).value();
    ++owned[owner];
    if (owner != 22) {
      EXPECT_EQ(OwnerOf(two, key).value(), owner);
    }
  }
  ASSERT_EQ(owned.size(), 3u);
  for (const auto& [member, count] : owned) EXPECT_NEAR(count, 10'000, 500) << member;
}

TEST(OwnerTest, WithoutMembersNobodyOwns) {
  EXPECT_EQ(OwnerOf(internal::HealthPlan(), "i"), raft::NodeId(0));
}

class PlanKeeperTest : public testing::Test {
 protected:
  // One second later, these were heard; what is proposed is taken.
  std::vector<uint64_t> Tick(const std::vector<uint64_t>& heard) {
    now_ += absl::Seconds(1);
    std::vector<PlanKeeper::Member> members;
    for (const uint64_t id : {1, 2, 3}) {
      const bool is_heard = std::find(heard.begin(), heard.end(), id) != heard.end();
      members.push_back({raft::NodeId(id), is_heard});
    }
    if (auto next = keeper_.Next(now_, plan_, members, 50)) {
      EXPECT_EQ(next->epoch(), plan_.epoch() + 1);
      plan_ = *std::move(next);
    }
    return {plan_.member_ids().begin(), plan_.member_ids().end()};
  }
  PlanKeeper keeper_;
  internal::HealthPlan plan_;
  absl::Duration now_ = absl::Hours(1);
};

TEST_F(PlanKeeperTest, TheFirstPlanTakesWhoIsThereAndStays) {
  EXPECT_THAT(Tick({1, 2, 3}), ElementsAre(1, 2, 3));
  for (int i = 0; i < 100; ++i) Tick({1, 2, 3});
  EXPECT_EQ(plan_.epoch(), 1u);
  EXPECT_EQ(plan_.floor_percent(), 50u);
}

TEST_F(PlanKeeperTest, ASilentMemberIsLeftOutWithinFiveSeconds) {
  Tick({1, 2, 3});
  for (int i = 0; i < 3; ++i) EXPECT_THAT(Tick({1, 3}), ElementsAre(1, 2, 3));
  EXPECT_THAT(Tick({1, 3}), ElementsAre(1, 3));
  EXPECT_EQ(plan_.epoch(), 2u);
}

TEST_F(PlanKeeperTest, AMomentOfSilenceChangesNothing) {
  Tick({1, 2, 3});
  for (int i = 0; i < 20; ++i)
    Tick(i % 4 == 0 ? std::vector<uint64_t>{1, 2, 3} : std::vector<uint64_t>{1, 3});
  EXPECT_EQ(plan_.epoch(), 1u);
}

TEST_F(PlanKeeperTest, OneThatIsBackTakesPartOnceItStays) {
  Tick({1, 2, 3});
  for (int i = 0; i < 10; ++i) Tick({1, 3});
  for (int i = 0; i < 5; ++i) EXPECT_THAT(Tick({1, 2, 3}), ElementsAre(1, 3));
  EXPECT_THAT(Tick({1, 2, 3}), ElementsAre(1, 2, 3));
}

TEST_F(PlanKeeperTest, ANewLeaderWaitsBeforeItLeavesAnybodyOut) {
  plan_ = PlanOf(7, {1, 2, 3});
  plan_.set_floor_percent(50);
  EXPECT_THAT(Tick({3}), ElementsAre(1, 2, 3));
  for (int i = 0; i < 6; ++i) Tick({3});
  EXPECT_THAT(Tick({3}), ElementsAre(3));
  EXPECT_EQ(plan_.epoch(), 8u);
}

// The members that ran them were replaced, all within a few seconds.
TEST_F(PlanKeeperTest, WhenNobodyOfThePlanIsLeftWhoIsThereTakesOverAtOnce) {
  plan_ = PlanOf(7, {8, 9});
  EXPECT_THAT(Tick({1, 3}), ElementsAre(1, 3));
  EXPECT_EQ(plan_.epoch(), 8u);
}

TEST(StreakTest, SoManyInARowDecide) {
  constexpr auto kGood = cairn::v1::INSTANCE_STATE_PASSING;
  constexpr auto kBad = cairn::v1::INSTANCE_STATE_CRITICAL;
  Streak streak;
  EXPECT_EQ(streak.Add(kBad, 2, 3), std::nullopt);
  EXPECT_EQ(streak.Add(kBad, 2, 3), std::nullopt);
  EXPECT_EQ(streak.Add(kGood, 2, 3), std::nullopt);
  EXPECT_EQ(streak.Add(kBad, 2, 3), std::nullopt) << "it begins anew";
  EXPECT_EQ(streak.Add(kBad, 2, 3), std::nullopt);
  EXPECT_EQ(streak.Add(kBad, 2, 3), kBad);
  EXPECT_EQ(streak.Add(kGood, 2, 3), std::nullopt);
  EXPECT_EQ(streak.Add(cairn::v1::INSTANCE_STATE_WARNING, 2, 3), cairn::v1::INSTANCE_STATE_WARNING)
      << "a warning is good enough to count";
  EXPECT_EQ(streak.Add(kGood, 2, 3), kGood);
}

}  // namespace
}  // namespace cairn::server
