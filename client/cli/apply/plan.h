// The steps that lead from a cluster's state to a folder, in the order in which they are taken.
//
// Thread safety: values and pure functions.
// Lifetime:      a plan borrows the folder and the state.
#ifndef CAIRN_CLIENT_CLI_APPLY_PLAN_H_
#define CAIRN_CLIENT_CLI_APPLY_PLAN_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/cli/apply/cluster_state.h"
#include "client/cli/apply/folder.h"
#include "client/cli/security/auth_client.h"

namespace cairn::client::apply {

struct Step {
  enum class Action : uint8_t {
    kPublish,
    kFollow,  // A rollout of the declared content runs already.
    kAbort,   // A rollout of other content runs.
    kRecord,  // The content is right, but came by hand. An equal release gets the folder's mark.
    kDelete,
    kChangeRights,
    kGuard,  // Only the guard differs.
  };
  enum class Outcome : uint8_t { kPlanned, kRefused, kDone, kRollingOut, kAborted, kHeld, kSkipped, kFailed };

  void Refuse(const std::string& place, const std::string& why) {
    if (outcome != Outcome::kRefused) problem = place + ": " + why;
    outcome = Outcome::kRefused;
    has_only_drift = false;
  }

  // For a refusal that comes from a change by hand or an abort, and not from a fault in the files.
  void RefuseForDrift(const std::string& why) {
    const bool has_no_fault = outcome != Outcome::kRefused || has_only_drift;
    Refuse(declared->place, why);
    has_only_drift = has_no_fault;
  }

  Action action = Action::kPublish;
  const char* kind = "config";  // or "role", "user", "quota", "protection"
  std::string name;
  Outcome outcome = Outcome::kPlanned;
  std::string problem;  // why it is refused, aborted, held or skipped, or has failed

  // For a configuration.
  const DeclaredConfig* declared = nullptr;
  const NamespaceState* state = nullptr;
  v1::ConfigDiff diff;
  const v1::RolloutPlan* rollout = nullptr;  // null: everybody gets the release at once
  std::optional<v1::ConfigGuard> guard;      // to be stored
  const v1::RolloutPlan* guarded = nullptr;  // the declared rollout, or else a stored guard that stays
  bool repairs = false;                      // Its rollout completes at once if most clients are unhealthy.
  bool is_revert = false;                    // Only for kAbort: no publication follows.
  bool goes_back = false;                    // The declared content is current, or has been.
  bool completes = false;                    // Only for kFollow: everybody gets the release at once.
  bool awaits_restart = false;               // Only for kRollingOut: the run has stopped waiting for it.
  bool has_only_drift = false;
  bool was_aborted = false;         // It is refused, because a rollout of its changes was aborted.
  std::set<std::string> waits_for;  // The step is held while one of these namespaces rolls out.
  uint64_t release = 0;             // once it is published

  // For rights.
  std::string change;  // such as "grant service write --name web"
  std::function<absl::Status(Client&)> call;
  Rights gives;
  bool lifts_protection = false;  // It removes or relaxes one, before the configurations change.
};

// Says how a revert can pass by its rollout.
inline std::string AdviceInOutage(const Step& step) {
  return "In an outage, give it to all clients at once: add --only " + step.name + " --no-rollout";
}

struct Plan {
  std::vector<Step> steps;
  std::vector<Step> withheld;           // They would undo a revocation. They stop no other step.
  std::vector<std::string> undeclared;  // namespaces in the scope that the folder does not name
  std::vector<std::string> notes;
  v1::WhoAmIResponse caller;
  size_t unchanged = 0;  // declared namespaces, roles, users, quotas and protections without a step
};

struct PlanOptions {
  bool overwrite = false;              // replaces changes by hand
  bool retry = false;                  // sends an aborted release again
  bool records = false;                // plans the steps of kRecord
  bool no_rollout = false;             // ignores the declared rollouts
  std::vector<std::string> only = {};  // If not empty, only these namespaces get steps.
};

// The steps have this order:
//
//   1. Aborts, because a bad release must not go on while other steps wait.
//   2. Rights, quotas and protections that allow more.
//   3. Publications, parents first.
//   4. Deletions, children first.
//   5. Rights, quotas and protections that allow less.
Plan MakePlan(const Folder& folder, const ClusterState& cluster, const PlanOptions& options);

// Adds the steps 2 and 5 around those that the plan has.
void PlanRights(const DeclaredRights& declared, const ClusterState& cluster, Plan* plan);

}  // namespace cairn::client::apply

#endif  // CAIRN_CLIENT_CLI_APPLY_PLAN_H_
