#include "common/balance/zone_first.h"

#include <memory>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "tests/unit/common/balance/draws.h"

namespace cairn::balance {
namespace {

using ::testing::Each;
using ::testing::Gt;

// Eight in each of three zones.
class ZoneFirstTest : public ::testing::TestWithParam<Policy> {
 protected:
  static constexpr size_t kEach = 8;

  ZoneFirstTest() {
    for (const char* zone : {"a", "b", "c"}) {
      for (size_t i = 0; i < kEach; ++i)
        candidates_.push_back({.id = zone + std::to_string(i), .zone = zone});
    }
  }
  // The part of requests from `zone` that stays in it.
  double PartThatStays(const std::string& zone) {
    picker_->Update(candidates_);
    constexpr int kPicks = 50'000;
    double stays = 0;
    const std::vector<double> counts = Count(*picker_, candidates_.size(), kPicks, {.zone = zone}, true);
    for (size_t i = 0; i < counts.size(); ++i) {
      if (candidates_[i].zone == zone) stays += counts[i];
    }
    return stays / kPicks;
  }
  // The first `count` of the first zone fail.
  void Fail(size_t count) {
    for (size_t i = 0; i < count; ++i) candidates_[i].eligible = false;
  }

  std::vector<Candidate> candidates_;
  std::unique_ptr<Picker> picker_ = MakePicker({.policy = GetParam(), .zone_first = true, .seed = 31});
};
INSTANTIATE_TEST_SUITE_P(Policies, ZoneFirstTest,
                         ::testing::Values(Policy::kRoundRobin, Policy::kSmoothWeighted,
                                           Policy::kWeightedRandom, Policy::kLeastRequest, Policy::kRingHash,
                                           Policy::kMaglev));

TEST_P(ZoneFirstTest, AHealthyZoneKeepsItsRequests) {
  for (const char* zone : {"a", "b", "c"}) EXPECT_DOUBLE_EQ(PartThatStays(zone), 1);
}

TEST_P(ZoneFirstTest, AZoneThatLosesAQuarterKeepsItsRequests) {
  Fail(2);
  EXPECT_DOUBLE_EQ(PartThatStays("a"), 1);
}

TEST_P(ZoneFirstTest, AZoneThatLosesHalfSendsThreeInTenElsewhere) {
  Fail(4);
  EXPECT_NEAR(PartThatStays("a"), 0.7, 0.021);
  EXPECT_DOUBLE_EQ(PartThatStays("b"), 1);
}

TEST_P(ZoneFirstTest, AZoneThatLosesAllSendsAllElsewhere) {
  Fail(kEach);
  EXPECT_DOUBLE_EQ(PartThatStays("a"), 0);
  const std::vector<double> counts = Count(*picker_, candidates_.size(), 10'000, {.zone = "a"}, true);
  for (size_t i = kEach; i < counts.size(); ++i) EXPECT_GT(counts[i], 0) << candidates_[i].id;
}

TEST_P(ZoneFirstTest, WhenTheOthersAreGoneTheZoneCarriesAll) {
  Fail(6);
  for (size_t i = kEach; i < candidates_.size(); ++i) candidates_[i].eligible = false;
  EXPECT_DOUBLE_EQ(PartThatStays("a"), 1);
}

TEST_P(ZoneFirstTest, RequestsOfNoZoneOrAnUnknownOneGoEverywhere) {
  picker_->Update(candidates_);
  for (const char* zone : {"", "d"}) {
    EXPECT_THAT(Count(*picker_, candidates_.size(), 10'000, {.zone = zone}, true), Each(Gt(200)));
  }
}

TEST_P(ZoneFirstTest, AReserveInTheZoneIsNotUsedBeforeTheOthers) {
  for (size_t i = 0; i < kEach; ++i) candidates_[i].priority = 1;
  EXPECT_DOUBLE_EQ(PartThatStays("a"), 0);
  for (size_t i = kEach; i < candidates_.size(); ++i) candidates_[i].eligible = false;
  EXPECT_DOUBLE_EQ(PartThatStays("a"), 1);
}

TEST_P(ZoneFirstTest, WeightCountsNotHeads) {
  for (Candidate& candidate : candidates_) candidate.weight = 2;
  candidates_[0].weight = 14;  // half of the zone's weight
  Fail(1);
  EXPECT_NEAR(PartThatStays("a"), 0.7, 0.021);
}

TEST(ZoneFirstKeysTest, EqualKeysStayTogetherWhileSomeLeave) {
  const auto picker = MakePicker({.policy = Policy::kMaglev, .zone_first = true, .seed = 1});
  const auto other = MakePicker({.policy = Policy::kMaglev, .zone_first = true, .seed = 2});
  std::vector<Candidate> candidates = {{.id = "a1", .zone = "a"},
                                       {.id = "a2", .zone = "a", .eligible = false}};
  for (int i = 0; i < 5; ++i) candidates.push_back({.id = "b" + std::to_string(i), .zone = "b"});
  picker->Update(candidates);
  other->Update(candidates);
  for (int i = 0; i < 2000; ++i) {
    const PickContext context = {.hash = Key(i), .zone = "a"};
    EXPECT_EQ(picker->Pick(context), other->Pick(context));
  }
}

}  // namespace
}  // namespace cairn::balance
