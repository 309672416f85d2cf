// Rollouts that run, looked at once a second: each member says what its clients reported (one entry for each
// rollout whose totals have changed, however many clients), and the leader judges the guards.
//
// Whether enough clients have applied it is judged once in each step, when its time is over: what clients do
// later, as restart, is no fault of the release. When some have just left without a report it is judged when
// they are back or count as gone, some seconds later. The time is counted by the leader's clock and put into
// the log every two seconds, and so is that it was judged, so that a new leader goes on from there: a change
// of leader lengthens it by the time without one, and two seconds; and the clients of the former one have
// some seconds to come back before it is judged. Totals of members that the leader has had no connection to
// for some seconds count for nothing: their clients are elsewhere by now. It says so in the log, so that
// nobody shows them twice; such a member says its own again once it is back.
//
// A promotion that comes in while the word of the guard is on its way does not save the rollout: the reason
// names the step that was judged.
//
// Lost clients and the clock of a plan with `bake_s` are the work of RolloutPilot.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_DESK_H_
#define CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_DESK_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "common/lifetime.h"
#include "proto/internal/config.pb.h"
#include "server/core/kernel/member_kernel.h"
#include "server/loop/ports.h"
#include "server/services/config/catalog.h"
#include "server/services/config/rollout_pilot.h"
#include "server/services/config/watches.h"
#include "storage/tables/config/rollout_sum.h"

namespace cairn::server {

class RolloutDesk {
 public:
  using Propose = std::function<void(internal::ConfigCommand command)>;
  // Tells another member that a client is here by now, and runs on what it rejected there unless the version
  // is empty.
  using TakeBack = std::function<void(raft::NodeId member, const ClientReport& back)>;

  // All are borrowed. `started_ms` tells this process from earlier ones of the member.
  RolloutDesk(MemberKernel& kernel, const ConfigCatalog& catalog, ConfigWatches& watches, int64_t started_ms,
              HasOverdueInstances has_overdue, Propose propose, TakeBack take_back);

  // Whether nothing is to be proposed: the catalog is not whole, or the member stops. Rollouts that are first
  // seen meanwhile began under another leader.
  void SetPaused(bool paused) { paused_ = paused; }
  // A rollout may have begun, or what was reported of one has changed.
  void OnChanged();
  uint64_t aborts() const { return aborts_; }

 private:
  // Of a rollout that runs.
  struct Watched {
    // As leader: the step that is timed, since when, and what had passed before.
    int64_t id = 0;
    uint32_t step = 0;
    uint64_t term = 0;
    absl::Duration since;
    uint64_t before_ms = 0;
    bool taken_over = false;  // the step began under another leader
    uint64_t noted_ms = 0;
    bool judged = false;  // enough had applied it when the step's time was over
    bool aborting = false;
    absl::Duration missed_member_at = -absl::InfiniteDuration();
    RolloutPilot pilot;
  };
  void Arm();
  void Look();
  uint64_t LedTerm() const;
  void SayTotals(const ConfigNamespace& name_space);
  void TakeBackElsewhere(const ConfigNamespace& name_space) const;
  bool CountsFaults() const { return kernel_.store().level() >= storage::Level::kSafeDefaults; }
  void NoteReachable(const ConfigNamespace& name_space);
  // Whether its clients may still be there. Of members noted.
  bool Counts(uint64_t member) const;
  void ForgetUnreachable(const ConfigNamespace& name_space);
  void Judge(const ConfigNamespace& name_space, Watched* watched);
  bool ReachesMembers(const ConfigNamespace& name_space, const Watched& watched) const;
  void Steer(const ConfigNamespace& name_space, const RolloutVerdict& verdict, Watched* watched);
  void EndIfLeading(const ConfigNamespace& name_space, uint64_t term, internal::ConfigCommand end);
  uint64_t Elapsed(const ConfigNamespace& name_space, Watched* watched);
  bool IsTimeUp(const cairn::v1::RolloutGuard& guard, const Watched& watched, uint64_t elapsed_ms,
                bool leaving) const;
  void NoteClock(const ConfigNamespace& name_space, uint64_t elapsed_ms, Watched* watched);

  MemberKernel& kernel_;
  const ConfigCatalog& catalog_;
  ConfigWatches& watches_;
  const int64_t started_ms_;
  const HasOverdueInstances has_overdue_;
  const Propose propose_;
  const TakeBack take_back_;
  bool paused_ = true;
  uint64_t led_term_ = 0;  // the term in which this member led when it looked last; 0: it did not
  std::map<std::string, Watched> watched_;
  std::map<uint64_t, absl::Duration>
      reached_;  // as leader: when each member that reported was last connected
  std::unique_ptr<Timer> timer_;
  uint64_t aborts_ = 0;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_DESK_H_
