#include "server/services/registry/check_levels.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "proto/errors.h"

namespace cairn::server {
namespace {

constexpr int kFirstReleaseChecks = 16;

// Returns nullptr if the first release knows every part of the check.
const char* NewerPartOf(const cairn::v1::Check& check) {
  const cairn::v1::HttpCheck& http = check.http();
  if (!check.address().empty()) return "an address other than the instance's";
  if (!check.tls_server_name().empty()) return "a TLS server name";
  if (!http.method().empty()) return "a method";
  if (!http.headers().empty()) return "a header";
  if (!http.body().empty()) return "a body";
  if (http.disable_redirects() || (http.tls_skip_verify() && !http.tls())) return "an option for redirects";
  if (check.tcp().tls()) return "TLS for a TCP check";
  return nullptr;
}

}  // namespace

absl::Status CheckLevelOfChecks(const cairn::v1::Instance& instance, storage::Level level) {
  if (level >= storage::Level::kClientHabits) return absl::OkStatus();
  for (int i = 0; i < instance.checks_size(); ++i) {
    const char* part = i < kFirstReleaseChecks ? NewerPartOf(instance.checks(i)) : "a seventeenth check";
    if (part == nullptr) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "checks[", i, "]: ", part, " needs feature level ", storage::NumberOf(storage::Level::kClientHabits),
        ", and the cluster has level ", storage::NumberOf(level), ": ",
        std::string(InfoOf(ClientError::kLevelTooLow).next_step)));
  }
  return absl::OkStatus();
}

}  // namespace cairn::server
