// Health checks on one member: runs those of the instances that the plan gives to it, and reports what they
// come to, where that differs from what is recorded. On the leader: keeps the plan.
//
//   catalog, plan ─▶ which instances are this member's ─▶ a timer for each check ─▶ Prober
//   result ─▶ Streak ─▶ differs from the record? ─▶ a command with generation and epoch
//
// Whoever runs a check compares with the record each time, so that a report that got lost is made again, and
// nobody need remember what was sent.
//
// Thread safety: the core loop's thread.
// Lifetime:      kernel, registry, targets, prober and random outlive it. Stop() before the kernel stops.
#ifndef CAIRN_SERVER_SERVICES_HEALTH_HEALTH_SERVICE_H_
#define CAIRN_SERVER_SERVICES_HEALTH_HEALTH_SERVICE_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "common/lifetime.h"
#include "proto/internal/registry.pb.h"
#include "server/core/kernel/member_kernel.h"
#include "server/core/kernel/system_listener.h"
#include "server/loop/ports.h"
#include "server/services/health/check_targets.h"
#include "server/services/health/check_witnesses.h"
#include "server/services/health/health_plan.h"
#include "server/services/health/prober.h"
#include "server/services/health/streak.h"
#include "server/services/health/ttl_witnesses.h"
#include "server/services/registry/registry_service.h"
#include "server/telemetry/families.h"
#include "server/telemetry/histogram.h"

namespace cairn::server {

struct HealthOptions {
  uint32_t floor_percent = 50;
  // From feature level 6 on, the last resort replaces `floor_percent`, unless the operator has set that.
  bool floor_is_explicit = false;
  absl::Duration max_expiry_delay = absl::Minutes(1);
};

struct HealthCheckStats {
  uint64_t epoch = 0;
  size_t members = 0;    // that take part
  size_t instances = 0;  // whose checks this member runs
  size_t checks = 0;
  size_t handed_over = 0;  // checks whose instance only another member reaches
  size_t under_way = 0;
  uint64_t passing = 0;  // runs, by outcome
  uint64_t warning = 0;
  uint64_t critical = 0;
  uint64_t reports = 0;          // changes of state that were proposed
  uint64_t reports_dropped = 0;  // because of another generation or epoch
  uint64_t plans = 0;            // proposed by this member
  DurationHistogram took;
  DurationHistogram lag;  // how much later than meant runs began
};

class HealthService final : private RegistryService::Observer, private SystemListener {
 public:
  struct Dependencies {
    MemberKernel& kernel;
    RegistryService& registry;
    Random& random;
    CheckTargets& targets;
    Prober& prober;
  };
  HealthService(const HealthOptions& options, const Dependencies& dependencies);
  ~HealthService() override;
  HealthService(const HealthService&) = delete;
  HealthService& operator=(const HealthService&) = delete;

  // No check is run any more.
  void Stop();

  // True on the leader while the expiry of an instance of the service waits.
  bool HasOverdue(const ServiceName& service) const { return ttl_witnesses_.HasOverdue(service); }
  HealthCheckStats stats() const;
  void AddMetrics(MetricFamilies* out) const;

 private:
  // One check of one of this member's instances.
  struct Running {
    std::shared_ptr<const ProbeTarget> target;
    uint64_t fingerprint = 0;
    absl::Duration interval;
    uint32_t passing_after = 1;
    uint32_t failing_after = 1;
    Streak streak;
    cairn::v1::InstanceState decided = cairn::v1::INSTANCE_STATE_UNSPECIFIED;
    std::string note;
    bool port_closed = false;  // in the run that `decided` comes from
    absl::Duration due;        // when the next run is meant to begin
    bool under_way = false;
    bool proposing = false;
    std::unique_ptr<Timer> timer;

    absl::Duration passed_at;  // the last time; an estimate until this member has seen it
    absl::Duration doubted_at = -absl::InfiniteDuration();
    raft::NodeId helper;           // It runs the check, because this member cannot reach the instance.
    bool is_blind = false;         // This member has failed again since the helper took over.
    bool tries_again = false;      // Such a run is under way.
    bool is_doubted = false;       // A failure awaits its confirmation.
    bool was_unreachable = false;  // in the last failed run
    bool is_confirmed = false;     // A second member has been asked since the last answer.
    std::unique_ptr<Timer> last_chance;
  };
  struct Watched {
    std::string name_space;
    std::string service;
    std::string id;
    int64_t generation = 0;
    std::map<std::string, std::shared_ptr<Running>> checks;  // by id

    internal::InstanceKey Key() const;
  };

  // --- RegistryService::Observer ---
  void OnInstancesChanged(const CatalogChanges& changes) override;
  void OnInstancesRebuilt() override;
  // --- SystemListener ---
  void OnApplied(std::span<const storage::RevisionEvents> events) override;
  void OnStateLeaving() override;
  void OnStateReplaced() override;
  void SetOutOfService(std::string_view reason) override;

  // --- The plan ---
  void ReadPlan(storage::Store& store);
  void Tick();
  void LearnMembers();
  void KeepPlan();
  void ProposePlan(internal::HealthPlan plan);

  // --- Whose checks this member runs ---
  void ReconcileAll();
  // `instance` nullptr: it is gone.
  void Reconcile(const ServiceName& service, const std::string& id, const CatalogInstance* instance);
  void StartChecks(const cairn::v1::Instance& instance, Watched* watched);

  // --- Running them ---
  void Schedule(const std::string& key, const std::shared_ptr<Running>& running, absl::Duration delay);
  void Run(const std::string& key, const std::shared_ptr<Running>& running);
  void OnResult(const std::string& key, const std::shared_ptr<Running>& running, absl::Duration began,
                ProbeResult result);
  void Decide(const std::string& key, const std::shared_ptr<Running>& running, ProbeResult result);
  // `siblings_follow` is as in cairn.internal.CheckResult.
  void Report(const Watched& watched, const std::shared_ptr<Running>& running,
              absl::Duration siblings_follow);
  // A check's latest result in the store, whether it is shown or not.
  struct Recorded {
    cairn::v1::InstanceState state = cairn::v1::INSTANCE_STATE_UNSPECIFIED;
    bool port_closed = false;
  };
  // `port_closed` costs another read of the store, so it is filled in only with `needs_port`.
  Recorded RecordedResult(const Watched& watched, const std::string& check, bool needs_port);
  absl::Duration Chance(absl::Duration below);

  // --- Instances that this member cannot reach (unreachable_checks.cc) ---
  bool MayHold() const;
  const CatalogInstance* InstanceOf(const Watched& watched) const;
  // Asks a second member, and with `is_change` looks for witnesses. It then reports the failure, if that
  // stands.
  void Doubt(const std::string& key, const std::shared_ptr<Running>& running, bool is_change);
  // If a member does not answer, it asks the next one.
  void AskSecond(const std::string& key, const std::shared_ptr<Running>& running, size_t skipped,
                 std::function<void()> done);
  void ReportDoubted(const std::string& key, const std::shared_ptr<Running>& running, absl::Duration hold);
  // Ends the hold of an instance that still fails, if its siblings turn out to live.
  void SeekLateWitness(const Watched& watched, const Running& running);
  void TryAgain(const std::shared_ptr<Running>& running);
  // Returns the time that the siblings of a held instance need to return too, or 0.
  absl::Duration TimeForReturns(const Watched& watched, const Running& running) const;

  const HealthOptions options_;
  MemberKernel& kernel_;
  RegistryService& registry_;
  Random& random_;
  CheckTargets& targets_;
  Prober& prober_;
  bool stopped_ = false;
  bool out_of_service_ = false;
  internal::HealthPlan plan_;
  PlanKeeper keeper_;
  bool proposing_plan_ = false;
  std::unique_ptr<Timer> tick_;
  std::map<std::string, Watched> watched_;  // by key of the record
  CheckRuns runs_{kernel_, registry_, prober_};
  TakenAddresses addresses_{kernel_, registry_};
  CheckWitnesses check_witnesses_{kernel_.loop(), registry_.catalog(), runs_, options_.max_expiry_delay};
  TtlWitnesses ttl_witnesses_{kernel_, registry_, addresses_, options_.max_expiry_delay,
                              [this] { return MayHold(); }};
  absl::Duration was_blind_at_ = -absl::InfiniteDuration();
  HealthCheckStats counted_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_HEALTH_HEALTH_SERVICE_H_
