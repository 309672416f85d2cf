// config rollout start, status, promote, abort, watch.
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/cli/arguments.h"
#include "client/cli/config/config_arguments.h"
#include "client/cli/config/config_text.h"
#include "client/cli/config/rollout_syntax.h"
#include "client/config_client.h"
#include "client/terminal/progress.h"
#include "client/terminal/runs.h"
#include "client/terminal/service_text.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

// Members say their totals once a second.
constexpr std::chrono::seconds kBetweenLooks{1};
// They may be two seconds old (proto/cairn/v1/config.proto): of a new step, the third look's are the first
// that are surely its own.
constexpr int kLooksUntilOwnTotals = 3;
constexpr uint32_t kMostWithinS = 86'400;

absl::Status NoRollout(const std::string& name_space) {
  return absl::NotFoundError(
      absl::StrCat(name_space, " has had no rollout: begin one with cairn config rollout start"));
}

// --- watch ---

struct RolloutWatchArguments {
  std::string name_space;
  bool until_applied = false;
  bool reveal = false;
};

// Shows how far it is, on a terminal in one line, else a line for each change.
class RolloutScreen {
 public:
  explicit RolloutScreen(Session& session) : session_(session), progress_(session.progress()) {}

  void Show(const v1::Rollout& rollout) {
    const std::string text = session_.json() ? ToJson(rollout).dump() : ProgressText(rollout);
    if (text == last_) return;
    last_ = text;
    if (session_.json()) {
      session_.PrintJson({{"rollout", ToJson(rollout)}});
    } else if (session_.progress() != nullptr) {
      progress_->Text(text);
    } else {
      session_.out() << text << '\n';
    }
    session_.out().flush();
  }
  // What stays on the screen.
  void Finish(const v1::Rollout& rollout) {
    progress_.reset();
    if (session_.json()) return;
    if (session_.progress() != nullptr) session_.out() << ProgressText(rollout) << '\n';
    if (!rollout.reason().empty()) session_.out() << "reason: " << Printable(rollout.reason()) << '\n';
    for (const std::string& rejection : rollout.rejections()) {
      session_.out() << "rejected: " << Cell(rejection) << '\n';
    }
  }

 private:
  Session& session_;
  std::optional<Progress> progress_;
  std::string last_;
};

bool IsAway(const absl::Status& status) {
  return status.code() == absl::StatusCode::kUnavailable ||
         status.code() == absl::StatusCode::kDeadlineExceeded;
}

int WatchRollout(Session& session, const RolloutWatchArguments& arguments) {
  ConfigClient config(session.client());
  v1::GetRolloutRequest request;
  request.set_namespace_(arguments.name_space);
  request.set_reveal_reasons(arguments.reveal);
  RolloutScreen screen(session);
  int64_t id = 0;
  std::optional<uint32_t> step;
  int looks_at_step = 0;
  bool away = false;
  for (;; std::this_thread::sleep_for(kBetweenLooks)) {
    const auto response = config.GetRollout(request);
    if (!response.ok()) {
      if (!IsAway(response.status())) return session.FailOrNo(response.status());
      if (!std::exchange(away, true)) {
        session.Note(absl::StrCat("no answer for now, going on: ", std::string(response.status().message())));
      }
      continue;
    }
    away = false;
    if (!response->has_rollout()) return session.FailOrNo(NoRollout(arguments.name_space));
    const v1::Rollout& rollout = response->rollout();
    if (id == 0) id = rollout.id();
    if (rollout.id() != id) {
      return session.Fail(
          absl::AbortedError(absl::StrCat("rollout ", id, " is over, and rollout ", rollout.id(),
                                          " has begun since: watch again to follow that")));
    }
    screen.Show(rollout);
    looks_at_step = step == rollout.step() ? looks_at_step + 1 : 1;
    step = rollout.step();
    const bool all_applied = looks_at_step >= kLooksUntilOwnTotals && rollout.selected() > 0 &&
                             rollout.applied() == rollout.selected();
    if (rollout.state() == v1::ROLLOUT_STATE_RUNNING && !(arguments.until_applied && all_applied)) continue;
    screen.Finish(rollout);
    return rollout.state() == v1::ROLLOUT_STATE_ABORTED ? kExitNo : kExitOk;
  }
}

void AddRolloutWatch(CLI::App& rollout, Action* action) {
  auto arguments = std::make_shared<RolloutWatchArguments>();
  CLI::App* command =
      rollout.add_subcommand("watch", "Follow a rollout to its end: who applied, rejected, is silent");
  command->footer(
      "Goes on when the member it talks to dies. Ends with 3 when the rollout is aborted.\n"
      "--until-applied takes two seconds at least: until then the numbers may be those of the step "
      "before.\n\n"
      "Examples:\n"
      "  cairn config rollout watch acme/prod/shop\n"
      "  cairn config rollout watch acme/prod/shop --until-applied && cairn config rollout promote "
      "acme/prod/shop");
  AddConfigNamespace(*command, &arguments->name_space);
  command->add_flag(
      "--until-applied", arguments->until_applied,
      "End also when all clients that are selected so far have applied it (and there are some)");
  AddRevealReasons(*command, &arguments->reveal);
  Runs(command, action, arguments, WatchRollout);
}

// --- start ---

struct StartArguments {
  PublicationArguments publication;
  std::string draft = "draft";
  uint64_t to = 0;
  std::vector<std::string> steps;
  std::optional<uint32_t> max_rejected;
  std::optional<double> max_rejected_percent;
  double min_applied_percent = 0;
  std::string within;
  bool watch = false;
};

absl::StatusOr<v1::RolloutPlan> PlanOf(const StartArguments& arguments) {
  v1::RolloutPlan plan;
  for (const std::string& text : arguments.steps) {
    absl::StatusOr<v1::RolloutStep> step = ParseStep(text);
    if (!step.ok()) return step.status();
    *plan.add_steps() = *std::move(step);
  }
  v1::RolloutGuard guard;
  if (arguments.max_rejected.has_value()) guard.set_max_rejected(*arguments.max_rejected);
  if (arguments.max_rejected_percent.has_value())
    guard.set_max_rejected_percent(*arguments.max_rejected_percent);
  if (arguments.min_applied_percent != 0) {
    const absl::StatusOr<uint32_t> within = ParseSeconds(arguments.within);
    if (!within.ok()) return within.status();
    if (*within > kMostWithinS) return absl::InvalidArgumentError("--within is up to a day");
    guard.set_min_applied_percent(arguments.min_applied_percent);
    guard.set_within_s(*within);
  }
  if (guard.ByteSizeLong() > 0) *plan.mutable_guard() = guard;
  return plan;
}

int Start(Session& session, const StartArguments& arguments) {
  absl::StatusOr<v1::RolloutPlan> plan = PlanOf(arguments);
  if (!plan.ok()) return session.FailUsage(plan.status());
  if (absl::Status confirmed = ConfirmForce(session, arguments.publication); !confirmed.ok()) {
    return session.Fail(confirmed);
  }
  ConfigClient config(session.client());
  absl::StatusOr<v1::PublishResponse> response;
  if (arguments.to != 0) {
    v1::RollbackRequest request;
    FillIn(arguments.publication, &request);
    request.set_to(arguments.to);
    *request.mutable_rollout() = *std::move(plan);
    response = config.Rollback(request);
  } else {
    v1::PublishRequest request;
    FillIn(arguments.publication, &request);
    request.set_draft(arguments.draft);
    *request.mutable_rollout() = *std::move(plan);
    response = config.Publish(request);
  }
  if (!response.ok()) {
    return FailPublication(session, arguments.publication, arguments.to != 0 ? "" : arguments.draft,
                           response.status());
  }
  const int code = PrintPublished(session, *response, arguments.publication.dry_run);
  session.out().flush();
  if (!arguments.watch || !response->has_rollout()) return code;
  return WatchRollout(session, {.name_space = arguments.publication.name_space});
}

void AddStart(CLI::App& rollout, Action* action) {
  auto arguments = std::make_shared<StartArguments>();
  CLI::App* command =
      rollout.add_subcommand("start", "Publish a draft, at first for those that step 1 selects");
  command->footer(
      "A step: label:KEY=VALUE, zone:ZONE, cidr:NETWORK, 10%, joined by commas (all of them hold) and | "
      "(or).\n"
      "It also selects whom the steps before it select. Clients without an id are never selected.\n\n"
      "Examples:\n"
      "  cairn config rollout start acme/prod/shop next --step label:canary=yes --step 10% --step 50%\n"
      "  cairn config rollout start acme/prod/shop next --step 'zone:north,10%|zone:test' --max-rejected 3 "
      "--watch\n"
      "  cairn config rollout start acme/prod/shop next --step 5% --min-applied-percent 90 --within 60s\n"
      "  cairn config rollout start acme/prod/shop --to 3 --step 10%      back to release 3, in steps");
  AddConfigNamespace(*command, &arguments->publication.name_space);
  CLI::Option* draft =
      command->add_option("draft", arguments->draft, "Name of the draft")->capture_default_str();
  command->add_option("--to", arguments->to, "Instead of a draft: what this release had")
      ->check(IsPositive())
      ->excludes(draft);
  command->add_option("--step", arguments->steps, "Whom a step selects; once for each step")
      ->required()
      ->allow_extra_args(false);
  command->add_option("--max-rejected", arguments->max_rejected,
                      "Abort when more clients than this reject it");
  command
      ->add_option("--max-rejected-percent", arguments->max_rejected_percent,
                   "Abort when more than this share of the selected clients rejects it")
      ->check(CLI::Range(0.0, 100.0));
  CLI::Option* applied =
      command
          ->add_option("--min-applied-percent", arguments->min_applied_percent,
                       "Abort unless this share of the selected clients has applied it --within")
          ->check(CLI::Range(0.0, 100.0));
  CLI::Option* within =
      command->add_option("--within", arguments->within, "Time after each step begins, as in 60s");
  applied->needs(within);
  within->needs(applied);
  command->add_flag("--watch", arguments->watch, "Then follow it to its end");
  AddPublication(*command, &arguments->publication);
  Runs(command, action, arguments, Start);
}

// --- status, promote, abort ---

int PrintRolloutAnswer(Session& session, const absl::StatusOr<v1::GetRolloutResponse>& response) {
  if (!response.ok()) return session.FailOrNo(response.status());
  if (session.json()) {
    session.PrintJson({{"header", ToJson(response->header())}, {"rollout", ToJson(response->rollout())}});
  } else {
    PrintRollout(session.out(), response->rollout());
  }
  return kExitOk;
}

struct RolloutStatusArguments {
  std::string name_space;
  bool reveal = false;
};

int RolloutStatus(Session& session, const RolloutStatusArguments& arguments) {
  v1::GetRolloutRequest request;
  request.set_namespace_(arguments.name_space);
  request.set_reveal_reasons(arguments.reveal);
  const auto response = ConfigClient(session.client()).GetRollout(request);
  if (response.ok() && !response->has_rollout()) {
    if (session.json()) {
      session.PrintJson({{"header", ToJson(response->header())}});
    } else {
      session.out() << Printable(arguments.name_space) << " has had no rollout\n";
    }
    return kExitNo;
  }
  return PrintRolloutAnswer(session, response);
}

struct MoveArguments {
  std::string name_space, author, reason;
  int64_t id = 0;
  bool complete = false;
};

int PromoteRollout(Session& session, const MoveArguments& arguments) {
  v1::PromoteRolloutRequest request;
  request.set_namespace_(arguments.name_space);
  request.set_id(arguments.id);
  request.set_complete(arguments.complete);
  request.set_author(arguments.author);
  return PrintRolloutAnswer(session, ConfigClient(session.client()).PromoteRollout(request));
}

int Abort(Session& session, const MoveArguments& arguments) {
  v1::AbortRolloutRequest request;
  request.set_namespace_(arguments.name_space);
  request.set_id(arguments.id);
  request.set_author(arguments.author);
  request.set_reason(arguments.reason);
  return PrintRolloutAnswer(session, ConfigClient(session.client()).AbortRollout(request));
}

void AddMoves(CLI::App& rollout, Action* action) {
  auto shown = std::make_shared<RolloutStatusArguments>();
  CLI::App* status =
      rollout.add_subcommand("status", "Show the rollout that is under way, or else the last one");
  status->footer(
      "Ends with 3 when there was none.\n\n"
      "Example:\n"
      "  cairn config rollout status acme/prod/shop");
  AddConfigNamespace(*status, &shown->name_space);
  AddRevealReasons(*status, &shown->reveal);
  Runs(status, action, shown, RolloutStatus);

  const auto add_move = [](CLI::App* command, MoveArguments* arguments) {
    AddConfigNamespace(*command, &arguments->name_space);
    AddAuthor(*command, &arguments->author);
    command->add_option("--id", arguments->id, "Only if this rollout is under way; else whichever is");
  };
  auto promoted = std::make_shared<MoveArguments>();
  CLI::App* promote =
      rollout.add_subcommand("promote", "Go to the next step; after the last one it is everybody's release");
  promote->footer(
      "Examples:\n"
      "  cairn config rollout promote acme/prod/shop\n"
      "  cairn config rollout promote acme/prod/shop --complete");
  add_move(promote, promoted.get());
  promote->add_flag("--complete", promoted->complete, "All steps at once");
  Runs(promote, action, promoted, PromoteRollout);

  auto aborted = std::make_shared<MoveArguments>();
  CLI::App* abort = rollout.add_subcommand("abort", "Give everybody the base again");
  abort->footer("Example:\n  cairn config rollout abort acme/prod/shop --reason 'timeouts in north'");
  add_move(abort, aborted.get());
  abort->add_option("--reason", aborted->reason, "Why, for those who look");
  Runs(abort, action, aborted, Abort);
}

}  // namespace

void AddConfigRollout(CLI::App& config, Action* action) {
  CLI::App* rollout = config.add_subcommand("rollout", "Bring a release to clients step by step");
  rollout->footer(
      "Examples:\n"
      "  cairn config rollout start acme/prod/shop next --step label:canary=yes --step 10%\n"
      "  cairn config rollout watch acme/prod/shop\n"
      "  cairn config rollout promote acme/prod/shop\n"
      "  cairn config rollout abort acme/prod/shop");
  rollout->require_subcommand(1);
  AddStart(*rollout, action);
  AddMoves(*rollout, action);
  AddRolloutWatch(*rollout, action);
}

}  // namespace cairn::client
