#include "client/cli/config/config_arguments.h"

#include <pwd.h>
#include <unistd.h>

#include <istream>
#include <optional>

#include "absl/strings/str_cat.h"
#include "client/cli/config/commands.h"
#include "client/cli/config/config_diff.h"
#include "client/cli/config/config_text.h"
#include "client/cli/config/environments.h"
#include "client/cli/config/rollout_text.h"
#include "client/config_client.h"
#include "client/terminal/text.h"
#include "common/message_text.h"
#include "common/utf8.h"

namespace cairn::client {
namespace {

// Empty in a container whose user has no name.
std::string LoginName() {
  const passwd* user = getpwuid(geteuid());
  return user == nullptr ? "" : user->pw_name;
}

}  // namespace

void AddConfigNamespace(CLI::App& command, std::string* name_space) {
  command.add_option("namespace", *name_space, "TENANT/ENVIRONMENT/APPLICATION")->required();
}

void AddAuthor(CLI::App& command, std::string* author) {
  *author = LoginName();
  command
      .add_option("--author", *author, "The author, as the history shows it; your login name when left out")
      ->envname("CAIRN_AUTHOR");
}

void AddYes(CLI::App& command, bool* yes) { command.add_flag("-y,--yes", *yes, "Do not ask"); }

void AddEmergency(CLI::App& command, std::optional<std::string>* reason) {
  command
      .add_option_function<std::string>(
          "--emergency", [reason](const std::string& text) { *reason = text; },
          "Override a protection for this reason; needs the right config approve, and raises an alert")
      ->type_name("REASON")
      ->check([](const std::string& text) {
        return text.starts_with("-") || !IsUtf8(text)
                   ? "it needs a reason in UTF-8, such as 'the shop is down'"
                   : "";
      });
}

void AddReveal(CLI::App& command, bool* reveal) {
  command.add_flag("--reveal", *reveal, "Show the values of secrets; needs the right config reveal");
}

void AddRevealReasons(CLI::App& command, bool* reveal) {
  command.add_flag("--reveal", *reveal,
                   "Show clients' reasons that may quote a secret; needs the right config reveal");
}

void ConfigClientArguments::AddTo(CLI::App& command) {
  command.add_option("--id", id,
                     "What the client with this id gets; without an id: what those outside of a rollout get");
  command.add_option("--label", labels, "A label of that client, KEY=VALUE; may be given more than once")
      ->allow_extra_args(false);
  command.add_option("--zone", zone, "The zone of that client");
}

absl::StatusOr<v1::ConfigClientIdentity> ConfigClientArguments::Parse() const {
  v1::ConfigClientIdentity client;
  client.set_id(id);
  client.set_zone(zone);
  for (const std::string& label : labels) {
    const size_t equals = label.find('=');
    if (equals == std::string::npos || equals == 0) {
      return absl::InvalidArgumentError(absl::StrCat("label '", label, "': write KEY=VALUE"));
    }
    (*client.mutable_labels())[label.substr(0, equals)] = label.substr(equals + 1);
  }
  return client;
}

void AddPublication(CLI::App& command, PublicationArguments* arguments) {
  AddAuthor(command, &arguments->author);
  command.add_option("-m,--comment", arguments->comment, "Why, as the history and a reviewer see it");
  command.add_option("--base", arguments->base,
                     "Only if this release is current; 0: only if there is none yet");
  command.add_flag("--force", arguments->force, "Publish it even if it fails a check, such as its schema");
  command.add_flag("--abort-rollout", arguments->abort_rollout,
                   "End the rollout that is under way at the same moment");
  command.add_flag("--dry-run", arguments->dry_run,
                   "Check everything and show what would change; change nothing");
  AddEmergency(command, &arguments->emergency);
  AddYes(command, &arguments->yes);
}

void AddEdit(CLI::App& command, EditArguments* arguments) {
  AddPublication(command, &arguments->publication);
  CLI::Option* draft =
      command.add_option("--draft", arguments->draft, "Put it into this draft instead of publishing it");
  for (const char* option : {"--base", "--force", "--abort-rollout", "--dry-run", "--emergency"}) {
    draft->excludes(command.get_option(option));
  }
}

absl::Status ConfirmForce(Session& session, const PublicationArguments& arguments) {
  if (!arguments.force || arguments.dry_run) return absl::OkStatus();
  return session.Confirm(
      absl::StrCat(arguments.name_space,
                   " gets a release even if it fails a check, such as its schema: services may refuse it"),
      arguments.yes);
}

void PrintWarnings(Session& session, const google::protobuf::RepeatedPtrField<std::string>& warnings) {
  for (const std::string& warning : warnings) session.Note("warning: " + MessageText(warning));
}

int PrintPublished(Session& session, const v1::PublishResponse& response, bool dry_run) {
  const v1::ConfigRelease& release = response.release();
  PrintWarnings(session, response.warnings());
  if (session.json()) {
    Json json = {{"header", ToJson(response.header())},
                 {"unchanged", response.unchanged()},
                 {"dry_run", dry_run},
                 {"release", ToJson(release)}};
    if (response.has_rollout()) json["rollout"] = ToJson(response.rollout());
    if (dry_run) json["diff"] = ToJson(response.diff());
    session.PrintJson(json);
    return kExitOk;
  }
  const std::string name = Printable(release.namespace_());
  if (response.unchanged()) {
    session.out() << "nothing to publish: " << name << " is so already, in release " << release.number()
                  << '\n';
  } else if (dry_run) {
    PrintDiff(session.out(), response.diff(), session.colours());
    session.out() << "dry run: it would be release " << release.number() << " of " << name << '\n';
  } else if (response.has_rollout()) {
    session.out() << "release " << release.number() << " of " << name << " is rolling out, step 1 of "
                  << response.rollout().plan().steps_size() << " (rollout " << response.rollout().id()
                  << ")\n";
    session.out() << LineOnService(response.rollout());
  } else {
    session.out() << "published release " << release.number() << " of " << name
                  << (release.has_emergency() ? ", as an emergency"
                      : release.undo()        ? ", as an undo"
                                              : "")
                  << '\n';
  }
  return kExitOk;
}

int FailPublication(Session& session, const PublicationArguments& arguments, const std::string& draft,
                    const absl::Status& status) {
  const int code = session.FailOrNo(status);
  if (!absl::IsAborted(status)) return code;
  ConfigClient config(session.client());
  std::optional<uint64_t> base = arguments.base;
  if (!base.has_value() && !draft.empty()) {
    v1::GetDraftRequest request;
    request.set_namespace_(arguments.name_space);
    request.set_draft(draft);
    request.set_withhold_secrets(true);
    if (const auto response = config.GetDraft(request); response.ok()) base = response->draft().base();
  }
  if (!base.has_value()) return code;
  v1::DiffReleasesRequest request;
  request.set_namespace_(arguments.name_space);
  request.set_from(*base);
  request.set_withhold_secrets(true);
  const auto response = config.Diff(request);
  if (!response.ok()) return code;                  // that release is no longer kept
  if (response->diff().to() == *base) return code;  // The draft has changed, and not the release.
  if (session.json()) {
    session.err() << JsonLine({{"diff", ToJson(response->diff())}});
    return code;
  }
  session.err() << "release " << *base << " → " << response->diff().to() << '\n';
  PrintDiff(session.err(), response->diff(), session.colours() && session.progress() != nullptr);
  return code;
}

int PrintDraft(Session& session, const v1::EditDraftResponse& response) {
  const v1::ConfigDraft& draft = response.draft();
  PrintWarnings(session, response.warnings());
  if (session.json()) {
    session.PrintJson({{"header", ToJson(response.header())}, {"draft", ToJson(draft)}});
  } else {
    session.out() << "draft " << Printable(draft.draft()) << " of " << Printable(draft.namespace_()) << ": "
                  << draft.edits() << (draft.edits() == 1 ? " item" : " items")
                  << " changed, on top of release " << draft.base() << '\n';
    if (draft.has_rejection()) session.out() << RejectionText(draft) << '\n';
  }
  return kExitOk;
}

void AddConfigCommands(CLI::App& app, Action* action) {
  CLI::App* config = app.add_subcommand(
      "config", "Dynamic configuration: publish releases, follow them, roll them out, go back");
  config->footer(
      "A namespace TENANT/ENVIRONMENT/APPLICATION holds items; it changes by numbered releases.\n\n"
      "Examples:\n"
      "  cairn config set acme/prod/shop port 8080\n"
      "  cairn config get acme/prod/shop\n"
      "  cairn config history acme/prod/shop\n"
      "  cairn config rollback acme/prod/shop 1");
  config->require_subcommand(1);
  AddConfigReads(*config, action);
  AddConfigWatch(*config, action);
  AddConfigChanges(*config, action);
  AddConfigReleases(*config, action);
  AddConfigRollout(*config, action);
  AddConfigGuard(*config, action);
  AddConfigFiles(*config, action);
  AddConfigCopy(*config, action);
  AddConfigReencrypt(*config, action);
  AddConfigProtections(*config, action);
}

}  // namespace cairn::client
