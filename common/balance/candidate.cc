#include "common/balance/candidate.h"

#include <xxhash.h>

#include <algorithm>
#include <limits>

namespace cairn::balance {

uint64_t HashOf(std::string_view key) { return XXH3_64bits(key.data(), key.size()); }

std::vector<Usable> UsableOf(absl::Span<const Candidate> candidates) {
  const bool any_weight = std::any_of(candidates.begin(), candidates.end(), [](const Candidate& candidate) {
    return candidate.eligible && candidate.weight > 0;
  });
  const auto counts = [any_weight](const Candidate& candidate) {
    return candidate.eligible && (candidate.weight > 0 || !any_weight);
  };
  uint32_t priority = std::numeric_limits<uint32_t>::max();
  for (const Candidate& candidate : candidates) {
    if (counts(candidate)) priority = std::min(priority, candidate.priority);
  }
  std::vector<Usable> usable;
  for (size_t i = 0; i < candidates.size(); ++i) {
    if (!counts(candidates[i]) || candidates[i].priority != priority) continue;
    usable.push_back({i, std::max<uint32_t>(candidates[i].weight, 1)});
  }
  std::sort(usable.begin(), usable.end(), [&](const Usable& a, const Usable& b) {
    return candidates[a.index].id < candidates[b.index].id;
  });
  return usable;
}

}  // namespace cairn::balance
