#include "server/api/eureka/fields.h"

#include <limits>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "common/absl_view.h"
#include "common/names/limits.h"

namespace cairn::server::eureka {

std::optional<InstanceStatus> ParseStatus(std::string_view name) {
  for (size_t i = 0; i < kStatusNames.size(); ++i) {
    if (absl::EqualsIgnoreCase(ToAbsl(name), ToAbsl(kStatusNames[i]))) return static_cast<InstanceStatus>(i);
  }
  return std::nullopt;
}

v1::InstanceState StateOf(InstanceStatus status) {
  if (status == InstanceStatus::kUp) return v1::INSTANCE_STATE_PASSING;
  return status == InstanceStatus::kStarting ? v1::INSTANCE_STATE_STARTING : v1::INSTANCE_STATE_CRITICAL;
}

void SetOwnStatus(InstanceStatus status, v1::Instance* instance) {
  instance->set_state(StateOf(status));
  if (status == InstanceStatus::kOutOfService || status == InstanceStatus::kUnknown) {
    (*instance->mutable_metadata())[meaning::kEurekaStatusKey] = NameOf(status);
  } else {
    instance->mutable_metadata()->erase(meaning::kEurekaStatusKey);
  }
}

InstanceStatus ShownStatus(const v1::Instance& instance) {
  switch (instance.state()) {
    case v1::INSTANCE_STATE_PASSING:
    case v1::INSTANCE_STATE_WARNING:
      return InstanceStatus::kUp;
    case v1::INSTANCE_STATE_STARTING:
      return InstanceStatus::kStarting;
    case v1::INSTANCE_STATE_DRAINING:
      return InstanceStatus::kOutOfService;
    default:
      break;
  }
  if (instance.set_state() != v1::INSTANCE_STATE_UNSPECIFIED)
    return instance.note() == kUnknownNote ? InstanceStatus::kUnknown : InstanceStatus::kDown;
  const InstanceStatus own =
      ParseStatus(StoredText(instance, meaning::kEurekaStatusKey)).value_or(InstanceStatus::kDown);
  return StateOf(own) == v1::INSTANCE_STATE_CRITICAL && !instance.expired() ? own : InstanceStatus::kDown;
}

std::optional<InstanceStatus> OverrideOf(const v1::Instance& instance) {
  if (!instance.draining() && instance.set_state() == v1::INSTANCE_STATE_UNSPECIFIED) return std::nullopt;
  return ShownStatus(instance);
}

// Java's clients read "@class" as the name of a type.
bool IsHiddenKey(std::string_view key) { return registry_limits::IsPrivilegedKey(key) || key == "@class"; }

std::string_view StoredText(const v1::Instance& instance, const std::string& key, std::string_view fallback) {
  const auto found = instance.metadata().find(key);
  return found == instance.metadata().end() ? fallback : std::string_view(found->second);
}

int64_t StoredNumber(const v1::Instance& instance, const std::string& key, int64_t fallback, int64_t max) {
  int64_t number = 0;
  const bool is_number = absl::SimpleAtoi(ToAbsl(StoredText(instance, key)), &number);
  return is_number && number >= 0 && number <= max ? number : fallback;
}

int64_t DirtyTimestamp(const v1::Instance& instance) {
  return StoredNumber(instance, kDirtyKey, 0, std::numeric_limits<int64_t>::max());
}

}  // namespace cairn::server::eureka
