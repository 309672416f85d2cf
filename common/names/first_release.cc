#include "common/names/first_release.h"

#include <cstddef>

#include "absl/strings/str_cat.h"
#include "common/message_text.h"
#include "common/names/names.h"

namespace cairn::server {

std::string BeyondFirstRelease(const cairn::v1::Instance& instance) {
  constexpr int kTags = 64;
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
  return {};
}

}  // namespace cairn::server
