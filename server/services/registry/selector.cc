#include "server/services/registry/selector.h"

#include <algorithm>
#include <cstdint>
#include <string>

namespace cairn::server {
namespace {

// With its length before it, so that no two lists of parts look alike.
void AppendPart(std::string_view part, std::string* key) {
  const auto size = static_cast<uint32_t>(part.size());
  for (int shift = 0; shift < 32; shift += 8) key->push_back(static_cast<char>(size >> shift));
  key->append(part);
}

}  // namespace

InstanceSelector::InstanceSelector(const cairn::v1::Selector& selector)
    : tags_(selector.tags().begin(), selector.tags().end()),
      metadata_(selector.metadata().begin(), selector.metadata().end()),
      version_(selector.version()),
      zone_(selector.zone()),
      only_healthy_(selector.only_healthy()) {
  std::sort(tags_.begin(), tags_.end());
  tags_.erase(std::unique(tags_.begin(), tags_.end()), tags_.end());
  std::sort(metadata_.begin(), metadata_.end());
  if (tags_.empty() && metadata_.empty() && version_.empty() && zone_.empty() && !only_healthy_) return;
  key_.push_back(only_healthy_ ? '1' : '0');
  AppendPart(version_, &key_);
  AppendPart(zone_, &key_);
  AppendPart(std::to_string(tags_.size()), &key_);
  for (const std::string& tag : tags_) AppendPart(tag, &key_);
  for (const auto& [name, value] : metadata_) {
    AppendPart(name, &key_);
    AppendPart(value, &key_);
  }
}

bool InstanceSelector::Matches(const cairn::v1::Instance& instance) const {
  if (only_healthy_ && !IsHealthy(instance.state())) return false;
  if (!version_.empty() && instance.version() != version_) return false;
  if (!zone_.empty() && instance.zone() != zone_) return false;
  for (const std::string& tag : tags_) {
    if (std::find(instance.tags().begin(), instance.tags().end(), tag) == instance.tags().end()) return false;
  }
  for (const auto& [name, value] : metadata_) {
    const auto pair = instance.metadata().find(name);
    if (pair == instance.metadata().end() || pair->second != value) return false;
  }
  return true;
}

}  // namespace cairn::server
