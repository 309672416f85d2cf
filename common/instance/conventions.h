// How the clients of Consul, Eureka and Curator write the fields that their protocols lack.
//
// The registry stores what a client has registered, so that its own API can read it back. The conventions
// apply when an instance is read, so they also hold for instances that an earlier release has stored.
//
// Thread safety: pure functions.
#ifndef CAIRN_COMMON_INSTANCE_CONVENTIONS_H_
#define CAIRN_COMMON_INSTANCE_CONVENTIONS_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "proto/cairn/v1/registry.pb.h"

namespace cairn::meaning {

// The keys of metadata under which the APIs store fields that matter to other callers too.
inline constexpr char kConsulDescriptionKey[] = "consul-service";  // JSON, with Locality among its fields
inline constexpr char kConsulNodeAddressKey[] = "consul-node-address";  // if the node has another name
inline constexpr char kConsulWarningWeightKey[] = "consul-warning-weight";
// A check's id follows it. The value is the loopback host that the check's URL named. It is not a
// field of the check, because a check that changes starts again as critical.
inline constexpr char kConsulCheckHostPrefix[] = "consul-check-host-";
inline constexpr char kEurekaDirtyKey[] = "eureka-dirty";    // Every registration through that API has it.
inline constexpr char kEurekaStatusKey[] = "eureka-status";  // only OUT_OF_SERVICE and UNKNOWN
inline constexpr char kEurekaHostKey[] = "eureka-host";
inline constexpr char kEurekaAmazonZoneKey[] = "eureka-dc-availability-zone";

// --- From a peer's clients ---

// Sets the zone, the version or the weight if `key` names that field and the value fits. Sets metadata
// otherwise.
void SetMetadata(const std::string& key, const std::string& value, v1::Instance* instance);

// True if the instance has the form in which Consul's API stores a service. No field records the API.
bool IsConsulService(const v1::Instance& instance);

// The fields of a registered instance that only a convention gives. Empty fields stay as they are.
class ImpliedFields {
 public:
  explicit ImpliedFields(const v1::Instance& registered);

  bool empty() const { return zone_.empty() && version_.empty() && !changes_weight_ && !has_tls_; }
  void WriteTo(v1::Instance* instance) const;

 private:
  std::string zone_;
  std::string version_;
  uint32_t weight_;
  bool changes_weight_;
  bool has_tls_ = false;
};

// Consul's Go client sends two weights of 0 to catalog/register if its user has set none, and Consul reads
// them as 1. True if an earlier release has stored those zeros.
bool HasEmptyConsulWeights(const v1::Instance& registered);
// The weight that a registered instance has after ImpliedFields, while it has no warning.
uint32_t UsualWeightOf(const v1::Instance& registered);

// --- To a peer's clients ---

// The zone, the version, the weight and the gRPC port of a registered instance, as far as it has them.
std::vector<std::pair<std::string_view, std::string>> FieldsAsMetadata(const v1::Instance& registered);

// The host for callers that get only one. With TLS it is the name that the owner has given to Eureka's
// callers, because the certificate names that host.
const std::string& HostToCall(const v1::Instance& instance);

}  // namespace cairn::meaning

#endif  // CAIRN_COMMON_INSTANCE_CONVENTIONS_H_
