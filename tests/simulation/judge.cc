#include "tests/simulation/judge.h"

#include <cstdio>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace cairn::sim {

bool RunJudge(std::span<const JudgeRow> rows, uint64_t first_seed, uint64_t seeds) {
  constexpr size_t kExplainedMisses = 3;
  bool holds = true;
  for (const JudgeRow& row : rows) {
    std::vector<uint64_t> missed;
    std::string details;
    for (uint64_t seed = first_seed; seed < first_seed + seeds; ++seed) {
      const std::string miss = row.run(seed);
      if (miss.empty()) continue;
      missed.push_back(seed);
      if (missed.size() <= kExplainedMisses) absl::StrAppend(&details, "\n    seed ", seed, ": ", miss);
    }
    if (missed.size() > kExplainedMisses)
      absl::StrAppend(&details, "\n    all seeds: ", absl::StrJoin(missed, " "));
    std::puts(absl::StrCat(missed.size(), " of ", seeds, " missed: ", row.demand, details).c_str());
    std::fflush(stdout);
    holds = holds && missed.empty();
  }
  return holds;
}

}  // namespace cairn::sim
