// `cairn apply`.
#include <algorithm>
#include <cstdlib>
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "client/cli/apply/commands.h"
#include "client/cli/apply/commits.h"
#include "client/cli/apply/plan_run.h"
#include "client/cli/apply/plan_text.h"
#include "client/cli/apply/revocations.h"
#include "client/cli/config/config_arguments.h"
#include "client/error.h"
#include "client/terminal/runs.h"
#include "client/terminal/text.h"
#include "common/utf8.h"

namespace cairn::client::apply {
namespace {

struct ApplyArguments {
  std::string path;
  RunOptions run;
  std::string wait_timeout;
  std::vector<std::string> only;
  bool yes = false;
  bool overwrite = false;
  bool older_commit = false;
  bool check = false;
};

std::string CountOf(size_t count, const char* thing) {
  return absl::StrCat(count, " ", thing, count == 1 ? "" : "s");
}

absl::StatusOr<ClusterState> ReadWithProgress(Session& session, const Folder& folder, bool for_writing) {
  Counter counter(session, "reading the cluster");
  return ReadCluster(session.client(), folder, for_writing, counter);
}

class ApplyRun {
 public:
  ApplyRun(Session& session, const ApplyArguments& arguments, const Folder& folder,
           const ClusterState& cluster, CommitCheck commit)
      : session_(session),
        folder_(folder),
        cluster_(cluster),
        options_(arguments.run),
        is_check_(arguments.check),
        is_confirmed_(arguments.yes),
        only_(arguments.only),
        commit_(std::move(commit)),
        plan_(MakePlan(folder, cluster,
                       {.overwrite = arguments.overwrite,
                        .retry = options_.retry,
                        .records = !is_check_,
                        .no_rollout = options_.no_rollout,
                        .only = only_})) {
    options_.folder = folder.name;
    if (arguments.older_commit) commit_.newer.clear();
    if (!arguments.wait_timeout.empty())
      options_.deadline = absl::Now() + PeriodOrZero(arguments.wait_timeout);
  }

  int Run() {
    if (!commit_.newer.empty() && !plan_.steps.empty()) {
      return session_.Fail(absl::FailedPreconditionError(absl::StrCat(
          "nothing is changed, because the folder's commit is older than ", commit_.newer.substr(0, 12),
          ", which was applied last. Apply the newest commit, or a git revert. To go back to "
          "these files anyway, add --older-commit")));
    }
    if (!is_check_) {
      if (const absl::Status status = CheckPlan(session_, options_, &plan_); !status.ok())
        return session_.Fail(status);
    }
    for (const std::string& note : plan_.notes) session_.Note(note);
    PrintSteps(session_, plan_);
    const std::string counts =
        absl::StrCat(CountOf(plan_.steps.size(), "step"), ", ", plan_.unchanged, " unchanged");
    if (const absl::Status recorded = plan_.steps.empty() ? Record() : absl::OkStatus(); !recorded.ok())
      return Fail(recorded, "run the command again");
    if (plan_.steps.empty() && !plan_.withheld.empty()) return FailForWithheld("nothing is changed");
    if (plan_.steps.empty() && !only_.empty())
      return Finish("the named namespaces agree with the folder", kExitOk);
    if (plan_.steps.empty())
      return Finish(absl::StrCat("the cluster agrees with the folder: ", plan_.unchanged, " unchanged"),
                    kExitOk);
    if (is_check_) return Finish("the cluster differs from the folder: " + counts, kExitNo);
    if (const Step* refused = Find(Step::Outcome::kRefused)) return Refuse(*refused);
    if (options_.dry_run && !plan_.withheld.empty()) return FailForWithheld("dry run: " + counts);
    if (options_.dry_run) return Finish("dry run: " + counts, kExitOk);
    if (const absl::Status confirmed = ConfirmDeletions(); !confirmed.ok()) return Fail(confirmed, "");
    if (const absl::Status recorded = Record(); !recorded.ok())
      return Fail(recorded, "run the command again");
    // A pipeline is often cancelled while it waits for a rollout.
    options_.after_rights = [this] { return RecordRights(); };
    const absl::Status status = RunPlan(session_, options_, &plan_);
    const absl::Status recorded = RecordRights();
    ListRest();
    if (!status.ok() && Find(Step::Outcome::kFailed) == nullptr)
      return Fail(status,
                  "see why with cairn config rollout status, and run the command again to go on waiting");
    if (!status.ok()) {
      const std::string advice =
          OutcomeUnknown(status) ? "the failed step may have happened" : NextStep(status);
      return Fail(status, absl::StrCat(advice, advice.empty() ? "" : "; ",
                                       "run the command again to take the remaining steps"));
    }
    if (const Step* aborted = Find(Step::Outcome::kAborted)) {
      return Fail(absl::AbortedError(
                      absl::StrCat("the rollout of ", aborted->name, " was aborted: ", aborted->problem)),
                  AdviceOnAbort(*aborted), kExitNo);
    }
    const auto unproven = std::ranges::find_if(plan_.steps, &Step::awaits_restart);
    if (const Step* held = Find(Step::Outcome::kHeld); held != nullptr && unproven == plan_.steps.end())
      return Fail(
          absl::FailedPreconditionError(absl::StrCat(held->name, " is held, because ", held->problem)),
          "run the command again with --wait");
    if (!recorded.ok()) return Fail(recorded, "run the command again");
    if (!plan_.withheld.empty()) return FailForWithheld("applied: " + counts);
    if (unproven != plan_.steps.end()) {
      return Fail(absl::FailedPreconditionError(
                      absl::StrCat("the rollout of ", unproven->name, " waits, because ", unproven->problem)),
                  "restart them, and run the command again", kExitAwaitsRestart);
    }
    if (const absl::Status compared = CompareAfterFollowing(); !compared.ok())
      return Fail(compared, "run the newest commit again", absl::IsAborted(compared) ? kExitNo : kExitFailed);
    return Finish(
        (Find(Step::Outcome::kSkipped) == nullptr ? "applied: " : "applied, apart from a warning: ") + counts,
        kExitOk);
  }

 private:
  // A commit that changes nothing counts too, because it may revert one whose run is late.
  absl::Status Record() {
    if (options_.dry_run || is_check_ || !commit_.newer.empty()) return absl::OkStatus();
    const absl::Status status = RecordCommits(ConfigClient(session_.client()), commit_.unrecorded);
    return status.ok() ? RecordRights() : status;
  }

  absl::Status RecordRights() {
    if (!only_.empty()) return absl::OkStatus();
    return RecordGivenRights(session_.client(), folder_, cluster_.rights, plan_.steps, &given_rights_);
  }

  int FailForWithheld(const std::string& summary) {
    const Step& first = plan_.withheld.front();
    return Fail(absl::FailedPreconditionError(
                    absl::StrCat(summary, "; ", CountOf(plan_.withheld.size(), "step"),
                                 " left out, such as \"", StepTitle(first), "\", because ", first.problem)),
                "remove it from the folder too. To give it back, give it by hand or add --overwrite",
                is_check_ ? kExitNo : kExitFailed);
  }

  // Some build servers give their jobs a terminal, but they set CI.
  absl::Status ConfirmDeletions() {
    std::string losses;
    for (const Step& step : plan_.steps) {
      if (step.action == Step::Action::kDelete && !step.state->followers.empty())
        absl::StrAppend(&losses, "deleting ", step.name, " takes the configuration from ",
                        step.state->followers, ". ");
    }
    if (losses.empty() || is_confirmed_) return absl::OkStatus();
    absl::StrAppend(&losses, "No rollback can undo a deletion.");
    const char* const ci = std::getenv("CI");
    if (session_.interactive() && !session_.json() && (ci == nullptr || *ci == '\0'))
      return session_.Confirm(losses, /*yes=*/false);
    return absl::FailedPreconditionError("nothing is changed: " + losses +
                                         " Stop those clients first, or add --yes");
  }

  static std::string AdviceOnAbort(const Step& step) {
    if (step.problem == kReplacedReason) return "see the pipeline of that commit";
    if (step.problem == kRotatedReason)
      return "run the command again, to roll the commit out with the new secret";
    if (step.goes_back)
      return "revert or correct the commit, unless the clients were failing already. " + AdviceInOutage(step);
    return absl::StrCat("revert or correct the commit. If it is the repair of an outage, add --only ",
                        step.name, " --retry --no-rollout");
  }

  // Drift in one namespace must not keep a bad release in another. A fault in the files stops everything.
  int Refuse(const Step& refused) {
    const bool has_only_drift = std::ranges::all_of(plan_.steps, [](const Step& step) {
      return step.outcome != Step::Outcome::kRefused || step.has_only_drift;
    });
    const auto is_revert = [](const Step& step) {
      return step.goes_back && step.outcome == Step::Outcome::kPlanned &&
             step.action != Step::Action::kRecord;
    };
    if (has_only_drift && options_.dry_run && !session_.json() && std::ranges::any_of(plan_.steps, is_revert))
      session_.Note("without --dry-run, the steps back to earlier content may be taken despite the refusal");
    if (has_only_drift && !options_.dry_run) {
      if (const absl::Status status = RunReverts(session_, options_, &plan_); !status.ok())
        return Fail(status, NextStep(status));
    }
    const bool has_changed = std::ranges::any_of(plan_.steps, [](const Step& step) {
      return step.outcome != Step::Outcome::kRefused && step.outcome != Step::Outcome::kPlanned;
    });
    if (has_changed) ListRest();
    return Fail(
        absl::FailedPreconditionError(
            (has_changed ? "only the reverts were started: " : "nothing is changed: ") + refused.problem),
        AdviceOnRefusal(refused));
  }

  std::string AdviceOnRefusal(const Step& refused) const {
    if (const Step* aborted = Find(Step::Outcome::kAborted)) return AdviceOnAbort(*aborted);
    for (const Step& step : plan_.steps) {
      if (step.is_revert && step.outcome == Step::Outcome::kPlanned && !options_.dry_run)
        return "a reverted release is still rolling out. To stop it now: cairn config rollout abort " +
               step.name;
    }
    const auto is_held_back = [&refused](const Step& step) {
      return step.action == Step::Action::kPublish && step.outcome == Step::Outcome::kPlanned &&
             step.name != refused.name;
    };
    return std::ranges::any_of(plan_.steps, is_held_back)
               ? "if another namespace is urgent, add --only NAMESPACE"
               : "";
  }

  // The run that began a followed rollout may still be alive, and goes on with its older commit afterwards.
  absl::Status CompareAfterFollowing() {
    if (!options_.wait || std::ranges::count(plan_.steps, Step::Action::kFollow, &Step::action) == 0)
      return absl::OkStatus();
    absl::SleepFor(absl::Seconds(3));  // That run looks at the rollout once a second.
    const absl::StatusOr<ClusterState> cluster = ReadWithProgress(session_, folder_, /*for_writing=*/false);
    if (!cluster.ok()) return cluster.status();
    Plan again = MakePlan(folder_, *cluster, {.only = only_});
    // A protection may have kept the guard.
    std::erase_if(again.steps, [](const Step& step) { return step.action == Step::Action::kGuard; });
    if (again.steps.empty()) return absl::OkStatus();
    return absl::AbortedError(absl::StrCat("somebody else has changed ", Printable(again.steps.front().name),
                                           " while this run was waiting"));
  }

  const Step* Find(Step::Outcome outcome) const {
    const auto found = std::ranges::find(plan_.steps, outcome, &Step::outcome);
    return found == plan_.steps.end() ? nullptr : &*found;
  }

  void ListRest() {
    for (const Step& step : plan_.steps) {
      const bool has_failed = step.outcome == Step::Outcome::kFailed;
      if (!session_.json() && (has_failed || step.outcome == Step::Outcome::kPlanned))
        session_.out() << (has_failed ? "failed: " : "not done: ") << StepTitle(step) << '\n';
    }
  }

  int Finish(const std::string& summary, int code) {
    if (session_.json()) {
      Json json = {{"folder", options_.folder}, {"dry_run", options_.dry_run || is_check_}};
      json.update(PlanToJson(plan_));
      session_.PrintJson(json);
    } else if (!summary.empty()) {
      session_.out() << summary << '\n';
    }
    session_.out().flush();
    return code;
  }

  int Fail(const absl::Status& status, const std::string& next_step, int code = kExitFailed) {
    Finish("", code);
    PrintError(session_.err(), session_.format(), status, next_step);
    return OutcomeUnknown(status) ? kExitOutcomeUnknown : code;
  }

  Session& session_;
  const Folder& folder_;
  const ClusterState& cluster_;
  RunOptions options_;
  const bool is_check_;
  const bool is_confirmed_;
  const std::vector<std::string> only_;
  CommitCheck commit_;
  GivenRights given_rights_ = cluster_.given_rights;
  Plan plan_;
};

int Apply(Session& session, const ApplyArguments& arguments) {
  if (!IsUtf8(arguments.run.message))
    return session.FailUsage(absl::InvalidArgumentError("the comment is not UTF-8"));
  if (!arguments.wait_timeout.empty() && PeriodOrZero(arguments.wait_timeout) <= absl::ZeroDuration())
    return session.FailUsage(
        absl::InvalidArgumentError("--wait-timeout is no time: write it like 90s, 45m or 1d"));
  const absl::StatusOr<Folder> folder = [&] {
    Counter counter(session, "reading the folder");
    return ReadDeclarations(arguments.path, counter);
  }();
  if (!folder.ok()) return session.FailUsage(folder.status());
  for (const std::string& name : arguments.only) {
    if (std::ranges::count(folder->configs, name, &DeclaredConfig::name) == 0)
      return session.FailUsage(absl::InvalidArgumentError("--only " + Quoted(name) +
                                                          ": the folder has no such entry under configs"));
  }
  // It comes before the rights, so that what another run gives in between does not look revoked.
  absl::StatusOr<GivenRights> given = GivenRights();
  if (arguments.only.empty()) given = FetchGivenRights(session.client(), folder->name);
  if (!given.ok()) return session.Fail(given.status());
  absl::StatusOr<ClusterState> cluster = ReadWithProgress(session, *folder, /*for_writing=*/!arguments.check);
  if (!cluster.ok()) return session.Fail(cluster.status());
  cluster->given_rights = *std::move(given);
  absl::StatusOr<CommitCheck> commit = CommitCheck();
  if (!arguments.check)
    commit = CheckCommit(ConfigClient(session.client()), arguments.path, *folder, arguments.only);
  if (!commit.ok()) return session.Fail(commit.status());
  return ApplyRun(session, arguments, *folder, *cluster, *std::move(commit)).Run();
}

}  // namespace

void AddApplyCommand(CLI::App& app, Action* action) {
  const auto arguments = std::make_shared<ApplyArguments>();
  CLI::App* command = app.add_subcommand("apply", "Make configurations and rights what a folder declares");
  command->footer(
      "The folder has cairn.yaml and the files that it names. cairn export writes a first one.\n"
      "All files are checked before the first write. Only entries marked absent: true are deleted.\n"
      "Ends with 3 if --check finds a difference, or if a rollout is aborted under --wait.\n"
      "Ends with 5 if a rollout waits for a restart of its canaries under --wait.\n\n"
      "Examples:\n"
      "  cairn apply cluster/ --dry-run                              in a pull request\n"
      "  cairn apply cluster/ -m \"$(git log -1 --oneline)\" --wait    after the merge\n"
      "  cairn apply cluster/ --check                                each night");
  command->add_option("folder", arguments->path, "The folder with cairn.yaml")->required();
  AddAuthor(*command, &arguments->run.author);
  command->add_option("-m,--comment", arguments->run.message, "Why, as the history shows it");
  CLI::Option* dry_run = command->add_flag("--dry-run", arguments->run.dry_run,
                                           "Check everything and show the plan; change nothing");
  CLI::Option* wait = command->add_flag("--wait", arguments->run.wait,
                                        "Follow each rollout to its end, and stop at the first abort");
  command
      ->add_option("--wait-timeout", arguments->wait_timeout,
                   "Fail if the rollouts take longer, as in 45m; they go on")
      ->needs(wait);
  command->add_option("--only", arguments->only, "Change only this namespace; may be given more than once")
      ->allow_extra_args(false);
  command->add_flag("--no-rollout", arguments->run.no_rollout,
                    "Give the changes to all clients at once, without a guard, as for a revert in an outage");
  command->add_flag("--check", arguments->check, "Only compare the cluster with the folder")
      ->excludes(dry_run)
      ->excludes(wait);
  command->add_flag("--overwrite", arguments->overwrite,
                    "Also undo changes, rollbacks and revocations that were made by hand");
  command->add_flag("--retry", arguments->run.retry, "Also publish content whose rollout was aborted");
  AddEmergency(*command, &arguments->run.emergency);
  command->add_flag("-y,--yes", arguments->yes, "Also delete namespaces that have clients");
  command->add_flag("--force", arguments->run.force, "Also publish what fails a check, such as a schema");
  command->add_flag("--older-commit", arguments->older_commit,
                    "Also apply a commit that is older than the last applied one");
  Runs(command, action, arguments, Apply);
}

}  // namespace cairn::client::apply
