// Looks at each running rollout once a second. Every member writes its changed totals to the log, and the
// leader judges them.
//
// The leader logs its clocks too, so a new leader goes on from there. It stops counting a member that it has
// not reached for five seconds, because that member's clients have moved. It also empties that member's
// totals, so that nobody shows those clients twice.
//
// Thread safety: the core loop's thread. The references are borrowed.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_DESK_H_
#define CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_DESK_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/services/config/metrics/queries.h"
#include "server/services/config/rollout/fetchers.h"
#include "server/services/config/rollout/pilot.h"
#include "server/services/config/rollout/places.h"
#include "server/services/config/watches.h"

namespace cairn::server {

class RolloutDesk {
 public:
  // Tells another member that a client watches here now, and has applied the report's version unless that is
  // empty.
  using TakeBack = std::function<void(raft::NodeId member, const ClientReport& back)>;
  struct Clients {
    ConfigWatches& watches;
    RolloutRuns& runs;
    RolloutFetchers& fetchers;
  };

  struct Sources {
    std::function<int64_t()> wall_clock_ms;
    HasOverdueInstances has_overdue;  // may be empty
    MetricQueries& metrics;
  };

  RolloutDesk(MemberKernel& kernel, const ConfigCatalog& catalog, Clients clients, Sources sources,
              ProposeConfigCommand propose, TakeBack take_back);

  // It proposes nothing while the catalog is incomplete, or the member stops.
  void SetPaused(bool paused) { paused_ = paused; }
  // A rollout may have begun.
  void OnChanged();
  bool HasRollouts() const { return timer_ != nullptr; }
  uint64_t aborts() const { return aborts_; }

 private:
  // What the leader keeps for one rollout in one term.
  struct Led {
    int64_t id = 0;
    uint64_t term = 0;
    std::optional<uint32_t> step = {};
    absl::Duration since = {};               // when this leader first saw the step
    absl::Duration before = {}, noted = {};  // the step's age then, and in the log
    bool was_taken_over = false;             // The step began under another leader.
    bool is_judged = false;  // Enough clients had applied the target when `within_s` was over.
    bool is_aborting = false, wrote_canaries = false;
    absl::Duration missed_member_at = -absl::InfiniteDuration();
    RolloutTimers timers = {};
    RolloutPilot pilot = {};
    MetricQueries::Subscription answers = {};
    MetricStates metrics = {};
    std::optional<absl::Duration> judged_at = {};
  };

  void Look();
  uint64_t LedTerm() const {
    return !paused_ && kernel_.leader() == kernel_.self() ? kernel_.term().value() : 0;
  }
  void Propose(const ConfigNamespace& rollout, internal::ConfigTotals totals) const;
  void Count(const ConfigNamespace& rollout);
  void TakeBackElsewhere(const ConfigNamespace& rollout, const std::vector<RolloutClient>& clients) const;
  Led& Lead(const ConfigNamespace& rollout);
  // Returns whether the leader reaches all members whose totals say something.
  bool GatherTotals(RolloutFacts& facts);
  MetricFacts GatherMetrics(const ConfigNamespace& rollout, Led& led) const;
  void Judge(const ConfigNamespace& rollout, Led& led);
  void NoteClock(const ConfigNamespace& rollout, absl::Duration age, Led& led) const;
  void MoveIfLeading(const ConfigNamespace& rollout, internal::ConfigRolloutMove move);

  MemberKernel& kernel_;
  const ConfigCatalog& catalog_;
  const Clients clients_;
  const Sources sources_;
  const int64_t started_ms_ =
      sources_.wall_clock_ms();  // It tells this process from the member's earlier ones.
  const ProposeConfigCommand propose_;
  const TakeBack take_back_;
  bool paused_ = true;
  uint64_t led_term_ = 0;  // at the last look; 0: it did not lead
  std::map<std::string, Led> led_;
  std::map<uint64_t, absl::Duration> reached_at_;  // by member
  std::unique_ptr<Timer> timer_;
  uint64_t aborts_ = 0;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_DESK_H_
