// The simulator with planted bugs in the code it runs: proof that it finds such bugs.
#include <cstdio>
#include <string>
#include <vector>

#include "CLI/CLI.hpp"
#include "tests/mutations/hunt.h"

namespace cairn::mutations {
namespace {

// The seeds of a hunt are these and no others, so that a list of known seeds means the same everywhere.
constexpr uint64_t kFirstSeed = 1;
// After a change of the code under test a known seed may take another course; it is then looked for anew.
constexpr uint64_t kMostSeeds = 3000;
// So many findings tell whether something other than the histories notices a bug, too.
constexpr int kFindingsForOnly = 4;

sim::RunOptions OptionsFor(const Mutation& mutation, sim::RunOptions options) {
  options.wrong_states = mutation.wrong_states;
  options.member_set = std::string(mutation.area) == "member-set";
  return options;
}

struct Totals {
  int found = 0;
  int history_only = 0;
  std::vector<std::string> missed;
};

void Hunt(const Mutation& mutation, uint64_t seeds, const sim::RunOptions& options, KnownSeeds* known,
          Totals* totals) {
  std::optional<Finding> first;
  bool only_history = true;
  uint64_t from = kFirstSeed;
  for (int i = 0; i < kFindingsForOnly && only_history && from < kFirstSeed + seeds; ++i) {
    const std::optional<Finding> finding = Search(mutation.number, from, kFirstSeed + seeds - from, options);
    if (!finding.has_value()) break;
    if (!first.has_value()) first = finding;
    only_history = finding->checker == sim::Checker::kHistory;
    from = finding->seed + 1;
  }
  if (!first.has_value()) {
    std::printf("NOT FOUND  %-52s within %llu seeds\n", mutation.name,
                static_cast<unsigned long long>(seeds));
    totals->missed.emplace_back(mutation.name);
    known->erase(mutation.name);
    return;
  }
  ++totals->found;
  totals->history_only += only_history ? 1 : 0;
  (*known)[mutation.name] = *first;
  std::printf("seed %5llu %-52s %s%s: %s\n", static_cast<unsigned long long>(first->seed), mutation.name,
              sim::NameOf(first->checker), only_history ? " (only)" : "", first->what.substr(0, 110).c_str());
  std::fflush(stdout);
}

struct Replayed {
  int found = 0;
  int by_history = 0;
  int open = 0;
  int failed = 0;
};

// The known seed finds its bug, and nothing without it. If it does not find it any more, the others are
// tried. A bug without a known seed is open: said, and looked for with `update` only.
void Replay(const Mutation& mutation, const sim::RunOptions& options, bool update, KnownSeeds* known,
            Replayed* totals) {
  const auto entry = known->find(mutation.name);
  const bool is_open = entry == known->end();
  std::optional<Finding> finding;
  if (!is_open) finding = Search(mutation.number, entry->second.seed, 1, options);
  const bool moved = !finding.has_value();
  if (moved && (update || !is_open)) finding = Search(mutation.number, kFirstSeed, kMostSeeds, options);
  if (!finding.has_value()) {
    std::printf(
        is_open ? "open: %s has no known seed\n" : "FAILED: %s is found by none of the seeds any more\n",
        mutation.name);
    ++(is_open ? totals->open : totals->failed);
    if (update) known->erase(mutation.name);
    return;
  }
  if (moved) {
    std::printf("note: %s is now found by seed %llu (%s): %s\n", mutation.name,
                static_cast<unsigned long long>(finding->seed), sim::NameOf(finding->checker),
                update ? "written down" : "bring known_seeds.txt up to date with --update");
  }
  if (const std::optional<Finding> innocent = Search(0, finding->seed, 1, options); innocent.has_value()) {
    std::printf("FAILED: seed %llu fails without any mutation (%s): %s\n",
                static_cast<unsigned long long>(innocent->seed), sim::NameOf(innocent->checker),
                innocent->what.c_str());
    ++totals->failed;
    return;
  }
  std::fflush(stdout);
  ++totals->found;
  totals->by_history += finding->checker == sim::Checker::kHistory ? 1 : 0;
  (*known)[mutation.name] = *finding;
}

int Main(int argc, char** argv) {
  sim::RunOptions options;
  std::vector<std::string> names;
  std::string known_path;
  uint64_t seeds = kMostSeeds;
  bool list = false;
  bool hunt = false;
  bool replay = false;
  bool update = false;
  CLI::App app{
      "Runs the simulator on code with planted bugs (tests/mutations/README.md).\n"
      "Exit code 0: all were found (--hunt, --replay), or the seeds passed; 1: not; 2: wrong arguments."};
  app.add_flag("--list", list, "Names the planted bugs");
  app.add_flag("--hunt", hunt, "Looks for the first seed that finds each");
  app.add_flag("--replay", replay,
               "Runs the known seed of each, with its bug (must be found) and without (must pass)");
  app.add_flag("--update", update,
               "With --replay: looks anew for those without a seed that finds them, and writes the list");
  app.add_option("--mutation", names, "Only these");
  app.add_option("--known", known_path,
                 "The list of known seeds: read by --replay, written by --hunt and --update");
  app.add_option("--seeds", seeds, "How many seeds")->capture_default_str();
  app.add_option("--seed", options.seed, "First seed of a run that is neither --hunt nor --replay")
      ->capture_default_str();
  app.add_option("--members", options.members, "Members of the cluster; 0: drawn from the seed")
      ->capture_default_str();
  app.add_flag("--zookeeper", options.zookeeper, "Every seed has ZooKeeper's clients")->excludes("--known");
  app.footer(
      "Examples:\n  simulate_mutated --hunt\n  simulate_mutated --mutation raft-vote-before-sync --seed 7 "
      "--seeds 1");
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
  if (chosen.empty() || (!names.empty() && chosen.size() != names.size())) {
    std::fprintf(stderr, "simulate_mutated: no such mutation; --list names them\n");
    return 2;
  }
  if (list) {
    for (const Mutation& mutation : chosen)
      std::printf("%-10s %-52s %s\n", mutation.area, mutation.name, mutation.scenario);
    return 0;
  }
  KnownSeeds known = known_path.empty() ? KnownSeeds() : ReadKnownSeeds(known_path);
  const auto write_known = [&] {
    if (known_path.empty() || WriteKnownSeeds(known_path, known)) return true;
    std::fprintf(stderr, "simulate_mutated: cannot write %s\n", known_path.c_str());
    return false;
  };
  if (replay) {
    Replayed totals;
    for (const Mutation& mutation : chosen) {
      Replay(mutation, OptionsFor(mutation, options), update, &known, &totals);
    }
    std::printf("%zu planted bugs: %d found, %d of them by what clients saw; %d open, %d failed\n",
                chosen.size(), totals.found, totals.by_history, totals.open, totals.failed);
    if (update && !write_known()) return 2;
    return totals.failed == 0 ? 0 : 1;
  }
  if (hunt) {
    Totals totals;
    for (const Mutation& mutation : chosen) {
      Hunt(mutation, seeds, OptionsFor(mutation, options), &known, &totals);
    }
    std::printf("%d of %zu found, %d of them by histories only\n", totals.found, chosen.size(),
                totals.history_only);
    for (const std::string& name : totals.missed) std::printf("not found: %s\n", name.c_str());
    if (!write_known()) return 2;
    return totals.missed.empty() ? 0 : 1;
  }
  if (names.size() != 1) {
    std::fprintf(stderr, "simulate_mutated: --hunt, --replay, --list, or one --mutation\n");
    return 2;
  }
  const std::optional<Finding> finding =
      Search(chosen.front().number, options.seed, seeds, OptionsFor(chosen.front(), options));
  if (!finding.has_value()) return 0;
  std::printf("seed %llu finds %s (%s): %s\n", static_cast<unsigned long long>(finding->seed),
              names.front().c_str(), sim::NameOf(finding->checker), finding->what.c_str());
  return 1;
}

}  // namespace
}  // namespace cairn::mutations

int main(int argc, char** argv) { return cairn::mutations::Main(argc, argv); }
