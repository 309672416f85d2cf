// config draft, publish, rollback, retention, delete.
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/cli/arguments.h"
#include "client/cli/config/config_arguments.h"
#include "client/cli/config/config_diff.h"
#include "client/cli/config/config_text.h"
#include "client/cli/config/followers.h"
#include "client/cli/config/guard_text.h"
#include "client/cli/config/protection_text.h"
#include "client/cli/config/publish_requests.h"
#include "client/cli/config/stored_items.h"
#include "client/config_client.h"
#include "client/terminal/runs.h"
#include "client/terminal/table.h"
#include "client/terminal/text.h"
#include "proto/errors.h"

namespace cairn::client {
namespace {

constexpr char kDefaultDraft[] = "draft";

// --- draft ---

struct DraftArguments {
  std::string name_space, author;
  std::string draft = kDefaultDraft;
  int64_t revision = 0;
  bool items = false, yes = false;
};

int ListDrafts(Session& session, const DraftArguments& arguments) {
  v1::DescribeConfigRequest request;
  request.set_namespace_(arguments.name_space);
  const auto response = ConfigClient(session.client()).Describe(request);
  if (!response.ok()) return session.FailOrNo(response.status());
  if (session.json()) {
    session.PrintJson(
        {{"header", ToJson(response->header())}, {"drafts", ConfigListToJson(response->drafts())}});
    return kExitOk;
  }
  Table table({"DRAFT", ">BASE", ">ITEMS", ">SIZE", "EDITED", "AUTHOR", "COMMENT"});
  for (const v1::ConfigDraft& each : response->drafts()) {
    table.Add({Printable(each.draft()), absl::StrCat(each.base()), absl::StrCat(each.edits()),
               FormatBytes(static_cast<int64_t>(each.bytes())), TimeText(each.time_ms()),
               each.author().empty() ? "-" : Cell(each.author()),
               each.has_rejection() ? RejectionText(each)
               : each.has_comment() ? Cell(each.comment())
                                    : "-"});
  }
  table.Print(session.out());
  return kExitOk;
}

void PrintWayToRelease(Session& session, const v1::GetDraftResponse& found) {
  const v1::ConfigDraft& draft = found.draft();
  std::ostream& out = session.out();
  if (draft.has_rejection()) {
    out << "next: edit the draft, or ask again with cairn config draft comment "
        << Printable(draft.namespace_()) << ' ' << Printable(draft.draft()) << " -m REASON\n";
    return;
  }
  if (!found.has_demands()) return;
  out << "protected " << DemandsText(found.demands()) << '\n';
  v1::DescribeConfigRequest request;
  request.set_namespace_(draft.namespace_());
  const auto described = ConfigClient(session.client()).Describe(request);
  if (described.ok() && described->current().number() != draft.base()) {
    out << "somebody has published since the draft began\nnext: cairn config draft rebase "
        << Printable(draft.namespace_()) << ' ' << Printable(draft.draft()) << '\n';
    return;
  }
  if (!found.has_review_obstacle()) {
    out << "next: " << ReleaseCommand(found) << '\n';
    return;
  }
  out << Printable(found.review_obstacle()) << "\nnext: "
      << (draft.editors().empty() ? "repeat the edits after cairn config draft restart "
                                  : "ask another person to run cairn config draft show ")
      << Printable(draft.namespace_()) << ' ' << Printable(draft.draft()) << '\n';
}

int ShowDraft(Session& session, const DraftArguments& arguments) {
  ConfigClient config(session.client());
  v1::GetDraftRequest request;
  request.set_namespace_(arguments.name_space);
  request.set_draft(arguments.draft);
  request.set_items(arguments.items);
  request.set_withhold_secrets(true);
  const auto response = config.GetDraft(request);
  if (!response.ok()) return session.FailOrNo(response.status());
  const v1::ConfigDraft& draft = response->draft();
  if (session.json()) {
    const v1::ConfigEdit& edit = response->edit();
    Json json = {{"header", ToJson(response->header())},
                 {"draft", ToJson(draft)},
                 {"clear", edit.clear()},
                 {"set", ConfigListToJson(edit.set())},
                 {"remove", std::vector<std::string>(edit.remove().begin(), edit.remove().end())}};
    if (edit.has_guard()) json["guard"] = ToJson(edit.guard());
    if (response->has_demands()) json["demands"] = ToJson(response->demands());
    if (response->has_review_obstacle()) json["review_obstacle"] = response->review_obstacle();
    if (arguments.items) json["items"] = ConfigListToJson(response->items());
    session.PrintJson(json);
    return kExitOk;
  }
  session.out() << "draft " << Printable(draft.draft()) << " of " << Printable(draft.namespace_())
                << ", on top of release " << draft.base() << ", edited " << TimeText(draft.time_ms())
                << " UTC by " << (draft.author().empty() ? "-" : Printable(draft.author())) << ", revision "
                << draft.revision() << '\n';
  if (draft.editors_size() > 1 || (response->has_demands() && !draft.editors().empty()))
    session.out() << "editors: " << Printable(absl::StrJoin(draft.editors(), ", ")) << '\n';
  if (draft.has_comment()) session.out() << "comment: " << Printable(draft.comment()) << '\n';
  if (draft.has_rejection()) session.out() << RejectionText(draft) << '\n';
  if (arguments.items) {
    PrintItems(session.out(), {response->items().begin(), response->items().end()});
    return kExitOk;
  }
  v1::DiffReleasesRequest compare;
  compare.set_namespace_(arguments.name_space);
  compare.set_draft(arguments.draft);
  compare.set_withhold_secrets(true);
  const auto compared = config.Diff(compare);
  if (!compared.ok()) return session.FailOrNo(compared.status());
  PrintDiff(session.out(), compared->diff(), session.colours(), /*is_for_review=*/response->has_demands());
  WarnOfOverriddenSecrets(session, arguments.name_space, compared->diff());
  // The difference only says that these have changed, and a reviewer must see them.
  if (response->has_demands() && compared->diff().parents_changed()) {
    session.out() << "new parents:" << (response->edit().parents().parents().empty() ? " none" : "");
    for (const v1::ConfigParent& parent : response->edit().parents().parents())
      session.out() << ' ' << Printable(ParentText(parent));
    session.out() << '\n';
  }
  if (response->has_demands() && compared->diff().schema_changed()) {
    const std::string& schema = response->edit().schema();
    session.out() << "new schema: " << (schema.empty() ? "none" : Printable(schema)) << '\n';
  }
  if (response->has_guard() || compared->diff().guard_changed())
    session.out() << "guard: " << GuardText(response->guard()) << '\n';
  if (compared->diff().guard_changed())
    session.out() << "new guard: " << GuardText(response->edit().guard()) << '\n';
  PrintWayToRelease(session, *response);
  return kExitOk;
}

int DiscardDraft(Session& session, const DraftArguments& arguments) {
  const absl::Status confirmed =
      session.Confirm(absl::StrCat("draft ", arguments.draft, " of ", arguments.name_space,
                                   " ends, and nothing of it is published"),
                      arguments.yes);
  if (!confirmed.ok()) return session.Fail(confirmed);
  v1::DiscardDraftRequest request;
  request.set_namespace_(arguments.name_space);
  request.set_draft(arguments.draft);
  if (arguments.revision != 0) request.set_draft_revision(arguments.revision);
  const auto response = ConfigClient(session.client()).DiscardDraft(request);
  if (!response.ok()) return session.FailOrNo(response.status());
  if (session.json()) {
    session.PrintJson({{"header", ToJson(response->header())}, {"discarded", arguments.draft}});
  } else {
    session.out() << "discarded draft " << Printable(arguments.draft) << " of "
                  << Printable(arguments.name_space) << '\n';
  }
  return kExitOk;
}

int RestartDraft(Session& session, const DraftArguments& arguments) {
  const absl::Status confirmed =
      session.Confirm(absl::StrCat("draft ", arguments.draft, " of ", arguments.name_space,
                                   " begins anew on top of the current release: its edits are gone"),
                      arguments.yes);
  if (!confirmed.ok()) return session.Fail(confirmed);
  v1::EditDraftRequest request;
  request.set_namespace_(arguments.name_space);
  request.set_draft(arguments.draft);
  request.set_author(arguments.author);
  request.set_restart(true);
  if (arguments.revision != 0) request.set_draft_revision(arguments.revision);
  const auto response = ConfigClient(session.client()).EditDraft(request);
  return response.ok() ? PrintDraft(session, *response) : session.Fail(response.status());
}

std::shared_ptr<DraftArguments> AddDraftCommand(CLI::App& draft, Action* action, const std::string& name,
                                                const std::string& what,
                                                int (*run)(Session&, const DraftArguments&)) {
  auto arguments = std::make_shared<DraftArguments>();
  CLI::App* command = draft.add_subcommand(name, what);
  command->footer(absl::StrCat("Example:\n  cairn config draft ", name, " acme/prod/shop next"));
  AddConfigNamespace(*command, &arguments->name_space);
  command->add_option("draft", arguments->draft, "Name of the draft")->capture_default_str();
  Runs(command, action, arguments, run);
  return arguments;
}

void AddDraft(CLI::App& config, Action* action) {
  CLI::App* draft = config.add_subcommand("draft", "Edits that are kept until they are published");
  draft->footer(
      "A draft is made, and added to, by --draft of set, remove, parents, schema and import.\n\n"
      "Examples:\n"
      "  cairn config set acme/prod/shop port 8081 --draft next\n"
      "  cairn config draft show acme/prod/shop next\n"
      "  cairn config publish acme/prod/shop next");
  draft->require_subcommand(1);
  const auto listed = std::make_shared<DraftArguments>();
  CLI::App* list = draft->add_subcommand("list", "Show which drafts there are");
  list->footer("Example:\n  cairn config draft list acme/prod/shop");
  AddConfigNamespace(*list, &listed->name_space);
  Runs(list, action, listed, ListDrafts);
  const auto shown = AddDraftCommand(*draft, action, "show", "Show what a draft changes", ShowDraft);
  draft->get_subcommand("show")->add_flag("--items", shown->items,
                                          "Show all items that the release would have");
  const auto discarded =
      AddDraftCommand(*draft, action, "discard", "End a draft; nothing of it is published", DiscardDraft);
  AddYes(*draft->get_subcommand("discard"), &discarded->yes);
  AddDraftRevision(*draft->get_subcommand("discard"), &discarded->revision);
  const auto restarted = AddDraftCommand(*draft, action, "restart",
                                         "Begin a draft anew, on top of the current release", RestartDraft);
  AddAuthor(*draft->get_subcommand("restart"), &restarted->author);
  AddYes(*draft->get_subcommand("restart"), &restarted->yes);
  AddDraftRevision(*draft->get_subcommand("restart"), &restarted->revision);
  AddDraftRebase(*draft, action);
  AddDraftReview(*draft, action);
  AddWaitingDrafts(*draft, action);
}

// --- publish, rollback ---

struct PublishArguments {
  PublicationArguments publication;
  std::string draft = kDefaultDraft;
  int64_t draft_revision = 0;
};

int Publish(Session& session, const PublishArguments& arguments) {
  if (absl::Status confirmed = ConfirmForce(session, arguments.publication); !confirmed.ok()) {
    return session.Fail(confirmed);
  }
  v1::PublishRequest request;
  FillIn(arguments.publication, &request);
  request.set_draft(arguments.draft);
  request.set_draft_revision(arguments.draft_revision);
  const auto response = PublishDraft(session, request);
  return response.ok() ? PrintPublished(session, *response, arguments.publication.dry_run)
                       : FailPublication(session, arguments.publication, arguments.draft, response.status());
}

void AddPublish(CLI::App& config, Action* action) {
  auto arguments = std::make_shared<PublishArguments>();
  CLI::App* command = config.add_subcommand("publish", "Make a release of a draft, which ends the draft");
  command->footer(
      "Refused when another release than the draft's base is current by then, with what differs.\n"
      "cairn config draft rebase then moves the draft onto that release.\n"
      "To publish in steps: cairn config rollout start.\n\n"
      "Examples:\n"
      "  cairn config publish acme/prod/shop next -m 'another port'\n"
      "  cairn config publish acme/prod/shop next --dry-run");
  AddConfigNamespace(*command, &arguments->publication.name_space);
  command->add_option("draft", arguments->draft, "Name of the draft")->capture_default_str();
  AddPublication(*command, &arguments->publication);
  AddDraftRevision(*command, &arguments->draft_revision);
  Runs(command, action, arguments, Publish);
}

struct RollbackArguments {
  EditArguments edit;
  uint64_t to = 0;
  SecretChoice secrets;
};

int Rollback(Session& session, const RollbackArguments& arguments) {
  if (!arguments.edit.draft.empty()) return DraftRollback(session, arguments.edit, arguments.to);
  const PublicationArguments& publication = arguments.edit.publication;
  if (absl::Status confirmed = ConfirmForce(session, publication); !confirmed.ok()) {
    return session.Fail(confirmed);
  }
  v1::RollbackRequest request;
  FillIn(publication, &request);
  request.set_to(arguments.to);
  const auto response = RollBack(session, request, arguments.secrets, publication.yes);
  return response.ok() ? PrintPublished(session, *response, publication.dry_run)
                       : FailPublication(session, publication, "", response.status());
}

void AddRollback(CLI::App& config, Action* action) {
  auto arguments = std::make_shared<RollbackArguments>();
  CLI::App* command = config.add_subcommand(
      "rollback", "Make a new release with the items, schema and parents of an earlier one");
  command->footer(
      "Secrets keep their current values. If that may be wrong, you must choose.\n\n"
      "Examples:\n"
      "  cairn config rollback acme/prod/shop 3 --dry-run\n"
      "  cairn config rollback acme/prod/shop 3 -m 'the new port is not open'\n"
      "  cairn config rollback acme/prod/shop 3 --draft back   for a review; the secrets stay\n"
      "  cairn config rollback acme/prod/shop 3 --force        though it breaks today's schema");
  AddConfigNamespace(*command, &arguments->edit.publication.name_space);
  command->add_option("release", arguments->to, "The release to go back to")->required()->check(IsPositive());
  AddEdit(*command, &arguments->edit);
  AddSecretChoice(*command, &arguments->secrets);
  command->get_option("--draft")->excludes("--restore-secrets");
  Runs(command, action, arguments, Rollback);
}

// --- retention ---

struct RetentionArguments {
  std::string name_space, max_age;
  std::optional<uint32_t> releases;
  std::optional<std::string> emergency;
  bool yes = false;
};

// "90d", "12h", "30m", "45s"; "0": no limit.
absl::StatusOr<uint64_t> ParseAge(const std::string& text) {
  if (text == "0") return 0;
  const absl::Duration age = PeriodOrZero(text);
  if (age < absl::Seconds(1) || age > absl::Hours(100 * 366 * 24) ||
      age % absl::Seconds(1) != absl::ZeroDuration()) {
    return absl::InvalidArgumentError(
        absl::StrCat("age '", text, "': write it like 90d, 12h, 30m or 45s, or 0 for any age"));
  }
  return absl::ToInt64Seconds(age);
}

int Retention(Session& session, const RetentionArguments& arguments) {
  ConfigClient config(session.client());
  v1::DescribeConfigRequest about;
  about.set_namespace_(arguments.name_space);
  const auto described = config.Describe(about);
  if (!described.ok()) return session.FailOrNo(described.status());
  v1::ConfigRetention retention = described->retention();
  v1::ConfigHeader header = described->header();
  if (arguments.releases.has_value() || !arguments.max_age.empty()) {
    if (arguments.releases.has_value()) retention.set_releases(*arguments.releases);
    if (!arguments.max_age.empty()) {
      const absl::StatusOr<uint64_t> age = ParseAge(arguments.max_age);
      if (!age.ok()) return session.FailUsage(age.status());
      retention.set_max_age_s(*age);
    }
    const absl::Status confirmed = session.Confirm(
        absl::StrCat("older releases of ", arguments.name_space, " are deleted, the first of them at once"),
        arguments.yes);
    if (!confirmed.ok()) return session.Fail(confirmed);
    v1::SetRetentionRequest request;
    request.set_namespace_(arguments.name_space);
    *request.mutable_retention() = retention;
    if (arguments.emergency.has_value()) request.set_emergency(*arguments.emergency);
    const auto response = config.SetRetention(request);
    if (!response.ok()) return session.FailOrNo(response.status());
    retention = response->retention();
    header = response->header();
  }
  if (session.json()) {
    session.PrintJson({{"header", ToJson(header)}, {"retention", ToJson(retention)}});
  } else {
    session.out() << "releases kept  " << retention.releases() << '\n'
                  << "at most        "
                  << (retention.max_age_s() == 0 ? std::string("of any age")
                                                 : absl::FormatDuration(absl::Seconds(retention.max_age_s())))
                  << '\n';
  }
  return kExitOk;
}

void AddRetention(CLI::App& config, Action* action) {
  auto arguments = std::make_shared<RetentionArguments>();
  CLI::App* command =
      config.add_subcommand("retention", "Show or set how many releases are kept, and for how long");
  command->footer(
      "The current release, those of a rollout and those that a child has pinned are kept in any case.\n\n"
      "Examples:\n"
      "  cairn config retention acme/prod/shop\n"
      "  cairn config retention acme/prod/shop --releases 500 --max-age 90d --yes");
  AddConfigNamespace(*command, &arguments->name_space);
  command->add_option("--releases", arguments->releases, "Keep this many")->check(CLI::Range(1, 1'000));
  command->add_option("--max-age", arguments->max_age,
                      "Keep none that was replaced longer ago, as in 90d; 0: of any age");
  AddEmergency(*command, &arguments->emergency);
  AddYes(*command, &arguments->yes);
  Runs(command, action, arguments, Retention);
}

// --- delete ---

struct DeleteArguments {
  std::string name_space, author;
  std::optional<uint64_t> base;
  std::optional<std::string> emergency;
  bool abort_rollout = false, despite_clients = false, yes = false;
};

// Returns the clients and the children of the namespace, or "" if it has none.
std::string WhoNeeds(Session& session, const std::string& name_space) {
  ConfigClient config(session.client());
  v1::DescribeConfigRequest request;
  request.set_namespace_(name_space);
  const auto described = config.Describe(request);
  if (!described.ok()) return "";  // The deletion reports the cause.
  std::string text = AskForFollowers(config, name_space);
  if (!described->children().empty()) {
    absl::StrAppend(&text, text.empty() ? "" : " and ", "its children ",
                    Cell(absl::StrJoin(described->children(), ", ")), ", which must drop it first");
  }
  return text;
}

int Delete(Session& session, const DeleteArguments& arguments) {
  const std::string users = WhoNeeds(session, arguments.name_space);
  const absl::Status confirmed = session.Confirm(
      absl::StrCat(arguments.name_space,
                   " ends with all its releases and drafts; clients that watch it get nothing",
                   users.empty() ? "" : ". It is in use by " + users),
      arguments.yes);
  if (!confirmed.ok()) return session.Fail(confirmed);

  v1::DeleteConfigRequest request;
  request.set_namespace_(arguments.name_space);
  request.set_author(arguments.author);
  request.set_abort_rollout(arguments.abort_rollout);
  // Without --yes, a person has just read who uses it.
  if (arguments.despite_clients || (!arguments.yes && !users.empty())) request.set_despite_clients(true);
  if (arguments.base.has_value()) request.set_base(*arguments.base);
  if (arguments.emergency.has_value()) request.set_emergency(*arguments.emergency);
  const auto response = ConfigClient(session.client()).Delete(request);
  const std::string rollout_runs(InfoOf(ClientError::kConfigRolloutRunning).text);
  if (absl::StrContains(response.status().message(), rollout_runs)) {
    // The member's advice names the API's field, so replace it with the flag.
    PrintError(session.err(), session.format(),
               absl::FailedPreconditionError(absl::StrCat(arguments.name_space, ": ", rollout_runs)),
               "promote or abort it first, or add --abort-rollout");
    return kExitFailed;
  }
  if (!response.ok()) return session.FailOrNo(response.status());
  if (session.json()) {
    session.PrintJson({{"header", ToJson(response->header())},
                       {"deleted", arguments.name_space},
                       {"was", response->was()}});
  } else {
    session.out() << "deleted " << Printable(arguments.name_space);
    if (response->was() != 0) session.out() << ", which had release " << response->was();
    session.out() << '\n';
  }
  return kExitOk;
}

void AddDelete(CLI::App& config, Action* action) {
  auto arguments = std::make_shared<DeleteArguments>();
  CLI::App* command = config.add_subcommand("delete", "End a namespace with all its releases and drafts");
  command->footer(
      "Refused while other namespaces have it for a parent, or while clients use it. Releases published "
      "later have higher numbers.\n\n"
      "Example:\n"
      "  cairn config delete acme/test/shop");
  AddConfigNamespace(*command, &arguments->name_space);
  AddAuthor(*command, &arguments->author);
  command->add_option("--base", arguments->base, "Only if this release is current; 0: only if there is none");
  command->add_flag("--abort-rollout", arguments->abort_rollout, "Also when a rollout is under way");
  command->add_flag("--despite-clients", arguments->despite_clients, "With --yes: also while clients use it");
  AddEmergency(*command, &arguments->emergency);
  AddYes(*command, &arguments->yes);
  Runs(command, action, arguments, Delete);
}

}  // namespace

void AddConfigReleases(CLI::App& config, Action* action) {
  AddDraft(config, action);
  AddPublish(config, action);
  AddRollback(config, action);
  AddRetention(config, action);
  AddDelete(config, action);
}

}  // namespace cairn::client
