// Sends edits that may be too large for one call.
//
// Thread safety: free functions.
#ifndef CAIRN_CLIENT_CLI_CONFIG_LARGE_EDITS_H_
#define CAIRN_CLIENT_CLI_CONFIG_LARGE_EDITS_H_

#include <cstddef>

#include "absl/status/statusor.h"
#include "client/cli/config/config_arguments.h"
#include "client/config_client.h"

namespace cairn::client {

// Members take --max-request-bytes in one call, by default 1.5 MiB.
inline constexpr size_t kCallBytes = 1'000'000;

// Adds the edit to the draft in as many calls as it takes. Returns the last answer, with all warnings.
absl::StatusOr<v1::EditDraftResponse> EditInParts(ConfigClient& config, v1::EditDraftRequest request,
                                                  const v1::ConfigEdit& edit);

// A large edit is published through a draft of its own, which is removed afterwards.
absl::StatusOr<v1::PublishResponse> PublishEdit(Session& session, const PublicationArguments& publication,
                                                const v1::ConfigEdit& edit);

// Publishes the edit, or adds it to the draft, and prints the answer. Returns the exit code.
int ApplyEdit(Session& session, const EditArguments& arguments, const v1::ConfigEdit& edit);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_CONFIG_LARGE_EDITS_H_
