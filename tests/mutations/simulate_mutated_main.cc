// The simulator with planted bugs in the code it runs: proof that it finds such bugs.
#include <algorithm>
#include <iostream>
#include <span>
#include <string>
#include <vector>

#include "CLI/CLI.hpp"
#include "tests/mutations/active.h"
#include "tests/simulation/deaths.h"
#include "tests/simulation/judge.h"

namespace cairn::mutations {
namespace {

// A bug that one seed in 200 finds escapes so many seeds once in three million changes of the code.
constexpr uint64_t kBudgetOfSeeds = 3000;

// Only the rows that allow no miss count, because the others can miss by chance.
bool HuntWithJudge(const Mutation& mutation, std::span<const sim::JudgeRow> rows, uint64_t first_seed,
                   uint64_t seeds) {
  for (uint64_t seed = first_seed; seed < first_seed + seeds; ++seed) {
    for (const sim::JudgeRow& row : rows) {
      if (row.percent_allowed > 0) continue;
      active.set(mutation.number);
      const std::string miss = row.run(seed);
      active.reset();
      if (miss.empty() || !row.run(seed).empty()) continue;
      std::cout << "seed " << seed << " finds " << mutation.name << " (judge): " << row.demand << ": " << miss
                << '\n';
      return true;
    }
  }
  std::cout << "FAILED: no row of the judge finds " << mutation.name << '\n';
  return false;
}

// Each search runs in a process of its own, because a bug may end it.
bool Hunt(const Mutation& mutation, uint64_t seeds, sim::RunOptions options) {
  constexpr uint64_t kSizesAndBakes = 21;
  constexpr uint64_t kListingSeeds = 40;
  if (std::string(mutation.area) == "rollout")
    return HuntWithJudge(mutation, sim::RolloutRows(), options.seed, kSizesAndBakes);
  if (std::string(mutation.area) == "listing")
    return HuntWithJudge(mutation, sim::ListingRows(), options.seed, kListingSeeds);
  if (std::string(mutation.area) == "protection")
    return HuntWithJudge(mutation, sim::ProtectionRows(), options.seed, kListingSeeds);
  options.wrong_states = mutation.wrong_states;
  options.member_set = std::string(mutation.area) == "member-set";
  options.zookeeper = std::string(mutation.area) == "zookeeper";
  const std::optional<sim::FailedRun> found =
      sim::RunInChild(options, seeds, [&] { active.set(mutation.number); });
  if (!found.has_value()) {
    std::cout << "FAILED: none of " << seeds << " seeds finds " << mutation.name << '\n';
    return false;
  }
  options.seed = found->seed;
  if (const std::optional<sim::FailedRun> innocent = sim::RunInChild(options, 1)) {
    std::cout << "FAILED: seed " << found->seed << " also fails without " << mutation.name << ": "
              << innocent->report.violation << '\n';
    return false;
  }
  std::cout << "seed " << found->seed << " finds " << mutation.name << " ("
            << sim::NameOf(found->report.checker) << "): " << found->report.violation << '\n';
  return true;
}

int Main(int argc, char** argv) {
  sim::RunOptions options;
  std::vector<std::string> names;
  uint64_t seeds = kBudgetOfSeeds;
  bool list = false;
  CLI::App app{
      "Looks for the first seed that fails with a planted bug, and passes without it "
      "(tests/mutations/README.md).\n"
      "Exit code 0: each bug was found; 1: not; 2: wrong arguments."};
  app.add_flag("--list", list, "Only names the planted bugs");
  app.add_option("--mutation", names, "Only these");
  app.add_option("--seeds", seeds, "How many seeds")->capture_default_str();
  app.add_option("--seed", options.seed, "The first seed")->capture_default_str();
  app.add_option("--members", options.members, "Members of the cluster; 0: drawn from the seed")
      ->capture_default_str();
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  std::vector<Mutation> chosen;
  for (const Mutation& mutation : All()) {
    const bool wanted = names.empty() || std::find(names.begin(), names.end(), mutation.name) != names.end();
    if (wanted) chosen.push_back(mutation);
  }
  if (!names.empty() && chosen.size() != names.size()) {
    std::cerr << "simulate_mutated: no such mutation; --list names them\n";
    return 2;
  }
  bool found_all = true;
  for (const Mutation& mutation : chosen) {
    if (list) {
      std::cout << mutation.name << ": " << mutation.scenario << '\n';
    } else if (!Hunt(mutation, seeds, options)) {
      found_all = false;
    }
    std::cout.flush();
  }
  return found_all ? 0 : 1;
}

}  // namespace
}  // namespace cairn::mutations

int main(int argc, char** argv) { return cairn::mutations::Main(argc, argv); }
