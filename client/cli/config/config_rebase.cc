// config draft rebase: moves a draft's edits onto the current release.
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/cli/config/config_arguments.h"
#include "client/cli/config/config_diff.h"
#include "client/cli/config/config_text.h"
#include "client/config_client.h"
#include "client/terminal/runs.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

struct RebaseArguments {
  std::string name_space, author;
  std::string draft = "draft";
  std::vector<std::string> keep, drop;
  bool keep_all = false, drop_all = false, dry_run = false;
};

bool HasConflicts(const v1::ConfigDiff& conflicts) {
  return !conflicts.items().empty() || conflicts.schema_changed() || conflicts.parents_changed();
}

void PrintConflicts(std::ostream& out, const v1::ConfigDiff& conflicts, bool colours) {
  out << "conflicts: release " << conflicts.from() << " (-) → the draft's edit (+)\n";
  PrintDiff(out, conflicts, colours);
}

int FailRebase(Session& session, v1::RebaseDraftRequest request, const absl::Status& status) {
  const int code = session.FailOrNo(status);
  if (!absl::IsAborted(status)) return code;
  request.set_dry_run(true);
  const auto trial = ConfigClient(session.client()).RebaseDraft(request);
  if (!trial.ok() || !HasConflicts(trial->conflicts())) return code;
  if (session.json()) {
    session.err() << JsonLine({{"conflicts", ToJson(trial->conflicts())}});
    return code;
  }
  PrintConflicts(session.err(), trial->conflicts(), session.colours() && session.progress() != nullptr);
  session.Note(
      "add --keep KEY or --drop KEY for each item, or --keep-all or --drop-all for the other conflicts");
  return code;
}

int RebaseDraft(Session& session, const RebaseArguments& arguments) {
  v1::RebaseDraftRequest request;
  request.set_namespace_(arguments.name_space);
  request.set_draft(arguments.draft);
  request.set_author(arguments.author);
  request.mutable_keep()->Assign(arguments.keep.begin(), arguments.keep.end());
  request.mutable_drop()->Assign(arguments.drop.begin(), arguments.drop.end());
  if (arguments.keep_all) request.set_others(v1::REBASE_CHOICE_KEEP);
  if (arguments.drop_all) request.set_others(v1::REBASE_CHOICE_DROP);
  request.set_dry_run(arguments.dry_run);
  const auto response = ConfigClient(session.client()).RebaseDraft(request);
  if (!response.ok()) return FailRebase(session, request, response.status());
  PrintWarnings(session, response->warnings());
  const v1::ConfigDiff& conflicts = response->conflicts();
  if (session.json()) {
    session.PrintJson({{"header", ToJson(response->header())},
                       {"draft", ToJson(response->draft())},
                       {"dry_run", arguments.dry_run},
                       {"conflicts", ToJson(conflicts)}});
    return kExitOk;
  }
  if (HasConflicts(conflicts)) PrintConflicts(session.out(), conflicts, session.colours());
  if (!arguments.dry_run) {
    v1::EditDraftResponse edited;
    *edited.mutable_draft() = response->draft();
    return PrintDraft(session, edited);
  }
  session.out() << "dry run: the draft "
                << (HasConflicts(conflicts) ? "has these conflicts" : "has no conflict") << " with release "
                << conflicts.from() << '\n';
  return kExitOk;
}

}  // namespace

void AddDraftRebase(CLI::App& draft, Action* action) {
  auto arguments = std::make_shared<RebaseArguments>();
  CLI::App* command = draft.add_subcommand("rebase", "Move a draft's edits onto the current release");
  command->footer(
      "An item that both the draft and a later release have changed is a conflict. The draft stays as it is\n"
      "until you have chosen for each conflict whether the draft keeps or drops its edit.\n\n"
      "Examples:\n"
      "  cairn config draft rebase acme/prod/shop next\n"
      "  cairn config draft rebase acme/prod/shop next --keep port --drop greeting");
  AddConfigNamespace(*command, &arguments->name_space);
  command->add_option("draft", arguments->draft, "Name of the draft")->capture_default_str();
  command->add_option("--keep", arguments->keep, "Keep the draft's edit of this item; may be repeated")
      ->type_name("KEY")
      ->allow_extra_args(false);
  command
      ->add_option(
          "--drop", arguments->drop,
          "Drop the draft's edit of this item, also from a draft that is up to date; may be repeated")
      ->type_name("KEY")
      ->allow_extra_args(false);
  command->add_flag("--keep-all", arguments->keep_all,
                    "Keep the edits in all other conflicts, also of schema and parents");
  command->add_flag("--drop-all", arguments->drop_all, "Drop the edits in all other conflicts")
      ->excludes("--keep-all");
  command->add_flag("--dry-run", arguments->dry_run, "Show the conflicts; change nothing");
  AddAuthor(*command, &arguments->author);
  Runs(command, action, arguments, RebaseDraft);
}

}  // namespace cairn::client
