// A Prometheus that scrapes the programs of a RolloutWorld, and answers one query: the highest share of
// failed requests among the programs, of at least 100 requests each. The manual prints that query.
#ifndef CAIRN_TESTS_SIMULATION_ROLLOUT_METRICS_H_
#define CAIRN_TESTS_SIMULATION_ROLLOUT_METRICS_H_

#include <algorithm>
#include <map>

#include "server/services/config/metrics/source.h"
#include "tests/simulation/judge.h"

namespace cairn::sim {

class SimulatedPrometheus {
 public:
  // Times are whole seconds of the world.
  explicit SimulatedPrometheus(int range) : range_(range) {}

  int range() const { return range_; }

  // One program serves the requests of one second.
  void Serve(int now, int program, double failing_share, Dice& dice) {
    Counts& counts = by_scrape_[(now + 100'000) / ScrapeInterval()][program];
    const int requests =
        static_cast<int>(requests_per_s) + dice.Chance(requests_per_s - static_cast<int>(requests_per_s));
    counts.requests += requests;
    for (int i = 0; i < requests; ++i) counts.errors += dice.Chance(failing_share + shared_failures + kNoise);
  }

  // The running scrape interval is not visible yet.
  server::MetricValue ValueAt(int time) const {
    if (is_down) return absl::UnavailableError("Prometheus is down");
    const int end = (time + 100'000) / ScrapeInterval();
    std::map<int, Counts> sums;
    for (auto scrape = by_scrape_.lower_bound(end - kScrapesInRange); scrape != by_scrape_.lower_bound(end);
         ++scrape) {
      for (const auto& [program, counts] : scrape->second) {
        sums[program].requests += counts.requests;
        sums[program].errors += counts.errors;
      }
    }
    if (sums.empty()) return absl::NotFoundError("the query matches nothing");
    double worst = 0;
    for (const auto& [program, sum] : sums)
      worst = std::max(worst, 1.0 * sum.errors / std::max(sum.requests, 100));
    return worst;
  }

  double requests_per_s = 5;   // of each program
  double shared_failures = 0;  // They hit all programs, as in an outage of a database.
  bool is_down = false;

 private:
  static constexpr int kScrapesInRange = 4;
  static constexpr double kNoise = 0.005;

  struct Counts {
    int requests = 0, errors = 0;
  };

  int ScrapeInterval() const { return range_ / kScrapesInRange; }

  const int range_;
  std::map<int, std::map<int, Counts>> by_scrape_;
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_ROLLOUT_METRICS_H_
