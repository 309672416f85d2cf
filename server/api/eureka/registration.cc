#include "server/api/eureka/registration.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/absl_view.h"
#include "common/formats/json_reader.h"
#include "common/instance/conventions.h"
#include "common/message_text.h"
#include "common/names/limits.h"
#include "server/api/eureka/xml_reader.h"

namespace cairn::server::eureka {
namespace {

using formats::Node;

constexpr int64_t kMaxJavaInt = std::numeric_limits<int32_t>::max();

// Returns null for a missing field, for null and for an empty text. `parent` may be null.
const Node* FieldOf(const Node* parent, std::string_view name) {
  const Node* field = parent == nullptr || !parent->IsMap() ? nullptr : parent->Find(name);
  if (field == nullptr || field->IsNull()) return nullptr;
  return field->IsScalar() && absl::StripAsciiWhitespace(field->text).empty() ? nullptr : field;
}

// Clients send numbers and booleans with or without quotes, so every scalar is read from its text. The reader
// keeps the first problem and goes on with defaults.
class InstanceReader {
 public:
  explicit InstanceReader(const Node* root) : root_(root) {}

  absl::StatusOr<Registration> Read(std::string_view app) {
    ReadNames(app);
    for (const PortField& port : kPortFields) ReadPort(port);
    ReadDataCenter();
    ReadLease();
    ReadMetadata();
    for (const PlainField& field : kPlainFields) Store(field.key, Text(root_, field.name), "");
    StoreNumber(kCountryKey, Number(root_, "countryId", kDefaultCountry, kMaxJavaInt), kDefaultCountry);
    Store(kDirtyKey,
          std::to_string(Number(root_, "lastDirtyTimestamp", 0, std::numeric_limits<int64_t>::max())), "");
    SetOwnStatus(StatusIn("status").value_or(InstanceStatus::kUp), &instance_);
    std::optional<InstanceStatus> overridden = StatusIn("overriddenStatus");
    if (!overridden.has_value()) overridden = StatusIn("overriddenstatus");
    if (overridden == InstanceStatus::kUnknown || overridden == InstanceStatus::kUp) overridden.reset();
    if (!problem_.ok()) return problem_;
    return Registration{std::move(instance_), overridden};
  }

 private:
  void ReadNames(std::string_view app) {
    const std::string named = Required(root_, "app");
    if (!absl::EqualsIgnoreCase(named, ToAbsl(app)))
      Refuse("app",
             absl::StrCat(QuotedInMessage(named), " differs from ", QuotedInMessage(app), " in the path"));
    instance_.set_service(absl::AsciiStrToLower(named));
    // Spring puts an IPv6 address in brackets.
    const std::string address = Required(root_, "ipAddr");
    const bool has_brackets = address.starts_with('[') && address.ends_with(']');
    instance_.set_address(has_brackets ? address.substr(1, address.size() - 2) : address);
    const std::string host = Required(root_, "hostName");
    Store(kHostKey, host, instance_.address());
    std::string id = Text(root_, "instanceId");
    if (id.empty()) id = Text(FieldOf(FieldOf(root_, "dataCenterInfo"), "metadata"), "instance-id");
    instance_.set_id(id.empty() ? host : id);
    Store(kVipKey, Text(root_, "vipAddress"), instance_.service());
    Store(kSecureVipKey, Text(root_, "secureVipAddress"), instance_.service());
  }

  void ReadPort(const PortField& field) {
    const Node* port = FieldOf(root_, field.name);
    if (port == nullptr) return;
    const int64_t number =
        NumberOf(port->IsMap() ? FieldOf(port, "$") : port, field.name, 0, registry_limits::kMaxPort);
    bool is_enabled = !field.is_secure;
    const std::string enabled = Text(port, "@enabled");
    if (!enabled.empty() && !absl::SimpleAtob(enabled, &is_enabled))
      Refuse(field.name, "has an \"enabled\" that is neither true nor false");
    if (!is_enabled || number == 0) return StoreNumber(field.disabled_key, number, field.default_number);
    v1::Port* added = instance_.add_ports();
    added->set_name(field.registry_name);
    added->set_protocol(field.registry_name);
    added->set_number(static_cast<uint32_t>(number));
  }

  void ReadDataCenter() {
    const Node* center = Map(root_, "dataCenterInfo");
    const std::string name = Text(center, "name");
    if (name.empty()) Refuse("dataCenterInfo.name", "is missing");
    Store(kDataCenterKey, name, "MyOwn");
    const Node* metadata = Map(center, "metadata");
    if (metadata == nullptr) return;
    for (const Node& pair : metadata->children) {
      if (!IsHiddenKey(pair.key))
        Store(std::string(kDataCenterPrefix) + pair.key, TextOf(&pair, pair.key), "");
    }
  }

  // Eureka takes 0 for the default.
  void ReadLease() {
    const Node* lease = Map(root_, "leaseInfo");
    int64_t duration = Number(lease, "durationInSecs", 0, kMaxJavaInt);
    if (duration == 0) duration = kDefaultDurationS;
    const int64_t renewal = Number(lease, "renewalIntervalInSecs", 0, kMaxJavaInt);
    if (renewal != 0) StoreNumber(kRenewalKey, renewal, kDefaultRenewalS);
    // Eureka's server waits for twice the lease, and programs that pause or renew late depend on that.
    const int64_t longest = registry_limits::kMaxTtlS;
    const int64_t ttl = duration > longest ? 0 : std::min(2 * duration, longest);
    StoreNumber(kDurationKey, duration, ttl);
    instance_.set_ttl_s(static_cast<uint32_t>(ttl));
    instance_.set_remove_after_s(ttl == 0 ? 0 : 1);
  }

  void ReadMetadata() {
    const Node* metadata = Map(root_, "metadata");
    if (metadata == nullptr) return;
    for (const Node& pair : metadata->children) {
      if (!pair.IsNull() && !IsHiddenKey(pair.key))
        meaning::SetMetadata(pair.key, TextOf(&pair, pair.key), &instance_);
    }
  }

  std::optional<InstanceStatus> StatusIn(std::string_view name) {
    const std::string text = Text(root_, name);
    if (text.empty()) return std::nullopt;
    return ParseStatus(text).value_or(InstanceStatus::kUnknown);  // as Eureka does
  }

  const Node* Map(const Node* parent, std::string_view name) {
    const Node* field = FieldOf(parent, name);
    if (field == nullptr || field->IsMap()) return field;
    Refuse(name, "is not an object");
    return nullptr;
  }

  std::string TextOf(const Node* field, std::string_view name) {
    if (field == nullptr || field->IsNull()) return "";
    if (!field->IsScalar()) Refuse(name, "is not a text");
    return field->text;
  }
  std::string Text(const Node* parent, std::string_view name) { return TextOf(FieldOf(parent, name), name); }
  std::string Required(const Node* parent, std::string_view name) {
    if (FieldOf(parent, name) == nullptr) Refuse(name, "is missing");
    return Text(parent, name);
  }

  int64_t NumberOf(const Node* field, std::string_view name, int64_t fallback, int64_t max) {
    if (field == nullptr) return fallback;
    int64_t number = 0;
    if (absl::SimpleAtoi(field->text, &number) && number >= 0 && number <= max) return number;
    Refuse(name, absl::StrCat("is not a whole number from 0 to ", max));
    return fallback;
  }
  int64_t Number(const Node* parent, std::string_view name, int64_t fallback, int64_t max) {
    return NumberOf(FieldOf(parent, name), name, fallback, max);
  }

  void Store(const std::string& key, const std::string& value, std::string_view default_value) {
    if (!value.empty() && value != default_value) (*instance_.mutable_metadata())[key] = value;
  }
  void StoreNumber(const std::string& key, int64_t value, int64_t default_value) {
    if (value != default_value) Store(key, std::to_string(value), "");
  }

  void Refuse(std::string_view name, const std::string& why) {
    problem_.Update(absl::InvalidArgumentError(absl::StrCat("the field ", QuotedInMessage(name), " ", why)));
  }

  const Node* const root_;
  v1::Instance instance_;
  absl::Status problem_;
};

}  // namespace

absl::StatusOr<Registration> ParseRegistration(std::string_view app, std::string_view body) {
  const size_t first = body.find_first_not_of(" \t\r\n\xef\xbb\xbf");  // white space and a byte order mark
  const bool is_xml = first != std::string_view::npos && body[first] == '<';
  const absl::StatusOr<Node> document =
      is_xml ? ReadXml(body) : formats::ReadJson(body, formats::Source::kItem);
  if (!document.ok()) {
    return absl::InvalidArgumentError(
        absl::StrCat("the body is not valid ", is_xml ? "XML" : "JSON", ": ", document.status().message()));
  }
  const Node* instance = FieldOf(&*document, "instance");
  if (instance == nullptr || !instance->IsMap())
    return absl::InvalidArgumentError(
        R"(the body has no instance: send {"instance": {…}} or <instance>…</instance>)");
  return InstanceReader(instance).Read(app);
}

}  // namespace cairn::server::eureka
