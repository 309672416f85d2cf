// Lists of candidates and counted picks.
#ifndef CAIRN_TESTS_UNIT_COMMON_BALANCE_DRAWS_H_
#define CAIRN_TESTS_UNIT_COMMON_BALANCE_DRAWS_H_

#include <cstddef>
#include <cstdint>
#include <limits>
#include <numeric>
#include <string>
#include <vector>

#include "common/balance/picker.h"
#include "gtest/gtest.h"

namespace cairn::balance {

inline constexpr uint32_t kHuge = std::numeric_limits<uint32_t>::max();

inline std::vector<Candidate> WithWeights(const std::vector<uint32_t>& weights) {
  std::vector<Candidate> candidates;
  for (const uint32_t weight : weights) {
    candidates.push_back({.id = "instance-" + std::to_string(candidates.size()), .weight = weight});
  }
  return candidates;
}
inline std::vector<Candidate> Equal(size_t count) { return WithWeights(std::vector<uint32_t>(count, 1)); }

inline uint64_t Key(int number) { return HashOf("key-" + std::to_string(number)); }

// How often each was picked. With keys: each pick is for another key.
inline std::vector<double> Count(Picker& picker, size_t candidates, int picks, PickContext context = {},
                                 bool keys = false) {
  std::vector<double> counts(candidates, 0);
  for (int i = 0; i < picks; ++i) {
    if (keys) context.hash = Key(i);
    const std::optional<size_t> picked = picker.Pick(context);
    if (!picked.has_value() || *picked >= candidates) {
      ADD_FAILURE() << "no pick";
      return counts;
    }
    ++counts[*picked];
  }
  return counts;
}

// Each within `tolerance` (of itself) of its share of `weights`.
inline void ExpectShares(const std::vector<double>& counts, const std::vector<uint32_t>& weights,
                         double tolerance = 0.03) {
  ASSERT_EQ(counts.size(), weights.size());
  const double picks = std::accumulate(counts.begin(), counts.end(), 0.0);
  const double total = std::accumulate(weights.begin(), weights.end(), 0.0);
  for (size_t i = 0; i < counts.size(); ++i) {
    const double expected = picks * weights[i] / total;
    EXPECT_NEAR(counts[i], expected, expected * tolerance) << "candidate " << i;
  }
}

}  // namespace cairn::balance

#endif  // CAIRN_TESTS_UNIT_COMMON_BALANCE_DRAWS_H_
