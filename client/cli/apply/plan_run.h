// Checks a plan against the cluster, and carries it out.
#ifndef CAIRN_CLIENT_CLI_APPLY_PLAN_RUN_H_
#define CAIRN_CLIENT_CLI_APPLY_PLAN_RUN_H_

#include <functional>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "client/cli/apply/plan.h"
#include "client/terminal/session.h"

namespace cairn::client::apply {

// The problem of a step whose rollout a rotation has aborted.
inline constexpr char kRotatedReason[] = "a secret was rotated meanwhile";

struct RunOptions {
  std::string folder, author, message;
  bool dry_run = false;
  bool wait = false;
  absl::Time deadline = absl::InfiniteFuture();  // of all waiting
  bool retry = false;                            // as in PlanOptions
  bool no_rollout = false;                       // the same
  std::optional<std::string> emergency;
  bool force = false;
  // Is called between a change of rights and the step of a configuration. An error ends the run.
  std::function<absl::Status()> after_rights = absl::OkStatus;
};

// Publishes `edit` for the step, or only tries that. If a protection refuses a shortcut, such as a repair,
// the step gets its declared rollout.
absl::StatusOr<v1::PublishResponse> PublishStep(Session& session, Step* step, const RunOptions& options,
                                                v1::ConfigEdit edit, bool dry_run);

// A refused guard must not stop a revert or a change of rights, and the stored one stays in force.
bool MayKeepGuard(const absl::Status& refusal);
std::string WarningOnGuard(const absl::Status& refusal);

// Tries each publication as a dry run, and refuses the steps that fail. Only for `options.dry_run`, a caller
// without the right to that gets a note instead. Returns the errors that are not about one step.
absl::Status CheckPlan(Session& session, const RunOptions& options, Plan* plan);

// Takes the steps in their order, and sets their outcomes. Stops at an aborted rollout, and at an error,
// which it returns.
absl::Status RunPlan(Session& session, const RunOptions& options, Plan* plan);
// The same for a plan that is refused for drift. It takes only the steps that bring other namespaces back to
// earlier content.
absl::Status RunReverts(Session& session, const RunOptions& options, Plan* plan);

}  // namespace cairn::client::apply

#endif  // CAIRN_CLIENT_CLI_APPLY_PLAN_RUN_H_
