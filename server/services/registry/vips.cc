#include "server/services/registry/vips.h"

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "common/names/limits.h"
#include "common/names/names.h"

namespace cairn::server {
namespace {

const std::string& VipList(const v1::Instance& instance, const std::string& key) {
  const auto stored = instance.metadata().find(key);
  return stored == instance.metadata().end() ? instance.service() : stored->second;
}

}  // namespace

bool HasVip(const v1::Instance& instance, const std::string& key, const std::string& vip) {
  for (const absl::string_view one : absl::StrSplit(VipList(instance, key), ',')) {
    if (absl::EqualsIgnoreCase(absl::StripAsciiWhitespace(one), vip)) return true;
  }
  return false;
}

std::vector<std::string> ForeignVips(const v1::Instance& instance) {
  std::vector<std::string> vips;
  if (NamespaceOrDefault(instance.namespace_()) != kDefaultNamespace) return vips;
  for (const std::string& key : {std::string(kVipKey), std::string(kSecureVipKey)}) {
    const std::string& list = VipList(instance, key);
    // The registration is refused later if the list is too long.
    if (list == instance.service() || list.size() > registry_limits::kMetadataValueBytes) continue;
    for (const absl::string_view one : absl::StrSplit(list, ',', absl::SkipWhitespace())) {
      const absl::string_view name = absl::StripAsciiWhitespace(one);
      if (!absl::EqualsIgnoreCase(name, instance.service())) vips.push_back(absl::AsciiStrToLower(name));
    }
  }
  return vips;
}

}  // namespace cairn::server
