#include "common/instance/conventions.h"

#include <algorithm>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "common/instance/calls.h"
#include "common/instance/ports.h"
#include "common/names/limits.h"
#include "common/names/names.h"
#include "common/url.h"
#include "nlohmann/json.hpp"

namespace cairn::meaning {
namespace {

constexpr char kZoneKey[] = "zone";
constexpr char kVersionKey[] = "version";
constexpr char kWeightKey[] = "weight";

// Returns an empty text for a missing key.
const std::string& MetadataAt(const v1::Instance& instance, const std::string& key) {
  static const std::string* const kNone = new std::string();
  const auto found = instance.metadata().find(key);
  return found == instance.metadata().end() ? *kNone : found->second;
}

// These three return nothing if the text does not fit into the field.
std::string AsZone(const std::string& text) {
  return server::CheckText(kZoneKey, text, server::registry_limits::kZoneBytes).ok() ? text : "";
}
std::string AsVersion(const std::string& text) {
  return server::CheckText(kVersionKey, text, server::registry_limits::kVersionBytes).ok() ? text : "";
}
std::optional<uint32_t> AsWeight(const std::string& text) {
  uint32_t weight = 0;
  if (!absl::SimpleAtoi(text, &weight) || weight > server::registry_limits::kMaxWeight) return std::nullopt;
  return weight;
}

std::string ConsulLocalityZoneOf(const v1::Instance& instance) {
  const std::string& stored = MetadataAt(instance, kConsulDescriptionKey);
  if (!absl::StrContains(stored, "\"Locality\"")) return "";
  // Other APIs can write any text under this key.
  const auto fields = nlohmann::json::parse(stored, nullptr, /*allow_exceptions=*/false);
  const auto locality = fields.find("Locality");
  if (locality == fields.end()) return "";
  const auto zone = locality->find("Zone");
  return zone != locality->end() && zone->is_string() ? zone->get<std::string>() : "";
}

std::string ImpliedZoneOf(const v1::Instance& instance) {
  if (!instance.zone().empty()) return instance.zone();
  if (!IsConsulService(instance)) return AsZone(MetadataAt(instance, kEurekaAmazonZoneKey));
  const std::string zone = AsZone(MetadataAt(instance, kZoneKey));
  return zone.empty() ? AsZone(ConsulLocalityZoneOf(instance)) : zone;
}

uint32_t ImpliedWeightOf(const v1::Instance& registered) {
  const uint32_t weight = UsualWeightOf(registered);
  if (registered.state() != v1::INSTANCE_STATE_WARNING || HasEmptyConsulWeights(registered)) return weight;
  // A warning must not raise a weight that an operator has lowered.
  return std::min(weight, AsWeight(MetadataAt(registered, kConsulWarningWeightKey)).value_or(weight));
}

bool IsPlainHostName(const std::string& text) {
  constexpr size_t kLongestHostName = 253;
  const auto is_allowed = [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '-' || c == '.' || c == '_';
  };
  return !text.empty() && text.size() <= kLongestHostName && std::ranges::all_of(text, is_allowed);
}

}  // namespace

void SetMetadata(const std::string& key, const std::string& value, v1::Instance* instance) {
  bool is_field = false;
  if (key == kZoneKey) {
    instance->set_zone(AsZone(value));
    is_field = !instance->zone().empty();
  } else if (key == kVersionKey) {
    instance->set_version(AsVersion(value));
    is_field = !instance->version().empty();
  } else if (key == kWeightKey) {
    const std::optional<uint32_t> weight = AsWeight(value);
    is_field = weight.has_value();
    weight.has_value() ? instance->set_weight(*weight) : instance->clear_weight();
  }
  if (is_field) {
    instance->mutable_metadata()->erase(key);
  } else {
    (*instance->mutable_metadata())[key] = value;
  }
}

bool IsConsulService(const v1::Instance& instance) {
  const size_t slash = instance.id().find('/');
  const auto is_bare = [](const v1::Port& port) { return port.name().empty() && port.protocol().empty(); };
  if (slash == std::string::npos || instance.ttl_s() != 0 || instance.priority() != 0 ||
      instance.ports_size() > 1 || !std::ranges::all_of(instance.ports(), is_bare) ||
      server::NamespaceOrDefault(instance.namespace_()) != server::kDefaultNamespace)
    return false;
  // cairn's own commands give an IPv6 instance the id ADDRESS/PORT.
  if (absl::StrContains(instance.address(), ':') &&
      instance.id().substr(slash + 1) == std::to_string(MainPortOf(instance)))
    return false;
  // The id is NODE/ID. A node's name is its address, unless that address is stored.
  const server::Url node{instance.id().substr(0, slash)};
  return node.host == instance.address() || instance.metadata().contains(kConsulNodeAddressKey) ||
         node.IsAddress();
}

bool HasEmptyConsulWeights(const v1::Instance& registered) {
  return WeightOf(registered) == 0 && MetadataAt(registered, kConsulWarningWeightKey) == "0" &&
         registered.metadata().contains(kConsulNodeAddressKey);
}

uint32_t UsualWeightOf(const v1::Instance& registered) {
  if (registered.has_weight() && !HasEmptyConsulWeights(registered)) return registered.weight();
  const std::optional<uint32_t> weight = AsWeight(MetadataAt(registered, kWeightKey));
  return weight.has_value() && IsConsulService(registered) ? *weight : 1;
}

ImpliedFields::ImpliedFields(const v1::Instance& registered)
    : zone_(registered.zone().empty() ? ImpliedZoneOf(registered) : ""),
      weight_(ImpliedWeightOf(registered)),
      changes_weight_(weight_ != WeightOf(registered)) {
  if (!IsConsulService(registered)) return;
  if (registered.version().empty()) version_ = AsVersion(MetadataAt(registered, kVersionKey));
  has_tls_ = MainPortHasTls(registered);
}

void ImpliedFields::WriteTo(v1::Instance* instance) const {
  if (!zone_.empty()) instance->set_zone(zone_);
  if (!version_.empty()) instance->set_version(version_);
  if (changes_weight_) instance->set_weight(weight_);
  if (has_tls_) instance->mutable_ports(0)->set_protocol("https");
}

std::vector<std::pair<std::string_view, std::string>> FieldsAsMetadata(const v1::Instance& registered) {
  std::vector<std::pair<std::string_view, std::string>> pairs;
  if (std::string zone = ImpliedZoneOf(registered); !zone.empty())
    pairs.emplace_back(kZoneKey, std::move(zone));
  if (!registered.version().empty()) pairs.emplace_back(kVersionKey, registered.version());
  if (const uint32_t weight = ImpliedWeightOf(registered); registered.has_weight() || weight != 1)
    pairs.emplace_back(kWeightKey, std::to_string(weight));
  const uint32_t grpc_port = PortNamed(registered, "grpc");
  if (grpc_port != 0 && grpc_port == OwnGrpcPortOf(registered))
    pairs.emplace_back(kGrpcPortKey, std::to_string(grpc_port));
  return pairs;
}

const std::string& HostToCall(const v1::Instance& instance) {
  const std::string& host = MetadataAt(instance, kEurekaHostKey);
  // Eureka takes any text as a host name, and Consul's callers print their address into files.
  const bool is_needed =
      IsPlainHostName(host) && instance.metadata().contains(kEurekaDirtyKey) && MainPortHasTls(instance);
  return is_needed ? host : instance.address();
}

}  // namespace cairn::meaning
