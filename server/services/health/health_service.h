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
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "common/lifetime.h"
#include "proto/internal/registry.pb.h"
#include "server/core/kernel/member_kernel.h"
#include "server/core/kernel/system_listener.h"
#include "server/loop/ports.h"
#include "server/services/health/check_backlog.h"
#include "server/services/health/check_targets.h"
#include "server/services/health/health_plan.h"
#include "server/services/health/port_users.h"
#include "server/services/health/prober.h"
#include "server/services/health/unreachable_checks.h"
#include "server/services/listing/host_marks.h"
#include "server/services/listing/registry_sources.h"
#include "server/services/registry/registry_service.h"
#include "server/telemetry/families.h"
#include "server/telemetry/histogram.h"

namespace cairn::server {

struct HealthOptions {
  uint32_t floor_percent = 50;
  // The last resort replaces `floor_percent`, unless the operator has set that.
  bool floor_is_explicit = false;
  // How long an instance may outlive its TTL after the loss of a member, or while its siblings are silent
  // too.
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
  CheckDelay behind;
};

class HealthService final : private RegistryService::Observer,
                            private SystemListener,
                            private UnreachableChecks::Owner {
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
  bool HasOverdue(const ServiceName& service) const {
    return expiries_.has_value() && expiries_->HasOverdue(service);
  }
  // Null if the kernel expires no leases.
  ExpiryDriver* expiries() { return expiries_.has_value() ? &*expiries_ : nullptr; }
  HealthCheckStats stats() const;
  void AddMetrics(MetricFamilies* out) const;

 private:
  using Running = RunningCheck;
  using Watched = CheckedInstance;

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
  void NoteDelay(Running& running, absl::Duration until, const ProbeResult& result);
  void Decide(const std::string& key, const std::shared_ptr<Running>& running, ProbeResult result) override;
  void Report(const Watched& watched, const std::shared_ptr<Running>& running,
              absl::Duration siblings_follow) override;
  void ProposeResult(const Watched& watched, const std::shared_ptr<Running>& running,
                     internal::CheckResult result);
  // Called with a healthy result. True if it must come from a newer instance at the same address and port.
  bool IsAnsweredByNewcomer(Watched& watched, const Running& running);
  void ReportTakenAddress(const Watched& watched, const std::shared_ptr<Running>& running);
  // A check's latest result in the store, whether it is shown or not.
  struct Recorded {
    cairn::v1::InstanceState state = cairn::v1::INSTANCE_STATE_UNSPECIFIED;
    bool port_closed = false;
  };
  // `port_closed` costs another read of the store, so it is filled in only with `needs_port`.
  Recorded RecordedResult(const Watched& watched, const std::string& check, bool needs_port);
  absl::Duration Chance(absl::Duration below);
  bool MayHold() const override;
  const CatalogInstance* InstanceOf(const Watched& watched) const;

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
  CheckedInstances watched_;
  CheckRuns runs_{kernel_, registry_, prober_};
  TakenAddresses addresses_{kernel_, registry_};
  HostMarks host_marks_{kernel_, registry_};
  PortUsers ports_;
  UnreachableChecks unreachable_{
      *this, {kernel_, registry_, prober_, runs_, plan_, watched_}, options_.max_expiry_delay};
  RegistrySources expiry_sources_{kernel_, registry_, addresses_, [this] { return MayHold(); }};
  std::optional<ExpiryDriver> expiries_;
  HealthCheckStats counted_;
  CheckBacklog backlog_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_HEALTH_HEALTH_SERVICE_H_
