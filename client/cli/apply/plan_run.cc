#include "client/cli/apply/plan_run.h"

#include <algorithm>
#include <map>
#include <set>

#include "absl/strings/str_cat.h"
#include "client/cli/apply/first_releases.h"
#include "client/cli/apply/plan_text.h"
#include "client/cli/config/large_edits.h"
#include "client/cli/config/rollout_text.h"
#include "client/cli/config/rollout_watch.h"
#include "client/terminal/text.h"
#include "common/refused_part.h"

namespace cairn::client::apply {
namespace {

// The names are fixed, so the next run reuses a draft that a killed command has left.
constexpr char kWritingDraft[] = "cairn-apply";
constexpr char kCheckingDraft[] = "cairn-check";

PublicationArguments PublicationOf(const Step& step, const RunOptions& options) {
  PublicationArguments publication{
      .name_space = step.name,
      .author = options.author,
      .comment = CommentWithMark(
          options.message, {options.folder, HashOf(step.declared->content), ReplacedRelease(*step.state)}),
      .base = step.state->current.details.number(),
      .emergency = options.emergency};
  publication.force = publication.yes = options.force;
  return publication;
}

class PlanRunner {
 public:
  PlanRunner(Session& session, const RunOptions& options)
      : session_(session), config_(session.client()), options_(options) {}

  // A rollout without clients would hold back all later steps, so the run returns to it at the end.
  absl::Status TakeAll(std::vector<Step*> steps) {
    bool has_changed_rights = false;
    for (; !steps.empty(); may_postpone_ = false) {
      auto tried_together = steps.begin();  // the end of those steps
      for (auto at = steps.begin(); at != steps.end(); ++at) {
        Step* step = *at;
        if (at < tried_together && step->outcome == Step::Outcome::kDone) continue;
        is_last_ = step == steps.back();
        const bool changes_rights = step->action == Step::Action::kChangeRights;
        absl::Status status;
        if (std::exchange(has_changed_rights, changes_rights) && !changes_rights)
          status = options_.after_rights();
        if (status.ok() && at >= tried_together) {
          tried_together =
              std::find_if(at, steps.end(), [](const Step* each) { return !IsPlainFirstRelease(*each); });
          status = PublishFirstReleases(session_, options_, {at, tried_together}, unfinished_);
          if (!status.ok()) return status;
          if (at < tried_together && step->outcome == Step::Outcome::kDone) continue;
        }
        if (status.ok()) status = Take(step);
        if (!status.ok()) {
          if (step->outcome != Step::Outcome::kRollingOut || !absl::IsDeadlineExceeded(status))
            step->outcome = Step::Outcome::kFailed;
          step->problem = std::string(status.message());
          return status;
        }
        if (!postponed_.contains(step)) PrintOutcome(session_, *step);
        if (step->outcome == Step::Outcome::kAborted) return absl::OkStatus();
      }
      std::erase_if(steps, [this](const Step* step) {
        return postponed_.empty() || (!postponed_.contains(step) && step->outcome != Step::Outcome::kHeld);
      });
      unfinished_ = awaiting_restart_;
    }
    return absl::OkStatus();
  }

 private:
  absl::Status Take(Step* step) {
    step->problem.clear();
    if (const auto postponed = postponed_.extract(step)) return Follow(postponed.mapped(), step);
    const auto awaited = std::ranges::find_if(
        step->waits_for, [this](const std::string& name) { return unfinished_.contains(name); });
    if (awaited != step->waits_for.end()) {
      // Clients outside that rollout would otherwise get half of the commit.
      step->outcome = Step::Outcome::kHeld;
      step->problem = absl::StrCat("it waits for the rollout of ", *awaited);
      unfinished_.insert(step->name);
      return absl::OkStatus();
    }
    step->outcome = Step::Outcome::kDone;
    switch (step->action) {
      case Step::Action::kPublish:
        return Publish(step);
      case Step::Action::kFollow:
        step->release = step->state->rollout.target();
        return step->completes ? Complete(*step) : Follow(step->state->rollout, step);
      case Step::Action::kAbort:
        return EndRollout(*step);
      case Step::Action::kRecord:
        return Record(step);
      case Step::Action::kDelete:
        return Delete(*step);
      case Step::Action::kGuard:
        return StoreGuard(step);
      case Step::Action::kChangeRights:
        break;
    }
    return step->call(session_.client());
  }

  absl::Status Complete(const Step& step) {
    v1::PromoteRolloutRequest request;
    request.set_namespace_(step.name);
    request.set_id(step.state->rollout.id());
    request.set_author(options_.author);
    request.set_complete(true);
    request.set_force(true);
    if (options_.emergency.has_value()) request.set_emergency(*options_.emergency);
    return config_.PromoteRollout(request).status();
  }

  // This names the rollout. `abort_rollout` would also end one that another pipeline has just begun.
  absl::Status EndRollout(const Step& step) {
    v1::AbortRolloutRequest request;
    request.set_namespace_(step.name);
    request.set_id(step.state->rollout.id());
    request.set_author(options_.author);
    request.set_reason(step.is_revert ? "the folder no longer declares it" : kReplacedReason);
    return config_.AbortRollout(request).status();
  }

  absl::Status Publish(Step* step) {
    const absl::StatusOr<v1::PublishResponse> answer =
        PublishStep(session_, step, options_, EditOf(step->diff, step->declared->content), /*dry_run=*/false);
    // A rollout leaves the base as it is, so members report this conflict differently.
    if (absl::IsFailedPrecondition(answer.status()) && IsRollingOut(step->name))
      return absl::AbortedError(answer.status().message());
    if (!answer.ok()) return answer.status();
    step->release = answer->release().number();
    return answer->has_rollout() ? Follow(answer->rollout(), step) : absl::OkStatus();
  }

  absl::Status StoreGuard(Step* step) {
    absl::Status status = PublishStep(session_, step, options_, {}, /*dry_run=*/false).status();
    if (!MayKeepGuard(status)) return status;
    step->outcome = Step::Outcome::kSkipped;
    step->problem = WarningOnGuard(status);
    return absl::OkStatus();
  }

  bool IsRollingOut(const std::string& name) {
    v1::GetRolloutRequest request;
    request.set_namespace_(name);
    const absl::StatusOr<v1::GetRolloutResponse> answer = config_.GetRollout(request);
    return answer.ok() && answer->rollout().state() == v1::ROLLOUT_STATE_RUNNING;
  }

  absl::Status Follow(const v1::Rollout& rollout, Step* step) {
    step->outcome = Step::Outcome::kRollingOut;
    if (!options_.wait) {
      unfinished_.insert(step->name);
      return absl::OkStatus();
    }
    PrintOutcome(session_, *step);
    if (!session_.json()) session_.out() << LineOnService(rollout);
    if (rollout.plan().bake_s() == 0)
      session_.Note("it has no bake time, so it waits for: cairn config rollout promote " + step->name);
    const absl::StatusOr<v1::Rollout> ended =
        FollowRollout(session_, {.name_space = step->name,
                                 .id = rollout.id(),
                                 .is_silent = session_.json(),
                                 .deadline = options_.deadline,
                                 .until_no_client = may_postpone_ && !is_last_});
    if (absl::IsAborted(ended.status())) return JudgeByRelease(step);
    if (!ended.ok()) return ended.status();
    if (ended->awaits_restart()) {
      step->awaits_restart = true;
      step->problem = "its canaries need a restart";
      unfinished_.insert(step->name);
      awaiting_restart_.insert(step->name);
      return absl::OkStatus();
    }
    if (ended->state() == v1::ROLLOUT_STATE_RUNNING) {
      session_.Note(
          absl::StrCat("the rollout of ", step->name, " has no client, so the other steps go first"));
      unfinished_.insert(step->name);
      postponed_[step] = rollout;
      return absl::OkStatus();
    }
    step->outcome =
        ended->state() == v1::ROLLOUT_STATE_ABORTED ? Step::Outcome::kAborted : Step::Outcome::kDone;
    if (step->outcome == Step::Outcome::kAborted)
      step->problem = MadeWayForSecret(config_, *ended) ? kRotatedReason : WithChild(*ended, ended->reason());
    return absl::OkStatus();
  }

  // Another rollout has begun, so only the release shows how this one ended.
  absl::Status JudgeByRelease(Step* step) {
    const absl::StatusOr<Release> release = FetchRelease(config_, step->name, step->release);
    if (!release.ok()) return release.status();
    const bool was_aborted =
        release->details.number() == 0 || release->details.state() == v1::RELEASE_STATE_ABORTED;
    step->outcome = was_aborted ? Step::Outcome::kAborted : Step::Outcome::kDone;
    if (was_aborted) step->problem = kReplacedReason;
    return absl::OkStatus();
  }

  // An edit that changes nothing makes no release, but an empty draft does.
  absl::Status Record(Step* step) {
    v1::EditDraftRequest edit;
    edit.set_namespace_(step->name);
    edit.set_draft(kWritingDraft);
    edit.set_author(options_.author);
    edit.set_restart(true);
    const absl::StatusOr<v1::EditDraftResponse> drafted = config_.EditDraft(edit);
    absl::StatusOr<v1::PublishResponse> published = absl::UnknownError("");
    if (drafted.ok()) {
      v1::PublishRequest request;
      FillIn(PublicationOf(*step, options_), &request);
      request.set_draft(kWritingDraft);
      request.set_draft_revision(drafted->draft().revision());
      published = config_.Publish(request);
    }
    if (published.ok()) {
      step->release = published->release().number();
      return absl::OkStatus();
    }
    // The content is right, so this does not fail the command.
    step->outcome = Step::Outcome::kSkipped;
    step->problem = absl::StrCat("its next change will need seen: ", step->diff.from(),
                                 ", because no release could record that it agrees with the folder: ",
                                 (drafted.ok() ? published.status() : drafted.status()).message());
    v1::DiscardDraftRequest discard;
    discard.set_namespace_(step->name);
    discard.set_draft(kWritingDraft);
    if (drafted.ok()) config_.DiscardDraft(discard).IgnoreError();
    return absl::OkStatus();
  }

  absl::Status Delete(const Step& step) {
    v1::DeleteConfigRequest request;
    request.set_namespace_(step.name);
    request.set_base(step.state->current.details.number());
    request.set_author(options_.author);
    // The command has confirmed that. Members refuse if the first client has come since.
    if (!step.state->followers.empty()) request.set_despite_clients(true);
    if (options_.emergency.has_value()) request.set_emergency(*options_.emergency);
    return config_.Delete(request).status();
  }

  Session& session_;
  ConfigClient config_;
  const RunOptions& options_;
  std::set<std::string> unfinished_;        // namespaces that roll out, or are held
  std::set<std::string> awaiting_restart_;  // those of them that this run does not return to
  std::map<const Step*, v1::Rollout> postponed_;
  bool may_postpone_ = true;
  bool is_last_ = false;
};

}  // namespace

bool MayKeepGuard(const absl::Status& refusal) {
  return absl::IsPermissionDenied(refusal) || absl::IsFailedPrecondition(refusal) ||
         absl::IsResourceExhausted(refusal);
}

std::string WarningOnGuard(const absl::Status& refusal) {
  const std::string text(refusal.message());
  return "the guard stays as it is: " + MessageText(text.substr(0, text.find(kBeforeNextStep)));
}

absl::StatusOr<v1::PublishResponse> PublishStep(Session& session, Step* step, const RunOptions& options,
                                                v1::ConfigEdit edit, bool dry_run) {
  PublicationArguments publication = PublicationOf(*step, options);
  publication.dry_run = dry_run;
  if (step->guard.has_value()) *edit.mutable_guard() = *step->guard;
  if (step->action == Step::Action::kGuard) {
    publication.base.reset();  // A rollout may complete meanwhile.
    return PublishEdit(session, publication, edit);
  }
  publication.abort_rollout = dry_run && step->state->target.has_value();
  // Members add the stored guard, for which the caller then needs no right on its service.
  v1::RolloutPlan asked = step->declared->rollout.value_or(v1::RolloutPlan());
  if (step->repairs) asked.set_repair(true);
  const v1::RolloutPlan* rollout = step->rollout != nullptr ? &asked : nullptr;
  const EditOptions how{rollout, options.dry_run ? kCheckingDraft : kWritingDraft};
  absl::StatusOr<v1::PublishResponse> answer = PublishEdit(session, publication, edit, how);
  if (const absl::Status refusal = answer.status();
      edit.has_guard() && (absl::IsPermissionDenied(refusal) || RefusedPart(refusal) == kProtectionPart)) {
    edit.clear_guard();
    answer = PublishEdit(session, publication, edit, how);
    if (answer.ok()) answer->add_warnings(WarningOnGuard(refusal));
  }
  // A large revert needs a draft, for which a full quota or store has no room. A rollback needs none.
  if (const uint64_t earlier = FindEarlierRelease(*step->declared, *step->state);
      earlier != 0 && absl::IsResourceExhausted(answer.status())) {
    v1::RollbackRequest request;
    FillIn(publication, &request);
    request.set_to(earlier);
    request.set_keep_secrets(true);
    if (rollout != nullptr) *request.mutable_rollout() = *rollout;
    answer = ConfigClient(session.client()).Rollback(request);
  }
  if (RefusedPart(answer.status()) != kProtectionPart || step->guarded == nullptr || options.no_rollout ||
      (step->rollout != nullptr && !step->repairs))
    return answer;
  step->rollout = step->guarded;
  step->repairs = false;
  return PublishStep(session, step, options, std::move(edit), dry_run);
}

absl::Status RunPlan(Session& session, const RunOptions& options, Plan* plan) {
  std::vector<Step*> steps;
  steps.reserve(plan->steps.size());
  for (Step& step : plan->steps) steps.push_back(&step);
  return PlanRunner(session, options).TakeAll(std::move(steps));
}

absl::Status RunReverts(Session& session, const RunOptions& options, Plan* plan) {
  // After an abort, earlier content in another namespace may be the same bad change. Only stopping is safe
  // then.
  const bool only_stops = std::ranges::any_of(plan->steps, &Step::was_aborted);
  std::set<std::string> refused, left_out;
  for (const Step& step : plan->steps) {
    if (step.outcome != Step::Outcome::kRefused) continue;
    refused.insert(step.name);
    if (!IsAsLastApplied(*step.declared, *step.state)) left_out.insert(step.name);
  }
  std::vector<Step*> steps;
  for (Step& step : plan->steps) {
    if (step.declared == nullptr || step.action == Step::Action::kRecord ||
        step.action == Step::Action::kGuard || refused.contains(step.name))
      continue;
    // The earlier content may need what the same commit changes in a parent.
    if ((only_stops ? step.is_revert : step.goes_back) &&
        std::ranges::none_of(step.waits_for,
                             [&](const std::string& name) { return left_out.contains(name); })) {
      steps.push_back(&step);
    } else {
      left_out.insert(step.name);
    }
  }
  return PlanRunner(session, options).TakeAll(std::move(steps));
}

}  // namespace cairn::client::apply
