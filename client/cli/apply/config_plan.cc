// Plans the steps for configurations.
#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "client/cli/apply/plan.h"
#include "client/cli/apply/revocations.h"
#include "client/cli/config/config_text.h"
#include "client/terminal/text.h"
#include "common/formats/spring_profiles.h"
#include "google/protobuf/util/message_differencer.h"

namespace cairn::client::apply {
namespace {

bool HasSameMetrics(const v1::RolloutPlan& declared, const v1::RolloutPlan& running) {
  const auto is_same = [](v1::RolloutMetric wanted, const v1::RolloutMetric& used) {
    if (wanted.for_s() == 0) wanted.set_for_s(used.for_s());  // The member has chosen it.
    return wanted.SerializeAsString() == used.SerializeAsString();
  };
  return std::ranges::equal(declared.guard().metrics(), running.guard().metrics(), is_same);
}

// A plan with neither steps nor a bake gets the default bake.
bool IsByHand(const v1::RolloutPlan& plan) { return plan.bake_s() == 0 && !plan.steps().empty(); }

std::string ReleaseText(const v1::ConfigRelease& release) {
  return absl::StrCat("release ", release.number(), " by ",
                      release.author().empty() ? "somebody" : Printable(AuthorText(release)), " at ",
                      TimeText(release.time_ms()), " UTC");
}

std::string SeenAdvice(const Step& step, const char* option) {
  return absl::StrCat("add seen: ", step.state->newest(), " here, or use ", option);
}

std::string OriginText(const v1::ConfigRelease& release) {
  const std::optional<Mark> mark = MarkOf(release);
  return absl::StrCat(ReleaseText(release),
                      release.restored() != 0 ? absl::StrCat(" is a rollback to release ", release.restored())
                      : mark.has_value()      ? " comes from the folder " + mark->folder
                                              : " was made by hand");
}

void RefuseChangeByHand(Step* step) {
  const v1::ConfigRelease& release = step->state->changed_in;
  const bool is_beyond_history = release.base() != 0 && release.base() < step->state->history.back().number();
  step->RefuseForDrift(absl::StrCat(
      is_beyond_history ? "the history is too short to show whether the current content comes from this "
                          "folder. Apply files that agree with it first"
                        : OriginText(release) + ", and this would undo it. Make the files agree with it",
      ". To replace it, ", SeenAdvice(*step, "--overwrite")));
}

void RefuseIfAborted(Step* step) {
  const uint64_t aborted = FindAborted(*step->declared, *step->state);
  if (aborted == 0) return;
  const v1::Rollout& rollout = step->state->rollout;
  const bool has_reason = rollout.target() == aborted && !rollout.reason().empty();
  step->was_aborted = true;
  step->RefuseForDrift(absl::StrCat(
      "release ", aborted, " had these changes, and was aborted",
      has_reason ? ": " + Printable(rollout.reason()) : "", ". Revert or correct them. To send them again, ",
      SeenAdvice(*step, "--retry"), step->goes_back ? ". " + AdviceInOutage(*step) : ""));
}

void CheckSecrets(Step* step, std::vector<std::string>* notes) {
  const DeclaredConfig& declared = *step->declared;
  const std::set<std::string>& stored = step->state->current.secrets;
  for (const std::string& key : stored) {
    if (const auto place = declared.item_places.find(key); place != declared.item_places.end()) {
      step->Refuse(place->second,
                   Quoted(key) + " is a secret. Remove its value from the file, and list it under secrets");
      step->diff.Clear();
    } else if (!declared.secrets.contains(key)) {
      notes->push_back(absl::StrCat(declared.name, " has the secret ", Quoted(key),
                                    ", which the folder does not list. It stays"));
    }
  }
  for (const std::string& key : declared.secrets) {
    if (stored.contains(key)) continue;
    step->Refuse(declared.place,
                 absl::StrCat("the secret ", Quoted(key), " does not exist. Set it first: cairn config set ",
                              declared.name, " ", Quoted(key), " --secret"));
    // A plain item of that key is probably a password.
    step->diff.Clear();
  }
}

// Finds two mistakes that would look like ordinary changes.
void CheckLosses(Step* step) {
  const DeclaredConfig& declared = *step->declared;
  for (const v1::ConfigItemChange& change : step->diff.items()) {
    if (!declared.names_items)
      return step->Refuse(declared.place,
                          "it has neither values nor files, so all items would be removed. If you mean that, "
                          "write values: {}");
    if (change.after().format() == v1::CONFIG_FORMAT_TEXT && !declared.whole_files.contains(change.key()) &&
        !change.before().hidden() && IsWrittenAsString(change.before())) {
      return step->Refuse(declared.item_places.at(change.key()),
                          absl::StrCat(Quoted(change.key()), " is ", FormatName(change.before().format()),
                                       ", and would become text. Give it a file of its own, under files"));
    }
  }
}

class ConfigPlanner {
 public:
  ConfigPlanner(const Folder& folder, const ClusterState& cluster, const PlanOptions& options, Plan* plan)
      : folder_(folder), cluster_(cluster), options_(options), plan_(*plan) {
    for (size_t at = 0; at < folder.configs.size(); ++at) index_[folder.configs[at].name] = at;
  }

  void Run() {
    for (size_t at = 0; at < folder_.configs.size(); ++at) {
      if (!folder_.configs[at].absent) PlanPresent(StepFor(at));
    }
    for (size_t at = 0; at < folder_.configs.size(); ++at) {
      if (folder_.configs[at].absent) PlanAbsent(at);
    }
    for (const auto& [name, summary] : cluster_.in_scope.configs) {
      if (!index_.contains(name) && (summary.release() != 0 || summary.rolling_out()))
        plan_.undeclared.push_back(name);
      if (!index_.contains(name) && summary.rolling_out())
        plan_.notes.push_back(absl::StrCat(
            "a rollout goes on outside the folder. To stop it: cairn config rollout abort ", name));
    }
  }

 private:
  Step StepFor(size_t at) const {
    Step step;
    step.declared = &folder_.configs[at];
    step.state = &cluster_.namespaces[at];
    step.name = step.declared->name;
    return step;
  }

  bool IsKnown(const Step& step) const { return IsKnownToFolder(folder_.name, *step.declared, *step.state); }

  bool IsOwn(const v1::ConfigRelease& release) const {
    const std::optional<Mark> mark = MarkOf(release);
    return mark.has_value() && mark->folder == folder_.name;
  }

  // A newer commit ends the folder's own rollout. Otherwise a revert would let a bad release complete.
  void PlanAbort(Step step, const Release& target, bool is_revert) {
    step.action = Step::Action::kAbort;
    step.guard.reset();
    step.is_revert = is_revert;
    const v1::Rollout& rollout = step.state->rollout;
    // Whoever has paused it does not want its changes to go on in another release.
    const bool is_paused = rollout.wait() == v1::ROLLOUT_WAIT_PAUSED && !is_revert;
    if (!options_.overwrite && step.declared->seen != step.state->newest() &&
        (is_paused || !IsOwn(target.details))) {
      step.RefuseForDrift(
          absl::StrCat(ReleaseText(target.details),
                       is_paused ? " is paused by " + Printable(rollout.paused_by()) : " is rolling out",
                       ". Let its rollout end first. To abort it, ", SeenAdvice(step, "--overwrite")));
    }
    plan_.steps.push_back(std::move(step));
  }

  // A guard that was set by hand or by another folder stays, unless the entry declares a rollout.
  std::optional<v1::ConfigGuard> NewGuard(const Step& step) const {
    const std::optional<v1::RolloutPlan>& declared = step.declared->rollout;
    const v1::ConfigGuard& stored = step.state->guard;
    if (!cluster_.in_scope.knows_guards) return std::nullopt;
    v1::ConfigGuard guard;
    if (!declared.has_value()) return stored.folder() == folder_.name ? std::optional(guard) : std::nullopt;
    // An equal guard gets the folder's name, so that a later commit can remove it.
    if (stored.has_plan() && (stored.folder() == folder_.name || !options_.records) &&
        google::protobuf::util::MessageDifferencer::Equals(stored.plan(), *declared))
      return std::nullopt;
    *guard.mutable_plan() = *declared;
    guard.set_folder(folder_.name);
    return guard;
  }

  void PlanPresent(Step step) {
    const DeclaredConfig& declared = *step.declared;
    const NamespaceState& state = *step.state;
    const bool agrees =
        state.current.details.number() != 0 && IsSame(state.current.content, declared.content);
    const bool target_agrees = state.target.has_value() && IsSame(state.target->content, declared.content);
    const bool aborts = state.target.has_value() && !target_agrees;
    step.guard = NewGuard(step);
    if (state.guard.has_plan() && !step.guard.has_value()) step.guarded = &state.guard.plan();
    if (declared.rollout.has_value()) step.guarded = &*declared.rollout;
    // A publication carries its guard. Only without one does the guard need a step of its own.
    const bool stores_only_guard = step.guard.has_value() && (agrees || target_agrees);
    if (stores_only_guard) {
      plan_.steps.emplace_back(step).action = Step::Action::kGuard;
      step.guard.reset();
    }
    step.goes_back = agrees || FindEarlierRelease(declared, state) != 0;
    NoteUnguardedParents(declared);
    if (aborts) PlanAbort(step, *state.target, /*is_revert=*/agrees);
    step.diff = Difference(state.current.content, declared.content);
    step.diff.set_from(state.current.details.number());
    CheckSecrets(&step, &plan_.notes);
    if (!agrees && target_agrees) {
      step.action = Step::Action::kFollow;
      step.completes = options_.no_rollout;
      if (!step.completes && declared.rollout.has_value() &&
          !HasSameMetrics(*declared.rollout, state.rollout.plan())) {
        plan_.notes.push_back(
            absl::StrCat("the rollout of ", step.name,
                         " keeps the metrics that it began with. To use the declared ones: cairn "
                         "config rollout abort ",
                         step.name, ", then apply with --retry"));
      }
      if (step.completes && state.rollout.wait() == v1::ROLLOUT_WAIT_PAUSED) {
        step.RefuseForDrift(absl::StrCat("its rollout is paused by ", Printable(state.rollout.paused_by()),
                                         ". Resume it first, or leave it out with --only"));
      }
    } else if (!agrees) {
      PlanPublication(&step);
    } else if (step.outcome != Step::Outcome::kRefused) {
      // Members would refuse a release that equals a forced one.
      if (!options_.records || state.target.has_value() || state.current.details.forced() || IsKnown(step)) {
        if (!aborts && !stores_only_guard) ++plan_.unchanged;
        return;
      }
      step.action = Step::Action::kRecord;
    }
    plan_.steps.push_back(std::move(step));
  }

  void PlanPublication(Step* step) const {
    const DeclaredConfig& declared = *step->declared;
    const NamespaceState& state = *step->state;
    AddAncestors(declared, &step->waits_for);
    CheckInheritedSecrets(step);
    CheckLosses(step);
    if (!options_.overwrite && !IsKnown(*step)) RefuseChangeByHand(step);
    if (!options_.retry && !(options_.no_rollout && step->goes_back)) RefuseIfAborted(step);
    const v1::RolloutPlan* rollout = step->guarded;
    if (rollout == nullptr || options_.no_rollout) return;
    const bool is_first =
        state.current.content.empty() &&
        std::ranges::none_of(state.history, [this](const auto& release) { return IsOwn(release); });
    // Before the first content, usually no service runs that could judge a rollout.
    if (is_first && !JoinsSpringApplication(declared)) return;
    if (is_first)
      plan_.notes.push_back(absl::StrCat(
          step->name,
          " is new, but Spring applications may read it already, so it rolls out. If none does, add --only ",
          step->name, " --no-rollout"));
    step->repairs = step->goes_back && declared.reverts_repair && !IsByHand(*rollout);
    if (step->goes_back)
      plan_.notes.push_back(
          absl::StrCat(step->name, " goes back to earlier content, in steps",
                       step->repairs ? " if most of its clients have been healthy for a minute" : "", ". ",
                       AdviceInOutage(*step)));
    if (!declared.rollout.has_value())
      plan_.notes.push_back(absl::StrCat(
          step->name,
          " rolls out, because it has a guard that the folder does not declare: see cairn config guard ",
          step->name));
    step->rollout = rollout;
  }

  // Spring merges several namespaces of a tenant, so an application can run before one of them exists.
  bool JoinsSpringApplication(const DeclaredConfig& declared) const {
    const std::vector<std::string> own = absl::StrSplit(declared.name, '/');
    const bool is_shared = own[2] == "application";
    const bool looks_like_spring = is_shared || own[1] == formats::kDefaultProfile ||
                                   std::ranges::any_of(declared.whole_files, formats::IsSpringFile);
    return std::ranges::any_of(cluster_.in_tenants.configs, [&](const auto& entry) {
      const std::vector<std::string> other = absl::StrSplit(entry.first, '/');
      // A namespace that has only secrets so far runs no application.
      const auto known = index_.find(entry.first);
      if (entry.second.release() == 0 ||
          (known != index_.end() && cluster_.namespaces[known->second].current.content.empty()))
        return false;
      return other[0] == own[0] && (is_shared || other[2] == own[2]) &&
             (looks_like_spring || other[1] == formats::kDefaultProfile);
    });
  }

  void NoteUnguardedParents(const DeclaredConfig& child) {
    if (!child.rollout.has_value()) return;
    std::set<std::string> ancestors;
    AddAncestors(child, &ancestors, /*with_pinned=*/false);
    for (const std::string& name : ancestors) {
      if (!folder_.configs[index_.at(name)].rollout.has_value() &&
          !cluster_.namespaces[index_.at(name)].guard.has_plan() && unguarded_.insert(name).second)
        plan_.notes.push_back(absl::StrCat(name, " has no rollout, so its changes reach all clients of ",
                                           child.name, " at once"));
    }
  }

  // A dry run finds these too, but not if it lacks a parent or the caller's right.
  void CheckInheritedSecrets(Step* step) const {
    for (const v1::ConfigItemChange& change : step->diff.items()) {
      if (change.has_before() || change.after().hidden()) continue;
      const auto has_secret = [&](const std::string& name) {
        return cluster_.namespaces[index_.at(name)].current.secrets.contains(change.key());
      };
      const auto has_value = [&](const std::string& name) {
        return folder_.configs[index_.at(name)].content.items.contains(change.key());
      };
      if (std::ranges::none_of(step->waits_for, has_secret) ||
          std::ranges::any_of(step->waits_for, has_value))
        continue;
      step->Refuse(step->declared->item_places.at(change.key()),
                   Quoted(change.key()) + " is a secret in a parent. Remove its value from the file");
      step->diff.Clear();
      return;
    }
  }

  void AddAncestors(const DeclaredConfig& child, std::set<std::string>* names,
                    bool with_pinned = true) const {
    for (const v1::ConfigParent& parent : child.content.parents) {
      const auto found = index_.find(parent.namespace_());
      if (found != index_.end() && (with_pinned || parent.release() == 0) &&
          names->insert(parent.namespace_()).second)
        AddAncestors(folder_.configs[found->second], names, with_pinned);
    }
  }

  void PlanAbsent(size_t at) {
    if (!deleted_.insert(at).second) return;
    Step step = StepFor(at);
    if (!step.state->exists) {
      ++plan_.unchanged;
      return;
    }
    if (const std::optional<Release>& target = step.state->target; target.has_value())
      PlanAbort(step, *target, /*is_revert=*/true);
    step.action = Step::Action::kDelete;
    // No rollback undoes a deletion, so even a new secret stops it.
    const v1::ConfigRelease& current = step.state->current.details;
    if (!options_.overwrite && current.number() != 0 && !IsOwn(current) &&
        step.declared->seen != step.state->newest()) {
      step.RefuseForDrift(absl::StrCat(OriginText(current), ". To keep it, remove this entry. To delete it, ",
                                       SeenAdvice(step, "--overwrite")));
    }
    for (const std::string& child : step.state->children) {
      const auto found = index_.find(child);
      if (found == index_.end()) {
        step.Refuse(step.declared->place, child + " inherits from it. Remove that parent first");
      } else if (folder_.configs[found->second].absent) {
        PlanAbsent(found->second);
      }
      step.waits_for.insert(child);
    }
    plan_.steps.push_back(std::move(step));
  }

  const Folder& folder_;
  const ClusterState& cluster_;
  const PlanOptions& options_;
  Plan& plan_;
  std::map<std::string, size_t> index_;  // into the folder's configs
  std::set<size_t> deleted_;
  std::set<std::string> unguarded_;  // parents that have a note
};

// A namespace may need what the same commit changes in its parents.
void KeepOnly(const std::vector<std::string>& names, Plan* plan) {
  std::set<std::string> left_behind;
  std::erase_if(plan->steps, [&](const Step& step) {
    if (std::ranges::count(names, step.name) > 0) return false;
    if (step.action == Step::Action::kPublish && !IsAsLastApplied(*step.declared, *step.state))
      left_behind.insert(step.name);
    return true;
  });
  for (const Step& step : plan->steps) {
    for (const std::string& other : step.waits_for) {
      if (left_behind.contains(other))
        plan->notes.push_back(absl::StrCat("warning: ", step.name, " may need the changes of ", other,
                                           ", which --only leaves out"));
    }
  }
}

}  // namespace

Plan MakePlan(const Folder& folder, const ClusterState& cluster, const PlanOptions& options) {
  Plan plan;
  plan.caller = cluster.caller;
  ConfigPlanner(folder, cluster, options, &plan).Run();
  if (options.only.empty()) {
    PlanRights(options.overwrite ? folder.rights : WithoutRevoked(folder.rights, cluster, &plan), cluster,
               &plan);
  } else {
    KeepOnly(options.only, &plan);
  }
  for (const std::string& path : folder.unnamed_files)
    plan.notes.push_back(Printable(path) + " has no effect, because no entry names it");
  std::stable_partition(plan.steps.begin(), plan.steps.end(),
                        [](const Step& step) { return step.action == Step::Action::kAbort; });
  return plan;
}

}  // namespace cairn::client::apply
