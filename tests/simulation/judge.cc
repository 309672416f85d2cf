#include "tests/simulation/judge.h"

#include <algorithm>
#include <cstdio>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/check.h"

namespace cairn::sim {
namespace {

uint64_t digest_of_seed = 0;

}  // namespace

void AddToDigest(uint64_t seen) { digest_of_seed = (digest_of_seed ^ seen) * 0x9e3779b97f4a7c15 + 1; }

std::vector<std::unique_ptr<Member>> MakeFounders(size_t count, Scheduler& scheduler, Network& network,
                                                  Dice& dice, int times_slower) {
  server::NodeOptions options;
  options.heartbeat_interval *= times_slower;
  options.election_timeout *= times_slower;
  options.cluster_id = 1;
  options.found_cluster = true;
  options.members.resize(count);
  for (size_t i = 0; i < count; ++i) {
    options.members[i].id = raft::NodeId(i + 1);
    options.members[i].name = absl::StrCat("m", i + 1);
    options.members[i].peer_urls = {Member::FirstUrlOf(options.members[i].id)};
  }
  std::vector<std::unique_ptr<Member>> members;
  for (const server::MemberInfo& info : options.members) {
    options.self = info.id;
    options.name = info.name;
    options.incarnation = 1000 + info.id.value();
    members.push_back(
        std::make_unique<Member>(scheduler, network, dice, options, DiskFaults(), /*clock_rate=*/1));
    members.back()->on_fatal = [](const absl::Status& why) { CAIRN_CHECK(false) << why.ToString(); };
  }
  return members;
}

bool RunJudge(std::span<const JudgeRow> rows, uint64_t first_seed, uint64_t asked_seeds,
              bool prints_digests) {
  constexpr size_t kExplainedMisses = 3;
  SimLoop::is_never_busy = prints_digests;
  bool holds = true;
  for (const JudgeRow& row : rows) {
    const uint64_t seeds = asked_seeds == 1 ? 1 : std::max(asked_seeds, row.least_seeds);  // 1 replays a miss
    std::vector<uint64_t> missed;
    std::string details;
    for (uint64_t seed = first_seed; seed < first_seed + seeds; ++seed) {
      digest_of_seed = 0;
      const std::string miss = row.run(seed);
      if (prints_digests)
        absl::StrAppend(&details, "\n    digest of ", seed, ": ", absl::Hex(digest_of_seed));
      if (miss.empty()) continue;
      missed.push_back(seed);
      if (missed.size() <= kExplainedMisses) absl::StrAppend(&details, "\n    seed ", seed, ": ", miss);
    }
    if (missed.size() > kExplainedMisses)
      absl::StrAppend(&details, "\n    all seeds: ", absl::StrJoin(missed, " "));
    std::puts(absl::StrCat(missed.size(), " of ", seeds, " missed: ", row.demand, details).c_str());
    std::fflush(stdout);
    holds = holds && missed.size() * 100 <= seeds * row.percent_allowed + 100 * row.spare_misses;
  }
  return holds;
}

}  // namespace cairn::sim
