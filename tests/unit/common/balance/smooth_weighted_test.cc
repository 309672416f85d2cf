#include "common/balance/smooth_weighted.h"

#include <algorithm>
#include <deque>
#include <numeric>
#include <string>
#include <vector>

#include "common/balance/random.h"
#include "gmock/gmock.h"
#include "tests/unit/common/balance/draws.h"

namespace cairn::balance {
namespace {

std::vector<std::vector<uint32_t>> ListsOfWeights() {
  std::vector<std::vector<uint32_t>> lists = {{1, 1, 1},
                                              {5, 1, 1},
                                              {4, 1, 1, 1, 1},
                                              {1, 2, 3, 4},
                                              {100, 1},
                                              {7, 7, 3, 1, 1000},
                                              {kHuge, kHuge - 1, kHuge / 2}};
  Random random(99);
  for (int i = 0; i < 10; ++i) {
    std::vector<uint32_t> weights;
    for (uint64_t count = 2 + random.Below(20); count > 0; --count) {
      weights.push_back(static_cast<uint32_t>(1 + random.Below(50)));
    }
    lists.push_back(weights);
  }
  return lists;
}

// In every stretch of `window` picks, each candidate's count is within `bound` of its exact share.
void ExpectEven(Picker& picker, const std::vector<uint32_t>& weights, size_t window, double bound) {
  const double total = std::accumulate(weights.begin(), weights.end(), 0.0);
  std::deque<size_t> last;
  std::vector<double> counts(weights.size(), 0);
  for (int i = 0; i < 5000; ++i) {
    last.push_back(picker.Pick({}).value());
    ++counts[last.back()];
    if (last.size() > window) {
      --counts[last.front()];
      last.pop_front();
    }
    if (last.size() < window) continue;
    for (size_t j = 0; j < weights.size(); ++j) {
      ASSERT_NEAR(counts[j], static_cast<double>(window) * weights[j] / total, bound)
          << "candidate " << j << " of weight " << weights[j] << " after pick " << i;
    }
  }
}

TEST(SmoothWeightedTest, EachGetsItsShare) {
  for (const std::vector<uint32_t>& weights : ListsOfWeights()) {
    SmoothWeighted picker(7);
    picker.Update(WithWeights(weights));
    const double total = std::accumulate(weights.begin(), weights.end(), 0.0);
    const double least = *std::min_element(weights.begin(), weights.end());
    // So many picks that two more or less are not 3 %.
    ExpectShares(Count(picker, weights.size(), static_cast<int>(100 * total / least)), weights);
  }
}

TEST(SmoothWeightedTest, NoStretchOfPicksIsMoreThanTwoFromItsShare) {
  for (const std::vector<uint32_t>& weights : ListsOfWeights()) {
    for (const size_t window : {1, 2, 7, 50, 333}) {
      SmoothWeighted picker(window);
      picker.Update(WithWeights(weights));
      ExpectEven(picker, weights, window, 2);
    }
  }
}

TEST(SmoothWeightedTest, AWholeCycleIsExact) {
  const std::vector<uint32_t> weights = {5, 1, 3};
  SmoothWeighted picker(3);
  picker.Update(WithWeights(weights));
  for (int i = 0; i < 20; ++i) EXPECT_THAT(Count(picker, 3, 9), ::testing::ElementsAre(5, 1, 3));
}

TEST(SmoothWeightedTest, TheHeavyOneIsNotPickedInARow) {
  SmoothWeighted picker(11);
  picker.Update(WithWeights({4, 1, 1, 1, 1}));
  size_t last = picker.Pick({}).value();
  for (int i = 0; i < 100; ++i) {
    const size_t next = picker.Pick({}).value();
    EXPECT_FALSE(last == 0 && next == 0) << i;
    last = next;
  }
}

TEST(SmoothWeightedTest, SharesAreEvenAgainAfterAnyChange) {
  SmoothWeighted picker(5);
  Random random(6);
  for (int round = 0; round < 50; ++round) {
    std::vector<uint32_t> weights(3 + random.Below(10), 0);
    for (uint32_t& weight : weights) weight = static_cast<uint32_t>(1 + random.Below(9));
    picker.Update(WithWeights(weights));
    (void)Count(picker, weights.size(), 100);  // until everybody has had a turn
    ExpectEven(picker, weights, 60, 2);
  }
}

TEST(SmoothWeightedTest, OneThatComesAndGoesLeavesTheSharesAlone) {
  const std::vector<uint32_t> weights = {1, 2, 3, 4};
  std::vector<Candidate> candidates = WithWeights(weights);
  candidates.push_back({.id = "comes and goes", .weight = 2});
  SmoothWeighted picker(8);
  std::vector<double> counts(5, 0);
  for (int i = 0; i < 200'000; ++i) {
    candidates.back().eligible = i / 50 % 2 == 0;
    picker.Update(candidates);
    ++counts[picker.Pick({}).value()];
  }
  // It is there for half of the time, and has 2 of 12 then.
  EXPECT_NEAR(counts.back(), 200'000 / 12.0, 200'000 / 12.0 * 0.05);
  counts.pop_back();
  ExpectShares(counts, weights);
}

}  // namespace
}  // namespace cairn::balance
