// Publishes the first releases of new namespaces several at a time. A folder's first run has thousands of
// them.
#ifndef CAIRN_CLIENT_CLI_APPLY_FIRST_RELEASES_H_
#define CAIRN_CLIENT_CLI_APPLY_FIRST_RELEASES_H_

#include <set>
#include <span>
#include <string>

#include "absl/status/status.h"
#include "client/cli/apply/plan_run.h"

namespace cairn::client::apply {

// True if the step creates a namespace in one call, and the order matters only for its relatives.
bool IsPlainFirstRelease(const Step& step);

// True if another pipeline has created the namespace with the step's content. Two pipelines with one folder
// each win some namespaces. If a loss ended a run, neither might finish.
bool HasComeMeanwhile(Session& session, const Step& step);

// `steps` are such steps, in the plan's order. A step gets the outcome kDone or kFailed, or else stays
// planned for the caller: it waits for one of the `unfinished` namespaces, needs a rollout, or comes after a
// failure. Returns an error if any step has failed.
absl::Status PublishFirstReleases(Session& session, const RunOptions& options, std::span<Step* const> steps,
                                  const std::set<std::string>& unfinished);

}  // namespace cairn::client::apply

#endif  // CAIRN_CLIENT_CLI_APPLY_FIRST_RELEASES_H_
