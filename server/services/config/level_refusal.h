// The error for a configuration request that needs a higher feature level.
//
// Thread safety: a pure function.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_LEVEL_REFUSAL_H_
#define CAIRN_SERVER_SERVICES_CONFIG_LEVEL_REFUSAL_H_

#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "proto/errors.h"

namespace cairn::server {

inline absl::Status RefuseBelowLevel(const std::string& cause) {
  return absl::FailedPreconditionError(absl::StrCat(
      cause, ". To raise the level, ", std::string(InfoOf(ClientError::kLevelTooLow).next_step)));
}

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_LEVEL_REFUSAL_H_
