// What a pick costs, by policy and number of candidates, and what an update costs when one of them has
// changed its eligibility.

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "benchmark/benchmark.h"
#include "common/balance/outlier.h"
#include "common/balance/picker.h"

namespace cairn::balance {
namespace {

std::vector<Candidate> Candidates(int64_t count) {
  std::vector<Candidate> candidates;
  for (int64_t i = 0; i < count; ++i) {
    candidates.push_back({.id = "10.0.0.17:" + std::to_string(20000 + i),
                          .zone = "zone-" + std::to_string(i % 3),
                          .weight = static_cast<uint32_t>(1 + i % 7)});
  }
  return candidates;
}

void BM_Pick(benchmark::State& state, Policy policy, bool zone_first) {
  const std::unique_ptr<Picker> picker = MakePicker({.policy = policy, .zone_first = zone_first, .seed = 1});
  const std::vector<Candidate> candidates = Candidates(state.range(0));
  picker->Update(candidates);
  const std::vector<uint32_t> outstanding(candidates.size(), 3);
  uint64_t key = 0;
  for (auto _ : state) {
    benchmark::DoNotOptimize(
        picker->Pick({.hash = Mix(++key), .zone = "zone-1", .outstanding = outstanding}));
  }
}

void BM_Update(benchmark::State& state, Policy policy, bool zone_first) {
  const std::unique_ptr<Picker> picker = MakePicker({.policy = policy, .zone_first = zone_first, .seed = 1});
  std::vector<Candidate> candidates = Candidates(state.range(0));
  picker->Update(candidates);
  for (auto _ : state) {
    candidates[candidates.size() / 2].eligible ^= true;
    picker->Update(candidates);
  }
}

void BM_Report(benchmark::State& state) {
  OutlierDetector detector({});
  std::vector<std::string> ids;
  for (const Candidate& candidate : Candidates(state.range(0))) ids.push_back(candidate.id);
  detector.Keep(ids, absl::ZeroDuration());
  size_t i = 0;
  for (auto _ : state) detector.Report(ids[++i % ids.size()], true, absl::Seconds(1));
}
BENCHMARK(BM_Report)->Arg(10)->Arg(1000);

void RegisterAll() {
  for (const bool zone_first : {false, true}) {
    for (const Policy policy : AllPolicies()) {
      const std::string name = std::string(PolicyName(policy)) + (zone_first ? "/zone-first" : "");
      for (const int64_t count : {10, 100, 1000, 10'000}) {
        benchmark::RegisterBenchmark(("pick/" + name).c_str(), BM_Pick, policy, zone_first)->Arg(count);
      }
      for (const int64_t count : {100, 10'000}) {
        benchmark::RegisterBenchmark(("update/" + name).c_str(), BM_Update, policy, zone_first)
            ->Arg(count)
            ->Unit(benchmark::kMicrosecond);
      }
    }
  }
}

}  // namespace
}  // namespace cairn::balance

int main(int argc, char** argv) {
  benchmark::Initialize(&argc, argv);
  if (benchmark::ReportUnrecognizedArguments(argc, argv)) return 1;
  cairn::balance::RegisterAll();
  benchmark::RunSpecifiedBenchmarks();
  return 0;
}
