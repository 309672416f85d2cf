// How the registry stores Eureka's fields and statuses.
//
// Any API can write the metadata below, so its readers must accept any value.
//
// Thread safety: constants and free functions.
#ifndef CAIRN_SERVER_API_EUREKA_FIELDS_H_
#define CAIRN_SERVER_API_EUREKA_FIELDS_H_

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/instance/conventions.h"
#include "proto/cairn/v1/registry.pb.h"
#include "server/services/registry/vips.h"

namespace cairn::server::eureka {

// The keys of metadata that hold Eureka's own fields. A field with its default value has no key.
inline constexpr const char* kHostKey = meaning::kEurekaHostKey;
inline constexpr const char* kDirtyKey = meaning::kEurekaDirtyKey;
inline constexpr char kRenewalKey[] = "eureka-renewal";
inline constexpr char kDurationKey[] =
    "eureka-duration";  // if the TTL differs from the lease that was asked for
inline constexpr char kHealthUrlKey[] = "eureka-health";
inline constexpr char kCountryKey[] = "eureka-country";
inline constexpr char kDataCenterKey[] = "eureka-dc";
inline constexpr std::string_view kDataCenterPrefix = "eureka-dc-";  // for the data centre's metadata

inline constexpr int64_t kDefaultRenewalS = 30;
inline constexpr int64_t kDefaultDurationS = 90;
inline constexpr int64_t kDefaultCountry = 1;

// The texts that cairn only stores and shows.
struct PlainField {
  const char* name;
  const char* key;
};
inline constexpr PlainField kPlainFields[] = {
    {"appGroupName", "eureka-group"},  {"asgName", "eureka-asg"},
    {"homePageUrl", "eureka-home"},    {"statusPageUrl", "eureka-info"},
    {"healthCheckUrl", kHealthUrlKey}, {"secureHealthCheckUrl", "eureka-shealth"}};

struct PortField {
  const char* name;
  const char* registry_name;
  const char* disabled_key;  // holds the number of a disabled port
  int64_t default_number;
  bool is_secure;
};
inline constexpr PortField kPortFields[] = {{"port", "http", "eureka-port", 80, false},
                                            {"securePort", "https", "eureka-sport", 443, true}};

// In alphabetical order, which the hash code needs.
enum class InstanceStatus : uint8_t { kDown, kOutOfService, kStarting, kUnknown, kUp };
inline constexpr std::array<std::string_view, 5> kStatusNames = {"DOWN", "OUT_OF_SERVICE", "STARTING",
                                                                 "UNKNOWN", "UP"};

// The status of a standby in the lists that callers choose from. Spring reports the status of its own entry
// at /actuator/health. OUT_OF_SERVICE or DOWN would give 503 there, and a probe would restart the standby.
inline constexpr InstanceStatus kStandbyStatus = InstanceStatus::kStarting;
// The key of metadata that tells a person why a standby has that status.
inline constexpr char kStandbyKey[] = "cairn-standby";

// The note of a manual CRITICAL that stands for the override UNKNOWN.
inline constexpr char kUnknownNote[] = "Eureka status UNKNOWN";

inline std::string_view NameOf(InstanceStatus status) { return kStatusNames[static_cast<size_t>(status)]; }
// Ignores case.
std::optional<InstanceStatus> ParseStatus(std::string_view name);
v1::InstanceState StateOf(InstanceStatus status);
// Sets the status that a registration reports as the instance's own.
void SetOwnStatus(InstanceStatus status, v1::Instance* instance);
InstanceStatus ShownStatus(const v1::Instance& instance);
std::optional<InstanceStatus> OverrideOf(const v1::Instance& instance);

// True for the keys that Eureka's clients neither see nor write.
bool IsHiddenKey(std::string_view key);
std::string_view StoredText(const v1::Instance& instance, const std::string& key,
                            std::string_view fallback = {});
// Returns `fallback` unless the value is a number from 0 to `max`.
int64_t StoredNumber(const v1::Instance& instance, const std::string& key, int64_t fallback, int64_t max);
// True if the instance was registered through this API.
inline bool IsEurekaClient(const v1::Instance& instance) { return !StoredText(instance, kDirtyKey).empty(); }
// Returns lastDirtyTimestamp, or 0 if the instance has none.
int64_t DirtyTimestamp(const v1::Instance& instance);

}  // namespace cairn::server::eureka

#endif  // CAIRN_SERVER_API_EUREKA_FIELDS_H_
