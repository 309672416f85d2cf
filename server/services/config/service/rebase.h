// Moves the edits of a draft from its base onto another release.
//
// Thread safety: a pure function.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_SERVICE_REBASE_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SERVICE_REBASE_H_

#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "proto/cairn/v1/config.pb.h"
#include "server/services/config/difference.h"

namespace cairn::server {

// Returns the value of a stored secret. Without it, secrets are compared by their ciphertexts.
using ValueOfSecret = absl::FunctionRef<absl::StatusOr<std::string>(const v1::ConfigItem&)>;

// Returns the edit of `current` that keeps both the draft's changes and those of the releases since `base`.
// Where both have changed the same thing, `choices` decide. `base` is empty if it has left the history.
//
// The result can have a secret without a ciphertext, because a kept edit of an item that has become a secret
// is a secret too.
//
// ABORTED: a conflict is open, and the request is no dry run. INVALID_ARGUMENT: a choice names no conflict.
absl::StatusOr<v1::ConfigEdit> RebaseEdit(const v1::ConfigEdit& drafted, const std::optional<Candidate>& base,
                                          const Candidate& current, const v1::RebaseDraftRequest& choices,
                                          ValueOfSecret value_of, v1::ConfigDiff* conflicts);

// For a draft on the current release: returns its edits without those of the items in `request.drop`.
absl::StatusOr<v1::ConfigEdit> WithoutEdits(const v1::ConfigEdit& drafted, const Candidate& current,
                                            const v1::RebaseDraftRequest& request, ValueOfSecret value_of);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SERVICE_REBASE_H_
