// Finds what members would refuse, before the first write.
#include <algorithm>
#include <atomic>
#include <mutex>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/cli/apply/first_releases.h"
#include "client/cli/apply/plan_run.h"
#include "client/cli/config/config_text.h"
#include "client/cli/config/large_edits.h"
#include "client/terminal/text.h"
#include "common/message_text.h"
#include "common/refused_part.h"
#include "storage/auth/grant_set.h"
#include "storage/auth/public_grants.h"

namespace cairn::client::apply {
namespace {

std::string PlaceOfFault(const DeclaredConfig& declared, const absl::Status& refusal) {
  const std::optional<std::string> part = RefusedPart(refusal);
  if (!part.has_value()) return declared.place;
  if (*part == kSchemaPart && !declared.schema_place.empty()) return declared.schema_place;
  for (const auto& [key, place] : declared.item_places) {
    if (*part == kItemPart + key) return place;
  }
  return declared.place;
}

bool IsAboutFiles(const absl::Status& status) {
  return absl::IsInvalidArgument(status) || absl::IsFailedPrecondition(status) || absl::IsNotFound(status);
}

void RefuseSecretValue(const std::string& key, Step* step) {
  step->Refuse(
      step->declared->item_places.at(key),
      absl::StrCat(Quoted(key),
                   " is a secret in a parent, a draft or the history. Remove its value from the file, "
                   "or first store it in clear with cairn config set --no-secret"));
}

// Returns nothing if the caller may do everything, or its rights are unknown.
std::optional<storage::GrantSet> GrantsOf(const v1::WhoAmIResponse& caller) {
  if (!caller.enabled() || caller.rights().empty() || std::ranges::count(caller.roles(), kRootName) > 0)
    return std::nullopt;
  storage::GrantSet grants;
  for (const v1::AccessRole& role : caller.rights()) {
    for (const v1::Grant& grant : role.grants()) {
      if (grant.kind() == v1::Grant::KIND_EVERYTHING) return std::nullopt;
      grants.Add(storage::StoredGrant(grant));
    }
  }
  return grants;
}

class PlanChecker {
 public:
  PlanChecker(Session& session, const RunOptions& options, Plan* plan)
      : session_(session), options_(options), plan_(*plan), grants_(GrantsOf(plan->caller)) {}

  absl::Status Run() {
    std::vector<Step*> tried;
    for (Step& step : plan_.steps) {
      if (!options_.dry_run) CheckRight(&step);
      if (step.action == Step::Action::kDelete) CheckDeletion(&step);
      const bool publishes = step.action == Step::Action::kPublish;
      if (publishes && (step.diff.from() == 0 || step.diff.parents_changed() ||
                        std::ranges::any_of(step.waits_for, [this](const std::string& name) {
                          return changing_.contains(name);
                        })))
        changing_.insert(step.name);
      if ((publishes || step.action == Step::Action::kGuard) && step.outcome != Step::Outcome::kRefused)
        tried.push_back(&step);
    }
    // Dry runs change nothing, so their order does not matter.
    absl::Status status =
        Counter(session_, "checking").InParallel(tried.size(), [&](size_t at) { return Check(tried[at]); });
    if (!status.ok()) return status;
    for (Step* step : tried) {
      if (step->action == Step::Action::kPublish && step->outcome == Step::Outcome::kRefused)
        step->diff.Clear();
    }
    for (const std::vector<std::string>& notes : notes_)
      plan_.notes.insert(plan_.notes.end(), notes.begin(), notes.end());
    if (skipped_ > 0) {
      plan_.notes.push_back(absl::StrCat("skipped the schema, the parents and the rollout of ",
                                         skipped_.load(), skipped_ == 1 ? " namespace" : " namespaces",
                                         ". A full check needs the right config draft"));
    }
    return absl::OkStatus();
  }

 private:
  std::vector<std::string>& NotesOf(const Step* step) {
    return notes_[static_cast<size_t>(step - plan_.steps.data())];
  }

  // True also if the caller's rights are unknown. Members decide in any case.
  bool May(v1::Grant::Action action, const std::string& name) const {
    return !grants_.has_value() ||
           grants_->Allows(storage::RightOf(v1::Grant::KIND_CONFIG, action), name, {});
  }

  // Aborts and deletions have no dry run, and a drafter passes that of a publication.
  void CheckRight(Step* step) const {
    const auto need = [&](Step::Action action, v1::Grant::Action right, const char* word) {
      if (step->action == action && !May(right, step->name))
        step->Refuse(step->declared->place,
                     absl::StrCat("permission denied: this needs config ", word, " on ", step->name));
    };
    need(Step::Action::kPublish, v1::Grant::ACTION_PUBLISH, "publish");
    need(Step::Action::kAbort, v1::Grant::ACTION_ROLLOUT, "rollout");
    if (step->completes) need(Step::Action::kFollow, v1::Grant::ACTION_ROLLOUT, "rollout");
    need(Step::Action::kDelete, v1::Grant::ACTION_APPROVE, "approve");
  }

  // The check runs before the plan lifts a protection. Members judge such a step when it is taken.
  void RefuseByProtection(const std::string& why, Step* step) {
    if (std::ranges::none_of(plan_.steps, &Step::lifts_protection))
      return step->Refuse(step->declared->place, why);
    NotesOf(step).push_back(absl::StrCat(
        step->name, " is protected, and is checked again after this plan has relaxed the protection"));
  }

  void CheckDeletion(Step* step) {
    const NamespaceState& state = *step->state;
    if (state.protections.empty() || state.current.details.number() == 0 || options_.emergency.has_value())
      return;
    RefuseByProtection(absl::StrCat(step->name, " is protected by ", state.protections.front(),
                                    ". To delete it, add --emergency REASON"),
                       step);
  }

  // Members accept a pin on an aborted release. The dry run also lacks the pins on changing parents.
  absl::Status CheckNewPins(Step* step) {
    ConfigClient config(session_.client());
    const std::vector<v1::ConfigParent>& had = step->state->current.content.parents;
    for (const v1::ConfigParent& parent : step->declared->content.parents) {
      if (parent.release() == 0 || std::ranges::count(had, ParentText(parent), ParentText) > 0) continue;
      const absl::StatusOr<Release> pinned = FetchRelease(config, parent.namespace_(), parent.release());
      if (absl::IsPermissionDenied(pinned.status())) continue;  // The dry run reports that.
      if (!pinned.ok()) return pinned.status();
      const v1::ReleaseState state = pinned->details.state();
      if (pinned->details.number() == 0 &&
          (parent.release() != 1 || !changing_.contains(parent.namespace_())))
        step->Refuse(step->declared->place,
                     "there is no release " + ParentText(parent) + ". See cairn config history");
      if (!options_.retry && (state == v1::RELEASE_STATE_ABORTED || state == v1::RELEASE_STATE_ROLLING_OUT))
        step->Refuse(step->declared->place, "the rollout of " + ParentText(parent) +
                                                " has not completed. Pin another release, or use --retry");
    }
    return absl::OkStatus();
  }

  absl::Status Check(Step* step) {
    v1::ConfigEdit edit;
    if (step->action == Step::Action::kPublish) {
      if (absl::Status status = CheckNewPins(step); !status.ok()) return status;
      edit = EditOf(step->diff, step->declared->content);
    }
    // The cluster does not have these parents yet, or has them with other ancestors.
    if (edit.has_parents()) {
      auto& parents = *edit.mutable_parents()->mutable_parents();
      const auto is_changing = [this](const v1::ConfigParent& parent) {
        return changing_.contains(parent.namespace_());
      };
      parents.erase(std::remove_if(parents.begin(), parents.end(), is_changing), parents.end());
    }
    // A large edit needs a draft, and several of them could exceed a quota.
    std::unique_lock alone(large_edit_, std::defer_lock);
    if (NeedsParts(edit)) alone.lock();
    const absl::StatusOr<v1::PublishResponse> answer =
        PublishStep(session_, step, options_, edit, /*dry_run=*/true);
    if (absl::IsAborted(answer.status()) && IsPlainFirstRelease(*step) && HasComeMeanwhile(session_, *step))
      return absl::OkStatus();
    const std::string message(answer.status().message());
    // A caller without a login does not learn its rights, and is told that it lacks a login.
    const bool is_stranger =
        plan_.caller.user().empty() && IsServerError(answer.status(), ClientError::kUserEmpty);
    const bool only_reads =
        !May(v1::Grant::ACTION_DRAFT, step->name) && !May(v1::Grant::ACTION_PUBLISH, step->name);
    if (options_.dry_run && (is_stranger || (only_reads && absl::IsPermissionDenied(answer.status())))) {
      ++skipped_;
      return CheckItems(edit, step);
    }
    if (step->action == Step::Action::kGuard && MayKeepGuard(answer.status())) {
      if (options_.dry_run)
        NotesOf(step).push_back(absl::StrCat("warning: ", step->name, ": ", WarningOnGuard(answer.status())));
      return absl::OkStatus();
    }
    if (RefusedPart(answer.status()) == kProtectionPart) {
      RefuseByProtection(
          MessageText(message.substr(0, message.find(kBeforeNextStep))) +
              ". For a review, run this as a --pipeline user of the protection. For a bake, declare a "
              "rollout with that bake. Otherwise "
              "a folder can only undo the last change. In an emergency, add --emergency REASON",
          step);
      return absl::OkStatus();
    }
    // The dry run has seen the parents as they are before this plan.
    const auto changes_parent = [step](const Step& other) {
      return other.action == Step::Action::kPublish && step->waits_for.contains(other.name);
    };
    if (RefusedPart(answer.status()) == kInheritedPart && std::ranges::any_of(plan_.steps, changes_parent)) {
      NotesOf(step).push_back(step->name + " is checked again after this plan has changed its parents");
      return absl::OkStatus();
    }
    if (IsAboutFiles(answer.status()) || absl::IsPermissionDenied(answer.status())) {
      // A guard that finds no instance refuses the start, although the service may need just this release.
      const bool may_be_down = step->rollout != nullptr && !step->rollout->guard().service().empty() &&
                               absl::IsFailedPrecondition(answer.status()) &&
                               RefusedPart(answer.status()).value_or(kWholeRelease) == kWholeRelease;
      step->Refuse(PlaceOfFault(*step->declared, answer.status()),
                   MessageText(message) + (may_be_down ? ". " + AdviceInOutage(*step) : ""));
      return absl::OkStatus();
    }
    if (!answer.ok()) return answer.status();
    for (const v1::ConfigItemChange& change : answer->diff().items()) {
      if (change.after().secret()) RefuseSecretValue(change.key(), step);
    }
    if (step->outcome == Step::Outcome::kRefused) return absl::OkStatus();
    for (const std::string& warning : answer->warnings())
      NotesOf(step).push_back(absl::StrCat("warning: ", step->name, ": ", MessageText(warning)));
    return absl::OkStatus();
  }

  // The right `config read` allows this much.
  absl::Status CheckItems(const v1::ConfigEdit& edit, Step* step) {
    for (const v1::ConfigItem& item : edit.set()) {
      if (!step->declared->whole_files.contains(item.key())) continue;
      v1::CheckItemRequest request;
      request.set_namespace_(step->name);
      *request.mutable_item() = item;
      const absl::StatusOr<v1::CheckItemResponse> answer = ConfigClient(session_.client()).CheckItem(request);
      if (!answer.ok() && !IsAboutFiles(answer.status())) return answer.status();
      const std::string problem = answer.ok() ? answer->problem() : std::string(answer.status().message());
      if (answer.ok() && answer->secret()) RefuseSecretValue(item.key(), step);
      if (!problem.empty()) step->Refuse(step->declared->item_places.at(item.key()), MessageText(problem));
    }
    return absl::OkStatus();
  }

  Session& session_;
  const RunOptions& options_;
  Plan& plan_;
  const std::optional<storage::GrantSet> grants_;
  std::set<std::string> changing_;  // namespaces that are new, or get other ancestors
  std::vector<std::vector<std::string>> notes_{plan_.steps.size()};  // by step, so that their order is fixed
  std::atomic<size_t> skipped_ = 0;
  std::mutex large_edit_;
};

}  // namespace

absl::Status CheckPlan(Session& session, const RunOptions& options, Plan* plan) {
  return PlanChecker(session, options, plan).Run();
}

}  // namespace cairn::client::apply
