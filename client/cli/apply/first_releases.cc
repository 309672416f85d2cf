#include "client/cli/apply/first_releases.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_split.h"
#include "client/cli/apply/plan_text.h"
#include "client/cli/config/large_edits.h"
#include "client/error.h"
#include "common/formats/spring_profiles.h"
#include "common/refused_part.h"

namespace cairn::client::apply {
namespace {

// Returns the planned steps that need none of the earlier planned ones. A namespace needs its ancestors.
// T/E/APP and T/default/APP also keep their order, because the later one has readers, which a protection
// judges.
std::vector<Step*> IndependentSteps(std::span<Step* const> steps, std::set<std::string> awaited) {
  std::set<std::string> applications;  // T/default/APP for each T/E/APP so far
  std::vector<Step*> ready;
  for (Step* step : steps) {
    if (step->outcome != Step::Outcome::kPlanned) continue;
    const std::vector<std::string> parts = absl::StrSplit(step->name, '/');
    const std::string base = parts[0] + "/" + formats::kDefaultProfile + "/" + parts[2];
    const bool follows_relative = step->name == base ? applications.contains(base) : awaited.contains(base);
    if (!follows_relative && std::ranges::none_of(step->waits_for, [&](const std::string& name) {
          return awaited.contains(name);
        }))
      ready.push_back(step);
    awaited.insert(step->name);
    applications.insert(base);
  }
  return ready;
}

}  // namespace

// All namespaces of a tenant may read a shared source of Spring.
bool IsPlainFirstRelease(const Step& step) {
  return step.action == Step::Action::kPublish && step.outcome == Step::Outcome::kPlanned &&
         !step.state->exists && step.rollout == nullptr &&
         !step.name.ends_with(std::string("/") + formats::kSharedApplication) &&
         !NeedsParts(EditOf(step.diff, step.declared->content));
}

absl::Status PublishFirstReleases(Session& session, const RunOptions& options, std::span<Step* const> steps,
                                  const std::set<std::string>& unfinished) {
  RunOptions at_once = options;
  at_once.no_rollout = true;
  for (bool is_complete = true; is_complete;) {
    const std::vector<Step*> ready = IndependentSteps(steps, unfinished);
    std::vector<absl::Status> results(ready.size());
    absl::Status status = Counter(session, "publishing").InParallel(ready.size(), [&](size_t at) {
      Step* step = ready[at];
      const absl::StatusOr<v1::PublishResponse> answer =
          PublishStep(session, step, at_once, EditOf(step->diff, step->declared->content), /*dry_run=*/false);
      // The caller knows what to do about a protection, or about the release of another pipeline.
      if (absl::IsFailedPrecondition(answer.status()) || RefusedPart(answer.status()) == kProtectionPart)
        return absl::CancelledError();
      results[at] = answer.status();
      step->outcome = answer.ok() ? Step::Outcome::kDone : Step::Outcome::kFailed;
      step->problem = std::string(answer.status().message());
      if (answer.ok()) step->release = answer->release().number();
      return answer.status();
    });
    is_complete = status.ok() && !ready.empty();
    for (const Step* step : ready) {
      if (step->outcome == Step::Outcome::kDone) PrintOutcome(session, *step);
    }
    // The exit code must tell if any of them may have happened.
    auto failure =
        std::ranges::find_if(results, [](const absl::Status& each) { return OutcomeUnknown(each); });
    if (failure == results.end()) failure = std::ranges::find_if_not(results, &absl::Status::ok);
    if (failure != results.end()) return *failure;
  }
  return absl::OkStatus();
}

}  // namespace cairn::client::apply
