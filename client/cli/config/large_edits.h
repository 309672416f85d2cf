// Sends edits that may be too large for one call.
//
// Thread safety: free functions.
#ifndef CAIRN_CLIENT_CLI_CONFIG_LARGE_EDITS_H_
#define CAIRN_CLIENT_CLI_CONFIG_LARGE_EDITS_H_

#include <cstddef>
#include <string>

#include "absl/status/statusor.h"
#include "client/cli/config/config_arguments.h"
#include "client/config_client.h"

namespace cairn::client {

// Members take --max-request-bytes in one call, by default 1.5 MiB.
inline constexpr size_t kCallBytes = 1'000'000;

// True if the edit is too large for one call, and so goes through a draft.
bool NeedsParts(const v1::ConfigEdit& edit);

// Adds the edit to the draft in as many calls as it takes. Returns the last answer, with all warnings.
absl::StatusOr<v1::EditDraftResponse> EditInParts(ConfigClient& config, v1::EditDraftRequest request,
                                                  const v1::ConfigEdit& edit);

struct EditOptions {
  const v1::RolloutPlan* rollout = nullptr;  // null: everybody gets the release at once
  // The draft of a large edit begins again if it exists, so a fixed name reuses what a killed command has
  // left. Empty: a new name.
  std::string draft = {};
};

// A large edit is published through a draft of its own, which is removed afterwards. ABORTED also if somebody
// else edits that draft.
absl::StatusOr<v1::PublishResponse> PublishEdit(Session& session, const PublicationArguments& publication,
                                                const v1::ConfigEdit& edit, const EditOptions& options = {});

// Publishes the edit, or adds it to the draft, and prints the answer. Returns the exit code.
int ApplyEdit(Session& session, const EditArguments& arguments, const v1::ConfigEdit& edit);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_CONFIG_LARGE_EDITS_H_
