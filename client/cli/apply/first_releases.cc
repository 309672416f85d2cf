#include "client/cli/apply/first_releases.h"

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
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

// Publishes on several threads.
class FirstPublisher {
 public:
  FirstPublisher(Session& session, RunOptions options) : session_(session), options_(std::move(options)) {
    options_.no_rollout = true;
  }

  // CANCELLED: the step stays planned, because the caller knows what to do about a protection or a rollout.
  absl::Status Publish(Step* step) {
    v1::ConfigEdit edit = EditOf(step->diff, step->declared->content);
    const size_t bytes = edit.ByteSizeLong();
    Reserve(bytes);
    const absl::StatusOr<v1::PublishResponse> answer =
        PublishStep(session_, step, options_, std::move(edit), /*dry_run=*/false);
    GiveBack(bytes);
    if (absl::IsFailedPrecondition(answer.status()) || RefusedPart(answer.status()) == kProtectionPart)
      return absl::CancelledError();
    step->release = answer.ok() ? answer->release().number() : 0;
    if (answer.ok() || (absl::IsAborted(answer.status()) && HasComeMeanwhile(session_, *step))) {
      step->outcome = Step::Outcome::kDone;
      return absl::OkStatus();
    }
    step->outcome = Step::Outcome::kFailed;
    step->problem = std::string(answer.status().message());
    return answer.status();
  }

 private:
  void Reserve(size_t bytes) {
    std::unique_lock lock(mutex_);
    released_.wait(lock,
                   [&] { return bytes_under_way_ == 0 || bytes_under_way_ + bytes <= kMostBytesUnderWay; });
    bytes_under_way_ += bytes;
  }

  void GiveBack(size_t bytes) {
    const std::lock_guard lock(mutex_);
    bytes_under_way_ -= bytes;
    released_.notify_all();
  }

  // Under a limit of the write rate, each call also waits for those before it, and must not time out.
  static constexpr size_t kMostBytesUnderWay = 24 << 10;

  Session& session_;
  RunOptions options_;
  std::mutex mutex_;
  std::condition_variable released_;
  size_t bytes_under_way_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace

// All namespaces of a tenant may read a shared source of Spring.
bool IsPlainFirstRelease(const Step& step) {
  return step.action == Step::Action::kPublish && step.outcome == Step::Outcome::kPlanned &&
         !step.state->exists && step.rollout == nullptr &&
         !step.name.ends_with(std::string("/") + formats::kSharedApplication) &&
         !NeedsParts(EditOf(step.diff, step.declared->content));
}

bool HasComeMeanwhile(Session& session, const Step& step) {
  ConfigClient config(session.client());
  const absl::StatusOr<Release> current = FetchRelease(config, step.name, 0);
  return current.ok() && current->details.number() != 0 && IsSame(current->content, step.declared->content);
}

absl::Status PublishFirstReleases(Session& session, const RunOptions& options, std::span<Step* const> steps,
                                  const std::set<std::string>& unfinished) {
  FirstPublisher publisher(session, options);
  for (bool is_first = true, is_complete = true; is_complete; is_first = false) {
    std::vector<Step*> ready = IndependentSteps(steps, unfinished);
    // The first step goes alone, and usually decides between two pipelines with different commits.
    if (is_first && !ready.empty()) ready.resize(1);
    std::vector<absl::Status> results(ready.size());
    Counter counter(session, "publishing");
    const absl::Status status = counter.InParallel(ready.size(), [&](size_t at) {
      absl::Status published = publisher.Publish(ready[at]);
      if (published.ok()) counter.Print([&] { PrintOutcome(session, *ready[at]); });
      if (ready[at]->outcome == Step::Outcome::kFailed) results[at] = published;
      return published;
    });
    is_complete = status.ok() && !ready.empty();
    // The exit code must tell if any of them may have happened.
    auto failure =
        std::ranges::find_if(results, [](const absl::Status& each) { return OutcomeUnknown(each); });
    if (failure == results.end()) failure = std::ranges::find_if_not(results, &absl::Status::ok);
    if (failure != results.end()) return *failure;
  }
  return absl::OkStatus();
}

}  // namespace cairn::client::apply
