// config guard.
#include <memory>

#include "client/cli/config/config_arguments.h"
#include "client/cli/config/config_text.h"
#include "client/cli/config/guard_text.h"
#include "client/cli/config/large_edits.h"
#include "client/cli/config/rollout_options.h"
#include "client/config_client.h"
#include "client/terminal/runs.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

struct GuardArguments {
  EditArguments edit;
  RolloutOptions options;
  bool none = false;
};

absl::Status CheckClusterStoresGuards(ConfigClient& config) {
  v1::ListConfigsRequest request;
  request.set_limit(1);
  const absl::StatusOr<v1::ListConfigsResponse> list = config.List(request);
  if (!list.ok() || list->knows_guards()) return list.status();
  return absl::FailedPreconditionError(
      "the cluster cannot store a guard yet: upgrade all members and run cairn upgrade finish");
}

int PrintGuard(Session& session, const v1::ConfigHeader& header, const v1::ConfigGuard& guard,
               const char* lead) {
  if (session.json()) {
    session.PrintJson({{"header", ToJson(header)}, {"guard", ToJson(guard)}});
  } else {
    session.out() << lead << GuardText(guard) << '\n';
  }
  return kExitOk;
}

int Guard(Session& session, const GuardArguments& arguments) {
  const absl::StatusOr<v1::RolloutPlan> plan = PlanOf(arguments.options);
  if (!plan.ok()) return session.FailUsage(plan.status());
  const bool has_options = plan->ByteSizeLong() > 0;
  if (has_options == arguments.none && (has_options || !arguments.edit.draft.empty()))
    return session.FailUsage(absl::InvalidArgumentError("give either the guard's options or --none"));
  const PublicationArguments& publication = arguments.edit.publication;
  ConfigClient config(session.client());
  v1::DescribeConfigRequest about;
  about.set_namespace_(publication.name_space);
  const absl::StatusOr<v1::DescribeConfigResponse> before = config.Describe(about);
  if (!before.ok()) return session.FailOrNo(before.status());
  if (!has_options && !arguments.none) {
    PrintGuard(session, before->header(), before->guard(), "");
    return before->has_guard() ? kExitOk : kExitNo;
  }

  if (absl::Status status = CheckClusterStoresGuards(config); !status.ok()) return session.Fail(status);
  v1::ConfigEdit edit;
  v1::ConfigGuard& guard = *edit.mutable_guard();
  if (has_options) *guard.mutable_plan() = *plan;
  if (!arguments.edit.draft.empty()) return ApplyEdit(session, arguments.edit, edit);
  const absl::StatusOr<v1::PublishResponse> stored = PublishEdit(session, publication, edit);
  if (!stored.ok()) return session.FailOrNo(stored.status());
  PrintWarnings(session, stored->warnings());
  if (!session.json() && before->has_guard())
    session.out() << "before: " << GuardText(before->guard()) << '\n';
  if (!before->guard().folder().empty()) {
    session.Note("the folder " + Printable(before->guard().folder()) +
                 " declares this guard, and cairn apply will store that one again: change the folder too");
  }
  return PrintGuard(session, stored->header(), guard, publication.dry_run ? "dry run: " : "guard: ");
}

}  // namespace

void AddConfigGuard(CLI::App& config, Action* action) {
  auto arguments = std::make_shared<GuardArguments>();
  CLI::App* command = config.add_subcommand("guard", "Show or set the options that each rollout gets");
  command->footer(
      "The options replace the whole guard. Only a draft makes a release. A running rollout keeps its plan.\n"
      "Ends with 3 when there is none to show.\n\n"
      "Examples:\n"
      "  cairn config guard acme/prod/shop --bake 20m --metrics shop.yaml\n"
      "  cairn config guard acme/prod/shop --bake 5m --draft next     for a second person to release\n"
      "  cairn config guard acme/prod/shop --none\n"
      "  cairn config guard acme/prod/shop");
  PublicationArguments& publication = arguments->edit.publication;
  AddConfigNamespace(*command, &publication.name_space);
  AddRolloutOptions(*command, &arguments->options);
  command->add_flag("--none", arguments->none, "Remove the guard");
  CLI::Option* draft =
      command->add_option("--draft", arguments->edit.draft, "Put the change into this draft");
  command->add_flag("--dry-run", publication.dry_run, "Only check it")->excludes(draft);
  AddAuthor(*command, &publication.author);
  AddEmergency(*command, &publication.emergency);
  command->get_option("--emergency")->excludes(draft);
  Runs(command, action, arguments, Guard);
}

}  // namespace cairn::client
