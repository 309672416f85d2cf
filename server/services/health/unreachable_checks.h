// Owns a check while it cannot reach its instance. A timeout or a missing route may be the fault of this
// member, or of the whole network. So a second member must confirm it, and a sibling must be reachable. The
// second member takes over the check if it gets an answer.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_HEALTH_UNREACHABLE_CHECKS_H_
#define CAIRN_SERVER_SERVICES_HEALTH_UNREACHABLE_CHECKS_H_

#include <functional>
#include <string>

#include "server/services/health/check_witnesses.h"
#include "server/services/health/running_check.h"

namespace cairn::server {

class UnreachableChecks {
 public:
  class Owner {
   public:
    virtual ~Owner() = default;
    // True if the store can hold instances beside healthy ones.
    virtual bool MayHold() const = 0;
    // Takes the result of one run. `key` is that of the instance's record.
    virtual void Decide(const std::string& key, const RunningCheckPtr& running, ProbeResult result) = 0;
    // Proposes what the runs have come to. `siblings_follow` is as in cairn.internal.CheckResult.
    virtual void Report(const CheckedInstance& watched, const RunningCheckPtr& running,
                        absl::Duration siblings_follow) = 0;
  };
  struct Dependencies {
    MemberKernel& kernel;
    RegistryService& registry;
    Prober& prober;
    CheckRuns& runs;
    const internal::HealthPlan& plan;
    const CheckedInstances& watched;
  };

  UnreachableChecks(Owner& owner, const Dependencies& member, absl::Duration longest_delay)
      : owner_(owner),
        member_(member),
        siblings_(member.kernel.loop(), member.registry.catalog(), member.runs, longest_delay) {}

  void OnChanged(const InstanceChanged& change) { siblings_.OnChanged(change); }
  // Call this every second.
  void Tick() { siblings_.Tick(); }

  // Returns the member that must do the run, or 0 for this one.
  raft::NodeId BeforeRun(const RunningCheckPtr& running);
  static void OnResult(const ProbeResult& result, CheckDoubt& doubt);
  // Call this when a check has failed often enough to turn critical, and its last run reached nothing.
  // `is_change` is true if the store does not have the failure yet.
  void OnFailed(const std::string& key, const RunningCheckPtr& running, bool is_change);
  // Returns the time that the siblings of a held instance need to return too, or 0.
  absl::Duration TimeForReturns(const CheckedInstance& watched, const RunningCheck& running) const;

 private:
  const CatalogInstance* InstanceOf(const CheckedInstance& watched) const;
  // Asks a second member to run the check. If `is_change` is true, it also looks for a reachable sibling.
  // Reports the failure if the answers confirm it.
  void Ask(const std::string& key, const RunningCheckPtr& running, bool is_change);
  // If a member does not answer, it asks the next one.
  void AskSecond(const std::string& key, const RunningCheckPtr& running, size_t skipped,
                 std::function<void()> done);
  void OnAnswers(const std::string& key, const RunningCheckPtr& running, absl::Duration hold);
  // Ends the hold of an instance that still fails, if its siblings turn out to live.
  void EndHoldIfSiblingsLive(const CheckedInstance& watched, const RunningCheck& running);

  Owner& owner_;
  const Dependencies member_;
  CheckWitnesses siblings_;
  absl::Duration was_blind_at_ = -absl::InfiniteDuration();
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_HEALTH_UNREACHABLE_CHECKS_H_
