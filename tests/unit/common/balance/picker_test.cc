// What holds of every policy, and what round robin, weighted random and least request promise.
#include "common/balance/picker.h"

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "common/balance/random.h"
#include "gmock/gmock.h"
#include "tests/unit/common/balance/draws.h"

namespace cairn::balance {
namespace {

using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::Optional;

constexpr uint64_t kSeed = 4711;

struct Case {
  Policy policy;
  bool zone_first;
};

std::string NameOf(const ::testing::TestParamInfo<Case>& info) {
  std::string name(PolicyName(info.param.policy));
  std::replace(name.begin(), name.end(), '-', '_');
  return name + (info.param.zone_first ? "_in_zone" : "");
}

std::vector<Case> Cases() {
  std::vector<Case> cases;
  for (const Policy policy : AllPolicies()) {
    cases.push_back({policy, false});
    cases.push_back({policy, true});
  }
  return cases;
}

class EveryPolicyTest : public ::testing::TestWithParam<Case> {
 protected:
  static std::unique_ptr<Picker> New(uint64_t seed = kSeed) {
    return MakePicker({.policy = GetParam().policy, .zone_first = GetParam().zone_first, .seed = seed});
  }
  std::unique_ptr<Picker> picker_ = New();
};
INSTANTIATE_TEST_SUITE_P(All, EveryPolicyTest, ::testing::ValuesIn(Cases()), NameOf);

TEST_P(EveryPolicyTest, PicksNobodyBeforeAListAndFromAnEmptyOne) {
  EXPECT_EQ(picker_->Pick({}), std::nullopt);
  picker_->Update({});
  EXPECT_EQ(picker_->Pick({.hash = 7, .zone = "a"}), std::nullopt);
  picker_->Update(Equal(3));
  picker_->Update({});
  EXPECT_EQ(picker_->Pick({}), std::nullopt);
}

TEST_P(EveryPolicyTest, PicksTheOnlyOneEachTime) {
  picker_->Update(Equal(1));
  EXPECT_THAT(Count(*picker_, 1, 50), ElementsAre(50));
}

TEST_P(EveryPolicyTest, PicksNobodyWhenNobodyIsEligible) {
  std::vector<Candidate> candidates = Equal(4);
  for (Candidate& candidate : candidates) candidate.eligible = false;
  picker_->Update(candidates);
  EXPECT_EQ(picker_->Pick({.hash = 1}), std::nullopt);
}

TEST_P(EveryPolicyTest, PicksEligibleOnesOnlyAndAllOfThem) {
  std::vector<Candidate> candidates = Equal(6);
  candidates[0].eligible = candidates[3].eligible = false;
  picker_->Update(candidates);
  const std::vector<double> counts = Count(*picker_, 6, 600, {}, true);
  for (const size_t i : {0, 3}) EXPECT_EQ(counts[i], 0);
  for (const size_t i : {1, 2, 4, 5}) EXPECT_GT(counts[i], 0);
}

TEST_P(EveryPolicyTest, LeavesOutWeightZeroWhileAnybodyHasAWeight) {
  picker_->Update(WithWeights({0, 3, 0, 1}));
  const std::vector<double> counts = Count(*picker_, 4, 400, {}, true);
  EXPECT_EQ(counts[0] + counts[2], 0);
  EXPECT_GT(counts[1], 0);
  EXPECT_GT(counts[3], 0);
}

TEST_P(EveryPolicyTest, UsesWeightZeroWhenNobodyEligibleHasAWeight) {
  std::vector<Candidate> candidates = WithWeights({0, 3, 0});
  candidates[1].eligible = false;
  picker_->Update(candidates);
  const std::vector<double> counts = Count(*picker_, 3, 300, {}, true);
  EXPECT_GT(counts[0], 0);
  EXPECT_EQ(counts[1], 0);
  EXPECT_GT(counts[2], 0);
}

TEST_P(EveryPolicyTest, UsesAHigherPriorityOnlyWhenNobodyOfALowerIsEligible) {
  std::vector<Candidate> candidates = Equal(4);
  candidates[2].priority = candidates[3].priority = 5;
  candidates[3].zone = "a";
  picker_->Update(candidates);
  std::vector<double> counts = Count(*picker_, 4, 200, {.zone = "a"}, true);
  EXPECT_EQ(counts[2] + counts[3], 0);
  candidates[0].eligible = candidates[1].eligible = false;
  picker_->Update(candidates);
  counts = Count(*picker_, 4, 200, {}, true);
  EXPECT_EQ(counts[0] + counts[1], 0);
  EXPECT_GT(counts[2], 0);
  EXPECT_GT(counts[3], 0);
}

TEST_P(EveryPolicyTest, TakesWeightsOfAnySize) {
  picker_->Update(WithWeights({kHuge, kHuge, 1}));
  const std::vector<double> counts = Count(*picker_, 3, 3000, {}, true);
  EXPECT_GT(counts[0], 500);
  EXPECT_GT(counts[1], 500);
}

TEST_P(EveryPolicyTest, TheSameSeedGivesTheSamePicksAndAnotherDoesNot) {
  const auto sequence = [](uint64_t seed) {
    const std::unique_ptr<Picker> picker = New(seed);
    picker->Update(Equal(50));
    std::vector<size_t> picks;
    for (int i = 0; i < 20; ++i) picks.push_back(picker->Pick({}).value());
    return picks;
  };
  EXPECT_EQ(sequence(1), sequence(1));
  // Each process begins elsewhere: not all send their first request to the same instance.
  std::set<size_t> first;
  for (uint64_t seed = 0; seed < 20; ++seed) first.insert(sequence(seed).front());
  EXPECT_GT(first.size(), 5);
}

TEST_P(EveryPolicyTest, TheOrderOfTheListDoesNotMatter) {
  std::vector<Candidate> candidates = WithWeights({1, 2, 3, 4, 5});
  picker_->Update(candidates);
  std::reverse(candidates.begin(), candidates.end());
  const std::unique_ptr<Picker> other = New();
  other->Update(candidates);
  for (int i = 0; i < 100; ++i) {
    EXPECT_EQ(picker_->Pick({.hash = Key(i)}).value(), 4 - other->Pick({.hash = Key(i)}).value());
  }
}

TEST_P(EveryPolicyTest, AnUpdateThatOnlyReordersTheListDisturbsNoTurn) {
  std::vector<Candidate> candidates = WithWeights({1, 2, 3, 4, 5});
  picker_->Update(candidates);
  const std::unique_ptr<Picker> updated = New();
  updated->Update(candidates);
  for (int i = 0; i < 100; ++i) {
    std::rotate(candidates.begin(), candidates.begin() + 1, candidates.end());
    updated->Update(candidates);
    const size_t picked = updated->Pick({.hash = Key(i)}).value();
    ASSERT_EQ(candidates[picked].id, "instance-" + std::to_string(picker_->Pick({.hash = Key(i)}).value()));
  }
}

TEST_P(EveryPolicyTest, AvoidsWhatItIsToldToAsLongAsThereIsAnother) {
  picker_->Update(Equal(4));
  std::vector<size_t> avoid;
  for (size_t left = 4; left > 0; --left) {
    const std::optional<size_t> picked = picker_->Pick({.hash = 17, .avoid = avoid});
    ASSERT_TRUE(picked.has_value());
    EXPECT_EQ(std::count(avoid.begin(), avoid.end(), *picked), 0);
    avoid.push_back(*picked);
  }
  EXPECT_EQ(picker_->Pick({.hash = 17, .avoid = avoid}), std::nullopt);
}

TEST_P(EveryPolicyTest, ThoseRefusedByOneAreSpreadOverAllOthers) {
  picker_->Update(Equal(5));
  std::vector<double> counts(5, 0);
  const std::vector<size_t> avoid = {2};
  for (int i = 0; i < 5000; ++i) ++counts[picker_->Pick({.hash = Key(i), .avoid = avoid}).value()];
  EXPECT_EQ(counts[2], 0);
  for (const size_t i : {0, 1, 3, 4}) EXPECT_GT(counts[i], 800) << i;
}

TEST_P(EveryPolicyTest, AChangeBeforeEachPickStarvesNobody) {
  // Small tables: they are made anew each time.
  const auto picker = MakePicker({.policy = GetParam().policy,
                                  .zone_first = GetParam().zone_first,
                                  .seed = kSeed,
                                  .ring_points = 64,
                                  .maglev_size = 101});
  std::vector<double> counts(10, 0);
  std::vector<Candidate> candidates = Equal(10);
  Random random(kSeed);
  for (int i = 0; i < 5000; ++i) {
    candidates[random.Below(10)].eligible ^= true;
    picker->Update(candidates);
    if (const auto picked = picker->Pick({.hash = Key(i)})) ++counts[*picked];
  }
  EXPECT_THAT(counts, Each(::testing::Gt(300)));
}

// --- Names ---

TEST(PolicyTest, NamesAreReadBack) {
  for (const Policy policy : AllPolicies()) EXPECT_THAT(ParsePolicy(PolicyName(policy)), Optional(policy));
  EXPECT_EQ(ParsePolicy("random"), std::nullopt);
}

// --- Round robin ---

TEST(RoundRobinTest, GoesThroughAllInTheOrderOfIds) {
  const auto picker = MakePicker({.policy = Policy::kRoundRobin, .seed = kSeed});
  picker->Update(WithWeights({1, 9, 1, 1}));
  size_t last = picker->Pick({}).value();
  for (int i = 0; i < 20; ++i) {
    const size_t next = picker->Pick({}).value();
    EXPECT_EQ(next, (last + 1) % 4);
    last = next;
  }
}

TEST(RoundRobinTest, GoesOnBehindTheLastOneWhenTheListChanges) {
  const auto picker = MakePicker({.policy = Policy::kRoundRobin, .seed = kSeed});
  std::vector<Candidate> candidates = Equal(5);
  picker->Update(candidates);
  while (picker->Pick({}) != 2) {
  }
  candidates[3].eligible = false;  // the next one goes
  candidates.insert(candidates.begin(), {.id = "a newcomer"});
  picker->Update(candidates);
  EXPECT_EQ(candidates[picker->Pick({}).value()].id, "instance-4");
  EXPECT_EQ(candidates[picker->Pick({}).value()].id, "a newcomer");
}

// --- Weighted random ---

TEST(WeightedRandomTest, EachGetsItsShare) {
  for (const std::vector<uint32_t>& weights :
       {std::vector<uint32_t>{1, 1, 1}, {1, 2, 3, 4}, {10, 1, 5, 7, 3}, {kHuge, kHuge / 2, kHuge / 3}}) {
    const auto picker = MakePicker({.policy = Policy::kWeightedRandom, .seed = kSeed});
    picker->Update(WithWeights(weights));
    ExpectShares(Count(*picker, weights.size(), 400'000), weights);
  }
}

TEST(WeightedRandomTest, OnePickSaysNothingAboutTheNext) {
  const auto picker = MakePicker({.policy = Policy::kWeightedRandom, .seed = kSeed});
  picker->Update(Equal(4));
  std::vector<double> pairs(16, 0);
  size_t last = picker->Pick({}).value();
  for (int i = 0; i < 400'000; ++i) {
    const size_t next = picker->Pick({}).value();
    ++pairs[last * 4 + next];
    last = next;
  }
  ExpectShares(pairs, std::vector<uint32_t>(16, 1));
}

// --- Least request ---

TEST(LeastRequestTest, UsesIdleCandidatesByWeight) {
  const std::vector<uint32_t> weights = {1, 2, 3, 4};
  const auto picker = MakePicker({.policy = Policy::kLeastRequest, .seed = kSeed});
  picker->Update(WithWeights(weights));
  ExpectShares(Count(*picker, 4, 400'000), weights);
}

TEST(LeastRequestTest, OfTwoTheOneWithLessUnderWayForItsWeightIsPicked) {
  const auto picker = MakePicker({.policy = Policy::kLeastRequest, .seed = kSeed});
  picker->Update(WithWeights({1, 10}));
  const std::vector<uint32_t> outstanding = {2, 19};  // 2.0 and 1.9 for one of weight
  EXPECT_THAT(Count(*picker, 2, 100, {.outstanding = outstanding}), ElementsAre(0, 100));
  const std::vector<uint32_t> huge = {kHuge / 10, kHuge};
  EXPECT_THAT(Count(*picker, 2, 100, {.outstanding = huge}), ElementsAre(100, 0));
}

TEST(LeastRequestTest, TheBusiestOfManyIsNeverPicked) {
  const auto picker = MakePicker({.policy = Policy::kLeastRequest, .seed = kSeed});
  picker->Update(Equal(10));
  std::vector<uint32_t> outstanding(10, 5);
  outstanding[4] = 6;
  EXPECT_EQ(Count(*picker, 10, 10'000, {.outstanding = outstanding})[4], 0);
}

TEST(LeastRequestTest, QueuesStayFarShorterThanWithOneChoice) {
  constexpr size_t kCandidates = 100;
  const auto longest = [](Policy policy) {
    const auto picker = MakePicker({.policy = policy, .seed = kSeed});
    picker->Update(Equal(kCandidates));
    std::vector<uint32_t> outstanding(kCandidates, 0);
    for (size_t i = 0; i < 100 * kCandidates; ++i)
      ++outstanding[picker->Pick({.outstanding = outstanding}).value()];
    return *std::max_element(outstanding.begin(), outstanding.end());
  };
  EXPECT_LE(longest(Policy::kLeastRequest), 103);  // the mean is 100
  EXPECT_GE(longest(Policy::kWeightedRandom), 120);
}

}  // namespace
}  // namespace cairn::balance
