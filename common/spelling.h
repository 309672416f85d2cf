// Measures how far a mistyped name is from a known one.
#ifndef CAIRN_COMMON_SPELLING_H_
#define CAIRN_COMMON_SPELLING_H_

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <vector>

namespace cairn {

// A wrong letter costs more than other slips, because two of them often make another word: Contact, Connect.
inline constexpr size_t kSlipCost = 2;
inline constexpr size_t kWrongLetterCost = 3;

// The edit distance, where a missing letter, an extra letter and two swapped letters are each one slip.
inline size_t SpellingDistance(std::string_view a, std::string_view b) {
  const size_t width = b.size() + 1;
  std::vector<size_t> table((a.size() + 1) * width);
  const auto cost = [&](size_t i, size_t j) -> size_t& { return table[i * width + j]; };
  for (size_t i = 0; i <= a.size(); ++i) {
    for (size_t j = 0; j <= b.size(); ++j) {
      if (i == 0 || j == 0) {
        cost(i, j) = (i + j) * kSlipCost;
        continue;
      }
      cost(i, j) = std::min({cost(i - 1, j) + kSlipCost, cost(i, j - 1) + kSlipCost,
                             cost(i - 1, j - 1) + (a[i - 1] == b[j - 1] ? 0 : kWrongLetterCost)});
      if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
        cost(i, j) = std::min(cost(i, j), cost(i - 2, j - 2) + kSlipCost);
    }
  }
  return cost(a.size(), b.size());
}

}  // namespace cairn

#endif  // CAIRN_COMMON_SPELLING_H_
