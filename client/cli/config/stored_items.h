// Reads the items that a namespace has now, and publishes changes on top of them.
#ifndef CAIRN_CLIENT_CLI_CONFIG_STORED_ITEMS_H_
#define CAIRN_CLIENT_CLI_CONFIG_STORED_ITEMS_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "client/cli/config/config_arguments.h"
#include "client/config_client.h"
#include "common/config_files/config_documents.h"

namespace cairn::client {

struct StoredItems {
  uint64_t release = 0;  // 0 if the namespace has no release
  ConfigItems items;
  Json header;                // null for a draft, and if there is no release
  v1::ConfigRelease details;  // set only by ReadRelease
};

// Returns a release's own items. Number 0 is the current release, which need not exist.
absl::StatusOr<StoredItems> ReadRelease(ConfigClient& config, const std::string& name_space, uint64_t number,
                                        bool reveal);

// Returns the items that the client gets, with those of parents and rollouts.
absl::StatusOr<StoredItems> ReadEffective(ConfigClient& config, const std::string& name_space,
                                          const v1::ConfigClientIdentity& client, bool reveal);

// Returns the items that an edit would change: those of its draft if that exists, or else the current ones.
absl::StatusOr<StoredItems> ReadEditTarget(ConfigClient& config, const EditArguments& arguments);

// A draft's difference shows a plain value over an inherited secret only as an added item, so this warns of
// it.
void WarnOfOverriddenSecrets(Session& session, const std::string& name_space, const v1::ConfigDiff& diff);

// Returns the NOT_FOUND for a namespace without a release.
absl::Status NoSuchConfiguration(const std::string& name_space);

// Prints `text`, or the answer of an unchanged publication with `-o json`. Returns the exit code.
int PrintUnchanged(Session& session, const StoredItems& target, const std::string& text, bool dry_run);

// Adds the edit to the draft, or publishes it unless a release has followed `target`. Returns the exit code.
int ApplyEdit(Session& session, const EditArguments& arguments, const StoredItems& target,
              const v1::ConfigEdit& edit);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_CONFIG_STORED_ITEMS_H_
