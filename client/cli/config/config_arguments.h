// Arguments that several commands of `cairn config` have, and how a change is carried out.
//
// Thread safety: none; plain values.
#ifndef CAIRN_CLIENT_CLI_CONFIG_CONFIG_ARGUMENTS_H_
#define CAIRN_CLIENT_CLI_CONFIG_CONFIG_ARGUMENTS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "CLI/CLI.hpp"
#include "absl/status/statusor.h"
#include "client/terminal/session.h"
#include "proto/cairn/v1/config.pb.h"

namespace cairn::client {

// The positional argument tenant/environment/application.
void AddConfigNamespace(CLI::App& command, std::string* name_space);
// --author, by default CAIRN_AUTHOR or else the user's login name.
void AddAuthor(CLI::App& command, std::string* author);
void AddYes(CLI::App& command, bool* yes);
void AddEmergency(CLI::App& command, std::optional<std::string>* reason);
// Without --reveal, a command asks the member to withhold all secrets.
void AddReveal(CLI::App& command, bool* reveal);
void AddRevealReasons(CLI::App& command, bool* reveal);

// Of which client the effective configuration is meant.
struct ConfigClientArguments {
  std::string id, zone;
  std::vector<std::string> labels;

  void AddTo(CLI::App& command);
  absl::StatusOr<v1::ConfigClientIdentity> Parse() const;
};

// How a release is published.
struct PublicationArguments {
  std::string name_space, author, comment;
  std::optional<uint64_t> base;
  bool force = false, abort_rollout = false, dry_run = false, yes = false;
  std::optional<std::string> emergency = {};
};
// All options but the namespace.
void AddPublication(CLI::App& command, PublicationArguments* arguments);

// A change that is published at once, or kept in a draft.
struct EditArguments {
  PublicationArguments publication;
  std::string draft;
};
void AddEdit(CLI::App& command, EditArguments* arguments);

// Asks before what breaks the schema is published.
absl::Status ConfirmForce(Session& session, const PublicationArguments& arguments);

template <typename Request>  // v1::PublishRequest, v1::RollbackRequest
void FillIn(const PublicationArguments& arguments, Request* request) {
  request->set_namespace_(arguments.name_space);
  request->set_author(arguments.author);
  request->set_comment(arguments.comment);
  request->set_force(arguments.force);
  request->set_abort_rollout(arguments.abort_rollout);
  request->set_dry_run(arguments.dry_run);
  request->set_withhold_secrets(true);
  if (arguments.base.has_value()) request->set_base(*arguments.base);
  if (arguments.emergency.has_value()) request->set_emergency(*arguments.emergency);
}

void PrintWarnings(Session& session, const google::protobuf::RepeatedPtrField<std::string>& warnings);
// The answer to a publication: the exit code.
int PrintPublished(Session& session, const v1::PublishResponse& response, bool dry_run);
// … that was refused. If another release is current than the one it is based on, what differs is shown too.
// `draft` is empty when it is of none.
int FailPublication(Session& session, const PublicationArguments& arguments, const std::string& draft,
                    const absl::Status& status);
int PrintDraft(Session& session, const v1::EditDraftResponse& response);

// The commands, a file each.
void AddConfigReads(CLI::App& config, Action* action);     // get, list, describe, history, diff, clients
void AddConfigWatch(CLI::App& config, Action* action);     // watch
void AddConfigChanges(CLI::App& config, Action* action);   // set, remove, parents, schema
void AddConfigReleases(CLI::App& config, Action* action);  // draft, publish, rollback, retention, delete
void AddConfigRollout(CLI::App& config, Action* action);   // rollout
void AddConfigFiles(CLI::App& config, Action* action);     // import, export
void AddConfigGuard(CLI::App& config, Action* action);
void AddDraftRebase(CLI::App& draft, Action* action);
void AddConfigReencrypt(CLI::App& config, Action* action);
void AddConfigProtections(CLI::App& config, Action* action);  // protect, unprotect, protections
void AddDraftReview(CLI::App& draft, Action* action);
void AddWaitingDrafts(CLI::App& draft, Action* action);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_CONFIG_CONFIG_ARGUMENTS_H_
