#include "client/cli/config/publish_requests.h"

#include <istream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/cli/arguments.h"
#include "client/config_client.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

struct OlderSecrets {
  std::vector<std::string> keys;
  bool can_keep = true;
};

absl::StatusOr<OlderSecrets> FindOlderSecrets(ConfigClient& config, v1::RollbackRequest request) {
  request.set_dry_run(true);
  request.set_keep_secrets(true);
  const absl::StatusOr<v1::PublishResponse> trial = config.Rollback(request);
  if (!trial.ok()) return trial.status();
  OlderSecrets older;
  for (const std::string& key : trial->older_secrets()) older.keys.push_back(Quoted(key));
  // An older member ignores `keep_secrets`, so its difference still changes them.
  for (const v1::ConfigItemChange& change : trial->diff().items()) {
    if (!change.before().secret() || !change.has_after() || change.after().hidden()) continue;
    older.keys.push_back(Quoted(change.key()));
    older.can_keep = false;
  }
  return older;
}

SecretChoice AskAboutSecrets(Session& session, const std::string& finding) {
  session.err() << finding
                << "\nType keep to keep the current values, or restore to go back to the earlier ones: "
                << std::flush;
  std::string answer;
  std::getline(session.in(), answer);
  return {.keep = answer == "keep", .restore = answer == "restore"};
}

}  // namespace

CLI::Option* AddDraftRevision(CLI::App& command, int64_t* revision) {
  return command
      .add_option("--draft-revision", *revision,
                  "Only if the draft still has this revision, which draft show prints")
      ->check(IsPositive());
}

absl::StatusOr<v1::PublishResponse> PublishDraft(Session& session, const v1::PublishRequest& request) {
  ConfigClient config(session.client());
  // Older members ignore the revision, so compare it here too.
  if (request.draft_revision() != 0) {
    v1::GetDraftRequest read;
    read.set_namespace_(request.namespace_());
    read.set_draft(request.draft());
    read.set_withhold_secrets(true);
    const auto found = config.GetDraft(read);
    if (found.ok() && found->draft().revision() != request.draft_revision()) {
      return absl::AbortedError(
          absl::StrCat("the draft is not at revision ", request.draft_revision(),
                       ", so nothing is published. Review it again: cairn config draft show ",
                       request.namespace_(), " ", request.draft()));
    }
  }
  return config.Publish(request);
}

void AddSecretChoice(CLI::App& command, SecretChoice* choice) {
  CLI::Option* keep =
      command.add_flag("--keep-secrets", choice->keep,
                       "Secrets that have changed since that release keep their current values");
  command
      .add_flag("--restore-secrets", choice->restore,
                "Such secrets get their earlier values, without a question")
      ->excludes(keep);
}

absl::StatusOr<v1::PublishResponse> RollBack(Session& session, v1::RollbackRequest request,
                                             SecretChoice choice, bool yes) {
  ConfigClient config(session.client());
  if (choice.restore) return config.Rollback(request);
  const absl::StatusOr<OlderSecrets> older = FindOlderSecrets(config, request);
  // The current secrets may break the schema, while the earlier ones satisfy it.
  if (!older.ok() && (choice.keep || !absl::IsFailedPrecondition(older.status()))) return older.status();
  const auto finding = [&request](const auto& keys) {
    return absl::StrCat("these secrets have changed since release ", request.to(), ": ",
                        Printable(absl::StrJoin(keys, ", ")));
  };
  const bool has_any = older.ok() && !older->keys.empty();
  if (has_any && !choice.keep && session.interactive() && !yes && !request.dry_run()) {
    choice = AskAboutSecrets(session, finding(older->keys));
    if (!choice.keep && !choice.restore) return absl::CancelledError("not confirmed: nothing has changed");
  } else if (has_any && !choice.keep) {
    session.Note("warning: " + finding(older->keys) +
                 ". They get their earlier values, unless you add --keep-secrets");
  } else if (has_any && older->can_keep) {
    session.Note(finding(older->keys) + ". They keep their current values");
  }
  if (has_any && choice.keep && !older->can_keep)
    return absl::FailedPreconditionError(
        "this member is too old to keep secrets in a rollback: upgrade it, or set them again afterwards");
  request.set_keep_secrets(choice.keep);
  absl::StatusOr<v1::PublishResponse> response = config.Rollback(request);
  if (response.ok() && !has_any && !choice.keep && !response->older_secrets().empty())
    response->add_warnings(finding(response->older_secrets()) + ". They get their earlier values");
  return response;
}

}  // namespace cairn::client
