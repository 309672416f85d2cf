#include "server/api/consul/shared/known_fields.h"

#include <algorithm>
#include <cstddef>
#include <span>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "common/absl_view.h"
#include "common/spelling.h"

namespace cairn::server {
namespace {

enum class FieldShape : uint8_t {
  kAny,      // its reader checks the type
  kIgnored,  // Consul acts on it, and cairn does not
  kText,
  kPort,
  kBool,
  kFreeObject,  // with any keys and values
  kObject,      // with the fields `below`
  kList,        // of such objects
  kMap,         // from any key to such objects
};

struct KnownField {
  // Implicit, so that a table can list plain names.
  // NOLINTNEXTLINE(google-explicit-constructor)
  constexpr KnownField(const char* field_name, FieldShape field_shape = FieldShape::kAny)
      : name(field_name), shape(field_shape) {}
  template <size_t N>
  constexpr KnownField(const char* field_name, FieldShape field_shape, const KnownField (&fields)[N])
      : name(field_name), shape(field_shape), below(fields), below_size(N) {}

  std::span<const KnownField> Below() const { return {below, below_size}; }

  std::string_view name;
  FieldShape shape;
  const KnownField* below = nullptr;
  size_t below_size = 0;
};

using KnownFields = std::span<const KnownField>;

namespace known {

using enum FieldShape;

// clang-format off
constexpr KnownField kDefinition[] = {
    "HTTP", "Header", "Method", "Body", "DisableRedirects", "TLSServerName", "TLSSkipVerify", "TCP", "TCPUseTLS",
    "UDP", "GRPC", "GRPCUseTLS", "H2PING", "H2PingUseTLS", "OSService", "ScriptArgs", "DockerContainerID", "Shell",
    "AliasNode", "AliasService", "SessionName", "TTL", "Interval", "IntervalDuration", "Timeout", "TimeoutDuration",
    "OutputMaxSize", "DeregisterCriticalServiceAfter", "DeregisterCriticalServiceAfterDuration"};
constexpr KnownField kCheck[] = {
    "ID", "CheckID", "Name", "Notes", "Status", "ServiceID", "Token", "Namespace", "Partition",
    "HTTP", "Header", "Method", "Body", "DisableRedirects", "TLSServerName", "TLSSkipVerify", "TCP", "TCPUseTLS",
    "UDP", "GRPC", "GRPCUseTLS", "H2PING", "H2PingUseTLS", "OSService", "Script", "Args", "ScriptArgs",
    "DockerContainerID", "Shell", "AliasNode", "AliasService", "ProxyHTTP", "ProxyGRPC", "TTL", "Interval", "Timeout",
    "SuccessBeforePassing", "FailuresBeforeWarning", "FailuresBeforeCritical", "OutputMaxSize",
    "DeregisterCriticalServiceAfter",
    // The catalog's form of a check.
    "Node", "Output", "ServiceName", "ServiceTags", "Type", "ExposedPort", "PeerName", "CreateIndex", "ModifyIndex",
    {"Definition", kObject, kDefinition}};

constexpr KnownField kAddress[] = {{"Address", kText}, {"Port", kPort}};
constexpr KnownField kLocality[] = {{"Region", kText}, {"Zone", kText}};
constexpr KnownField kGateway[] = {{"Mode", kText}};
constexpr KnownField kUpstream[] = {
    {"DestinationType", kText}, {"DestinationPartition", kText}, {"DestinationNamespace", kText},
    {"DestinationPeer", kText}, {"DestinationName", kText}, {"Datacenter", kText}, {"LocalBindAddress", kText},
    {"LocalBindPort", kPort}, {"LocalBindSocketPath", kText}, {"LocalBindSocketMode", kText},
    {"Config", kFreeObject}, {"MeshGateway", kObject, kGateway}, {"CentrallyConfigured", kBool}};
constexpr KnownField kExposedPath[] = {
    {"ListenerPort", kPort}, {"Path", kText}, {"LocalPathPort", kPort}, {"Protocol", kText},
    {"ParsedFromCheck", kBool}};
constexpr KnownField kExpose[] = {{"Checks", kBool}, {"Paths", kList, kExposedPath}};
constexpr KnownField kTransparentProxy[] = {{"OutboundListenerPort", kPort}, {"DialedDirectly", kBool}};
constexpr KnownField kAccessLogs[] = {
    {"Enabled", kBool}, {"DisableListenerLogs", kBool}, {"Type", kText}, {"Path", kText}, {"JSONFormat", kText},
    {"TextFormat", kText}};
constexpr KnownField kExtension[] = {
    {"Name", kText}, {"Required", kBool}, {"Arguments", kFreeObject}, {"ConsulVersion", kText},
    {"EnvoyVersion", kText}};
constexpr KnownField kProxy[] = {
    {"DestinationServiceName", kText}, {"DestinationServiceID", kText}, {"LocalServiceAddress", kText},
    {"LocalServicePort", kPort}, {"LocalServiceSocketPath", kText}, {"Mode", kText}, {"MutualTLSMode", kText},
    {"TransparentProxy", kObject, kTransparentProxy}, {"Config", kFreeObject}, {"Upstreams", kList, kUpstream},
    {"MeshGateway", kObject, kGateway}, {"Expose", kObject, kExpose}, {"AccessLogs", kObject, kAccessLogs},
    {"EnvoyExtensions", kList, kExtension}};
constexpr KnownField kConnect[] = {{"Native", kBool}, {"SidecarService", kIgnored}};
constexpr KnownField kWeights[] = {"Passing", "Warning"};
// The first kDescriptiveCount fields are those of DescriptiveFieldsOf.
constexpr size_t kDescriptiveCount = 6;
constexpr KnownField kService[] = {
    {"Kind", kText}, {"SocketPath", kText}, {"TaggedAddresses", kMap, kAddress}, {"Proxy", kObject, kProxy},
    {"Connect", kObject, kConnect}, {"Locality", kObject, kLocality},
    "ID", "Name", "Service", "Tags", "Address", "Port", "Meta", "EnableTagOverride", {"Weights", kObject, kWeights},
    {"Check", kObject, kCheck}, {"Checks", kList, kCheck}, "Token", "Namespace", "Partition", "Datacenter",
    "PeerName", "ContentHash", "CreateIndex", "ModifyIndex"};

constexpr KnownField kCatalogRegistration[] = {
    "ID", "Node", "Address", "TaggedAddresses", "NodeMeta", "Datacenter", {"Service", kObject, kService},
    {"Check", kObject, kCheck}, {"Checks", kList, kCheck}, "SkipNodeUpdate", "Namespace", "Partition", "PeerName",
    "Locality", "Token", "WriteRequest"};
constexpr KnownField kCatalogRemoval[] = {
    "Node", "Address", "Datacenter", "ServiceID", "CheckID", "Namespace", "Partition", "PeerName", "Token",
    "WriteRequest"};
constexpr KnownField kSession[] = {
    "ID", "Name", "Node", "LockDelay", "Behavior", "TTL", "Checks", "NodeChecks", "ServiceChecks", "Namespace",
    "Partition", "CreateIndex", "ModifyIndex"};
// clang-format on

}  // namespace known

KnownFields KnownFieldsOf(ConsulBody kind) {
  switch (kind) {
    case ConsulBody::kService:
      return known::kService;
    case ConsulBody::kCheck:
      return known::kCheck;
    case ConsulBody::kCatalogRegistration:
      return known::kCatalogRegistration;
    case ConsulBody::kCatalogRemoval:
      return known::kCatalogRemoval;
    case ConsulBody::kSession:
      return known::kSession;
  }
  return {};
}

// --- Misspellings ---

std::string LettersOf(std::string_view name) {
  std::string letters;
  for (const char c : name) {
    if (c != '_' && c != '-' && c != ' ')
      letters.push_back(absl::ascii_tolower(static_cast<unsigned char>(c)));
  }
  return letters;
}

// The largest distance at which `written` is taken for a misspelling of `right`.
size_t ToleranceFor(const std::string& written, const std::string& right) {
  // IP is not ID, AddressV6 is not Address, and Sort is not Port.
  if (right.size() <= 2) return written == std::string(right.rbegin(), right.rend()) ? kSlipCost : 0;
  if (written.starts_with(right) || (right.size() <= 4 && !written.starts_with(right[0]))) return kSlipCost;
  if (right.size() <= 6) return kWrongLetterCost;
  if (right.size() <= 9) return kSlipCost + kWrongLetterCost;
  return (right.size() <= 15 ? 2 : 3) * kWrongLetterCost;
}

// Returns nullptr if the name is not close to any of the fields.
const KnownField* IntendedField(std::string_view name, KnownFields fields) {
  const std::string written = LettersOf(name);
  const KnownField* best = nullptr;
  size_t best_distance = 0;
  for (const KnownField& field : fields) {
    const std::string right = LettersOf(field.name);
    const size_t tolerance = ToleranceFor(written, right);
    const auto [shorter, longer] = std::minmax({written.size(), right.size()});
    if ((longer - shorter) * kSlipCost > tolerance) continue;
    const size_t distance = SpellingDistance(written, right);
    if (distance > tolerance || (best != nullptr && distance >= best_distance)) continue;
    best = &field;
    best_distance = distance;
  }
  return best;
}

// Finding the intended field is slow, so only so many unknown names of a body get that check.
constexpr int kSpellCheckedNames = 100;
// A longer name is unknown. Each name is compared with many known names, and underscores do not count.
constexpr size_t kLongestFieldName = 64;

// The recursion is as deep as the tables, whatever the input. Values of the wrong type are left to their
// readers.
absl::Status CheckNamesIn(const ConsulJson& object, KnownFields fields, const std::string& path,
                          std::vector<std::string>* ignored, int* unknown_names) {
  if (!object.is_object()) return absl::OkStatus();
  for (auto item = object.begin(); item != object.end(); ++item) {
    if (item->is_null()) continue;
    const std::string name = path + item.key();
    const auto field = std::find_if(fields.begin(), fields.end(), [&item](const KnownField& each) {
      return IsSameFieldName(item.key(), each.name);
    });
    if (field == fields.end()) {
      const bool is_checked =
          ++*unknown_names <= kSpellCheckedNames && item.key().size() <= kLongestFieldName;
      if (const KnownField* intended = is_checked ? IntendedField(item.key(), fields) : nullptr) {
        return absl::InvalidArgumentError(absl::StrCat("Request decode failed: unknown field \"", name,
                                                       "\": did you mean \"", ToAbsl(intended->name), "\"?"));
      }
      if (ignored != nullptr) ignored->push_back(name);
      continue;
    }
    // An empty SidecarService asks for a sidecar with default settings.
    const bool is_set = item->is_object() || !IsZeroValue(*item);
    if (field->shape == FieldShape::kIgnored && is_set && ignored != nullptr) ignored->push_back(name);
    absl::Status status;
    if (field->shape == FieldShape::kObject) {
      status = CheckNamesIn(*item, field->Below(), name + ".", ignored, unknown_names);
    } else if (field->below != nullptr && item->is_structured()) {
      for (const auto& element : item->items()) {
        if (element.value().empty()) continue;
        status.Update(CheckNamesIn(element.value(), field->Below(),
                                   absl::StrCat(name, ".", element.key(), "."), ignored, unknown_names));
      }
    }
    if (!status.ok()) return status;
  }
  return absl::OkStatus();
}

// --- Fields that are stored and shown ---

// Copying and printing JSON recurse, so free objects have a limit.
constexpr int kFreeObjectDepth = 32;

bool FitsDepth(const ConsulJson& value, int depth) {
  if (!value.is_structured()) return true;
  return depth > 0 && std::all_of(value.begin(), value.end(),
                                  [depth](const ConsulJson& inner) { return FitsDepth(inner, depth - 1); });
}

// Returns what the value should have been, or nullptr if it has the shape.
const char* ShapeMismatch(const ConsulJson& value, FieldShape shape) {
  switch (shape) {
    case FieldShape::kText:
      return value.is_string() ? nullptr : "a text";
    case FieldShape::kPort:
      return value.is_number_unsigned() && value <= 65'535 ? nullptr : "a whole number from 0 to 65535";
    case FieldShape::kBool:
      return value.is_boolean() ? nullptr : "true or false";
    case FieldShape::kFreeObject:
      return value.is_object() && FitsDepth(value, kFreeObjectDepth) ? nullptr
                                                                     : "an object of up to 32 levels";
    case FieldShape::kList:
      return value.is_array() ? nullptr : "a list";
    default:
      return value.is_object() ? nullptr : "an object";
  }
}

absl::Status CopyKnownFields(const ConsulJson& object, KnownFields fields, const std::string& path,
                             ConsulJson* copy) {
  if (!object.is_object())
    return absl::InvalidArgumentError(absl::StrCat(path.substr(0, path.size() - 1), " is not an object"));
  *copy = ConsulJson::object();
  for (const KnownField& field : fields) {
    const ConsulJson* value = FindField(object, field.name);
    if (value == nullptr || IsZeroValue(*value) || field.shape == FieldShape::kIgnored) continue;
    const std::string name = absl::StrCat(path, ToAbsl(field.name));
    if (const char* wanted = ShapeMismatch(*value, field.shape))
      return absl::InvalidArgumentError(absl::StrCat(name, " is not ", wanted));
    ConsulJson kept;
    absl::Status status;
    if (field.below == nullptr) {
      kept = *value;
    } else if (field.shape == FieldShape::kObject) {
      status = CopyKnownFields(*value, field.Below(), name + ".", &kept);
    } else {
      kept = ConsulJson(value->type());
      for (const auto& element : value->items()) {
        // The names are unique already, and operator[] would compare each with all before it.
        ConsulJson& place =
            value->is_array()
                ? kept.emplace_back()
                : kept.get_ref<ConsulJson::object_t&>().emplace_back(element.key(), nullptr).second;
        status = CopyKnownFields(element.value(), field.Below(), absl::StrCat(name, ".", element.key(), "."),
                                 &place);
        if (!status.ok()) break;
      }
    }
    if (!status.ok()) return status;
    if (!IsZeroValue(kept)) (*copy)[std::string(field.name)] = std::move(kept);
  }
  return absl::OkStatus();
}

}  // namespace

bool IsSameFieldName(std::string_view a, std::string_view b) {
  if (a.size() > kLongestFieldName || b.size() > kLongestFieldName) return false;
  while (true) {
    while (a.starts_with('_')) a.remove_prefix(1);
    while (b.starts_with('_')) b.remove_prefix(1);
    if (a.empty() || b.empty()) return a.empty() && b.empty();
    if (absl::ascii_tolower(static_cast<unsigned char>(a[0])) !=
        absl::ascii_tolower(static_cast<unsigned char>(b[0]))) {
      return false;
    }
    a.remove_prefix(1);
    b.remove_prefix(1);
  }
}

bool IsZeroValue(const ConsulJson& value) {
  if (value.is_string()) return value.get_ref<const std::string&>().empty();
  if (value.is_boolean()) return !value.get<bool>();
  return value.is_number() ? value.get<double>() == 0 : value.empty();
}

absl::Status CheckFieldNames(const ConsulJson& body, ConsulBody kind, std::vector<std::string>* ignored) {
  int unknown_names = 0;
  return CheckNamesIn(body, KnownFieldsOf(kind), "", ignored, &unknown_names);
}

absl::StatusOr<ConsulJson> DescriptiveFieldsOf(const ConsulJson& service) {
  ConsulJson copy;
  absl::Status status =
      CopyKnownFields(service, KnownFields(known::kService).first(known::kDescriptiveCount), "", &copy);
  if (!status.ok()) return status;
  return copy;
}

}  // namespace cairn::server
