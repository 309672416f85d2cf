#include "server/core/kernel/client_status.h"

#include <string>

#include "absl/strings/str_cat.h"

namespace cairn::server {

absl::Status StatusOf(ClientError error) {
  if (error == ClientError::kOk) return absl::OkStatus();
  const ErrorInfo& info = InfoOf(error);
  const absl::string_view text(info.text.data(), info.text.size());
  const absl::string_view next_step(info.next_step.data(), info.next_step.size());
  return absl::Status(static_cast<absl::StatusCode>(info.code),
                      next_step.empty() ? std::string(text) : absl::StrCat(text, ": ", next_step));
}

absl::Status ServiceStatusOf(ClientError error) {
  const absl::Status status = StatusOf(error);
  const bool lacks_login = error == ClientError::kUserEmpty || error == ClientError::kAuthOldRevision;
  return lacks_login ? absl::UnauthenticatedError(status.message()) : status;
}

absl::Status WatchLimitOfStream() {
  return absl::UnavailableError(StatusOf(ClientError::kWatchLimit).message());
}

}  // namespace cairn::server
