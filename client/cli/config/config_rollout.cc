// config rollout start, status, promote, pause, resume, abort, watch.
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/cli/arguments.h"
#include "client/cli/config/config_arguments.h"
#include "client/cli/config/config_text.h"
#include "client/cli/config/publish_requests.h"
#include "client/cli/config/rollout_options.h"
#include "client/cli/config/rollout_text.h"
#include "client/cli/config/rollout_watch.h"
#include "client/cli/old_cluster.h"
#include "client/config_client.h"
#include "client/terminal/runs.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

// --- watch ---

int WatchRollout(Session& session, const RolloutWatchArguments& arguments) {
  const absl::StatusOr<v1::Rollout> rollout = FollowRollout(session, arguments);
  if (!rollout.ok()) return session.FailOrNo(rollout.status());
  if (const std::string advice = AdviceOnRollout(*rollout); !advice.empty() && !session.json())
    session.out() << "next: " << advice << '\n';
  if (rollout->awaits_restart() && !arguments.until_applied) return kExitAwaitsRestart;
  return rollout->state() == v1::ROLLOUT_STATE_ABORTED ? kExitNo : kExitOk;
}

void AddRolloutWatch(CLI::App& rollout, Action* action) {
  auto arguments = std::make_shared<RolloutWatchArguments>();
  CLI::App* command =
      rollout.add_subcommand("watch", "Follow a rollout to its end: who applied, rejected, was lost");
  command->footer(
      "Goes on when the member it talks to dies.\n"
      "Ends with 0 when the rollout completes, and with 3 when it is aborted or there is none.\n"
      "Ends with 5 when it waits for a restart of its canaries. Restart them, and watch again.\n"
      "--until-applied takes two seconds at least: until then the numbers may be those of the step "
      "before.\n"
      "If a member does not answer, the watch waits about 30 seconds for its clients to move.\n\n"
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
  int64_t draft_revision = 0;
  uint64_t to = 0;
  SecretChoice secrets;
  RolloutOptions options;
  bool watch = false;
};

int Start(Session& session, const StartArguments& arguments) {
  absl::StatusOr<v1::RolloutPlan> plan = PlanOf(arguments.options);
  if (!plan.ok()) return session.FailUsage(plan.status());
  v1::ListConfigsRequest one;
  one.set_limit(1);
  const absl::StatusOr<v1::ListConfigsResponse> list = ConfigClient(session.client()).List(one);
  if (absl::Status old = list.ok() ? RefuseOldCluster(*list) : list.status(); !old.ok())
    return session.Fail(old);
  if (!list->knows_guards() && plan->steps().empty() && plan->bake_s() == 0)
    return session.FailUsage(
        absl::InvalidArgumentError("until cairn upgrade finish, a rollout needs --bake or --step"));
  if (absl::Status confirmed = ConfirmForce(session, arguments.publication); !confirmed.ok()) {
    return session.Fail(confirmed);
  }
  absl::StatusOr<v1::PublishResponse> response;
  if (arguments.to != 0) {
    v1::RollbackRequest request;
    FillIn(arguments.publication, &request);
    request.set_to(arguments.to);
    *request.mutable_rollout() = *std::move(plan);
    response = RollBack(session, request, arguments.secrets, arguments.publication.yes);
    v1::GetReleaseRequest earlier;
    earlier.set_namespace_(request.namespace_());
    earlier.set_number(arguments.to);
    earlier.set_withhold_secrets(true);
    const auto found = ConfigClient(session.client()).GetRelease(earlier);
    if (!session.json() && !(found.ok() && found->release().state() == v1::RELEASE_STATE_ABORTED))
      session.Note(absl::StrCat("in an outage, reach all clients at once: cairn config rollback ",
                                request.namespace_(), " ", arguments.to, " --abort-rollout"));
  } else {
    v1::PublishRequest request;
    FillIn(arguments.publication, &request);
    request.set_draft(arguments.draft);
    *request.mutable_rollout() = *std::move(plan);
    request.set_draft_revision(arguments.draft_revision);
    response = ConfigClient(session.client()).Publish(request);
  }
  if (!response.ok()) {
    return FailPublication(session, arguments.publication, arguments.to != 0 ? "" : arguments.draft,
                           response.status());
  }
  const int code = PrintPublished(session, *response, arguments.publication.dry_run);
  session.out().flush();
  if (!arguments.watch || !response->has_rollout()) return code;
  return WatchRollout(session,
                      {.name_space = arguments.publication.name_space, .id = response->rollout().id()});
}

void AddStart(CLI::App& rollout, Action* action) {
  auto arguments = std::make_shared<StartArguments>();
  CLI::App* command =
      rollout.add_subcommand("start", "Publish a draft, at first for those that step 1 selects");
  command->footer(
      "A step: label:KEY=VALUE, zone:ZONE, cidr:NETWORK, 10%, joined by commas (all of them hold) and | "
      "(or).\n"
      "Of several zones, networks or values of one label, a client needs only one.\n"
      "A step also selects whom the steps before it select. Clients without an id are never selected.\n"
      "The namespace's guard gives the options that you leave out: see cairn config guard. Without one, the\n"
      "bake is 10m, and the steps are 10% and 50%. With a bake, a step of 100% follows.\n"
      "With --step and no --bake, each step waits until you promote it.\n"
      "Unless you give other limits, a rejection, crashes or a minute of bad health abort the rollout.\n\n"
      "Examples:\n"
      "  cairn config rollout start acme/prod/shop next --watch\n"
      "  cairn config rollout start acme/prod/shop next --bake 10m --metrics shop.yaml\n"
      "  cairn config rollout start acme/prod/shop next --step 5% --bake 10m --service shop --max-unhealthy "
      "1\n"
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
  AddDraftRevision(*command, &arguments->draft_revision)->excludes("--to");
  AddSecretChoice(*command, &arguments->secrets);
  for (const char* choice : {"--keep-secrets", "--restore-secrets"})
    command->get_option(choice)->needs("--to");
  AddRolloutOptions(*command, &arguments->options);
  command->add_flag("--repair", arguments->options.repair,
                    "It ends an outage: skip the steps, unless most clients have been healthy for a minute");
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

// Returns the first few. The status is of use without them, so an error gives none.
v1::ListConfigClientsResponse ClientsNeedingRestart(Session& session, const std::string& name_space,
                                                    bool reveal) {
  v1::ListConfigClientsRequest request;
  request.set_namespace_(name_space);
  request.set_only_needing_restart(true);
  request.set_reveal_reasons(reveal);
  request.set_limit(10);
  return ConfigClient(session.client()).Clients(request).value_or(v1::ListConfigClientsResponse());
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
  if (!response.ok()) return session.FailOrNo(response.status());
  const v1::ListConfigClientsResponse restarts =
      ClientsNeedingRestart(session, arguments.name_space, arguments.reveal);
  const int code = response->has_rollout() ? kExitOk : kExitNo;
  if (session.json()) {
    Json all = {{"header", ToJson(response->header())}};
    if (response->has_rollout()) all["rollout"] = ToJson(response->rollout());
    for (const v1::ConfigClientInfo& client : restarts.clients())
      all["needing_restart"].push_back(ToJson(client));
    session.PrintJson(all);
    return code;
  }
  if (response->has_rollout()) {
    PrintRollout(session.out(), response->rollout());
  } else {
    session.out() << Printable(arguments.name_space) << " has had no rollout\n";
  }
  PrintRestarts(session.out(), arguments.name_space, restarts);
  return code;
}

struct MoveArguments {
  std::string name_space, author, reason;
  int64_t id = 0;
  uint32_t from_step = 0;  // counted from 1; 0: whichever
  std::optional<std::string> emergency;
  bool complete = false, force = false, resume = false;
};

int PromoteRollout(Session& session, const MoveArguments& arguments) {
  v1::PromoteRolloutRequest request;
  request.set_namespace_(arguments.name_space);
  request.set_id(arguments.id);
  request.set_complete(arguments.complete);
  request.set_force(arguments.force);
  if (arguments.emergency.has_value()) request.set_emergency(*arguments.emergency);
  request.set_author(arguments.author);
  if (arguments.from_step != 0) {
    request.set_step(arguments.from_step - 1);
    if (absl::Status old = RefuseOldCluster(session.client()); !old.ok()) return session.Fail(old);
  }
  return PrintRolloutAnswer(session, ConfigClient(session.client()).PromoteRollout(request));
}

int PauseRollout(Session& session, const MoveArguments& arguments) {
  v1::PauseRolloutRequest request;
  request.set_namespace_(arguments.name_space);
  request.set_id(arguments.id);
  request.set_author(arguments.author);
  request.set_resume(arguments.resume);
  return PrintRolloutAnswer(session, ConfigClient(session.client()).PauseRollout(request));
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
  promote->add_option("--from-step", promoted->from_step, "Only if the rollout is in this step")
      ->check(IsPositive());
  promote->add_flag("--force", promoted->force,
                    "Although clients reject the release, or have just left and might break the guard");
  AddEmergency(*promote, &promoted->emergency);
  Runs(promote, action, promoted, PromoteRollout);

  for (const bool resume : {false, true}) {
    auto paused = std::make_shared<MoveArguments>();
    paused->resume = resume;
    CLI::App* command = resume
                            ? rollout.add_subcommand("resume", "Let the clock of a paused rollout go on")
                            : rollout.add_subcommand("pause", "Stop the clock of --bake; the guard goes on");
    command->footer(
        absl::StrCat("Example:\n  cairn config rollout ", command->get_name(), " acme/prod/shop"));
    add_move(command, paused.get());
    Runs(command, action, paused, PauseRollout);
  }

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
      "  cairn config rollout start acme/prod/shop next --watch\n"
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
