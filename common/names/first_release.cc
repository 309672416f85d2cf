#include "common/names/first_release.h"

#include <cstddef>

#include "absl/strings/str_cat.h"
#include "common/message_text.h"
#include "common/names/checks.h"
#include "common/names/names.h"

namespace cairn::server {
namespace {

// Returns nullptr if the first release knows every part of the check.
const char* NewerPartOf(const cairn::v1::Check& check) {
  const cairn::v1::HttpCheck& http = check.http();
  if (!check.address().empty()) return "an address other than the instance's";
  if (!check.tls_server_name().empty()) return "a TLS server name";
  if (!http.method().empty()) return "a method";
  if (!http.headers().empty()) return "a header";
  if (!http.body().empty()) return "a body";
  if (http.disable_redirects() || (http.tls_skip_verify() && !http.tls())) return "an option for redirects";
  if (check.tcp().tls()) return "TLS over plain TCP";
  if (check.ttl().ttl_s() == kEndlessTtlS) return "a TTL without an end";
  return nullptr;
}

}  // namespace

std::string BeyondFirstRelease(const cairn::v1::Instance& instance) {
  constexpr int kTags = 64;
  constexpr int kChecks = 16;
  constexpr size_t kTagBytes = 128;
  constexpr size_t kPairs = 64;
  constexpr size_t kKeyBytes = 128;
  constexpr size_t kValueBytes = 1024;

  if (!IsPlainName(instance.service(), /*slashes=*/false)) {
    return absl::StrCat("service name ", QuotedInMessage(instance.service()),
                        " is not a letter or digit followed by letters, digits and . _ - : @ + ~");
  }
  if (!IsPlainName(instance.id(), /*slashes=*/true)) {
    return absl::StrCat("instance id ", QuotedInMessage(instance.id()),
                        " is not a letter or digit followed by letters, digits and . _ - : @ + ~ /");
  }
  if (instance.tags_size() > kTags) return absl::StrCat("the instance has more than ", kTags, " tags");
  for (const std::string& tag : instance.tags()) {
    if (tag.size() <= kTagBytes) continue;
    return absl::StrCat("tag ", QuotedInMessage(tag), " has more than ", kTagBytes, " bytes");
  }
  if (instance.metadata().size() > kPairs) {
    return absl::StrCat("the instance has more than ", kPairs,
                        " pairs of metadata, including those that Consul's API adds");
  }
  for (const auto& [key, value] : instance.metadata()) {
    if (key.size() <= kKeyBytes && value.size() <= kValueBytes) continue;
    return absl::StrCat("metadata ", QuotedInMessage(key), " has a key of more than ", kKeyBytes,
                        " bytes or a value of more than ", kValueBytes);
  }
  if (instance.checks_size() > kChecks)
    return absl::StrCat("the instance has more than ", kChecks, " checks");
  for (int i = 0; i < instance.checks_size(); ++i) {
    if (const char* part = NewerPartOf(instance.checks(i))) return absl::StrCat("checks[", i, "] has ", part);
  }
  return {};
}

}  // namespace cairn::server
