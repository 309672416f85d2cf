#include "server/api/consul/registrations/field_review.h"

#include <string>
#include <vector>

#include "absl/strings/str_join.h"
#include "common/utf8.h"

namespace cairn::server {

absl::Status FieldReview::Check(const HttpRequest& request, const ConsulJson& body, ConsulBody kind) {
  constexpr size_t kLoggedBytes = 300;
  std::vector<std::string> ignored;
  absl::Status status = CheckFieldNames(body, kind, &ignored);
  if (!status.ok() || ignored.empty() || options_->log == nullptr) return status;
  std::string names = absl::StrJoin(ignored, ", ").substr(0, kLoggedBytes);
  while (!IsUtf8(names)) names.pop_back();
  if (ignored_fields_.Allow(options_->loop->Now(), names)) {
    options_->log->Warn("ignored fields of a Consul request",
                        {{"fields", names},
                         {"path", request.path},
                         {"client", request.peer},
                         {"suppressed", ignored_fields_.TakeSuppressed()}});
  }
  return status;
}

}  // namespace cairn::server
