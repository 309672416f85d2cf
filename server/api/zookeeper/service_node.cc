#include "server/api/zookeeper/service_node.h"

#include <algorithm>
#include <cstdint>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/formats/json_reader.h"
#include "common/instance/conventions.h"
#include "common/names/limits.h"
#include "common/names/names.h"
#include "common/zookeeper/paths.h"

namespace cairn::zookeeper {
namespace {

namespace registry_limits = server::registry_limits;

constexpr char kSourceNodeKey[] = "zookeeper-path";
constexpr size_t kMaxServiceNodeBytes = 64 << 10;

// `parent` may be null.
const formats::Node* JsonField(const formats::Node* parent, std::string_view name) {
  return parent != nullptr && parent->IsMap() ? parent->Find(name) : nullptr;
}

// Returns an empty text unless the field is a scalar.
std::string JsonText(const formats::Node* parent, std::string_view name) {
  const formats::Node* field = JsonField(parent, name);
  return field != nullptr && field->IsScalar() ? field->text : "";
}

// Clients write null, 0 or -1 for a port that they do not have.
void AddServicePort(const std::string& protocol, const std::string& text, v1::Instance* instance) {
  uint32_t number = 0;
  if (!absl::SimpleAtoi(text, &number) || number == 0) return;
  const auto has_name = [&protocol](const v1::Port& port) { return port.name() == protocol; };
  if (std::any_of(instance->ports().begin(), instance->ports().end(), has_name)) return;
  v1::Port* port = instance->add_ports();
  port->set_name(protocol);
  port->set_protocol(protocol);
  port->set_number(number);
}

// The first port is the node's `port`, because DNS and Consul's API show only the first.
void ReadServicePorts(const formats::Node& root, v1::Instance* instance) {
  const formats::Node* payload = JsonField(&root, "payload");
  // Dubbo names the protocols of its ports in a text that holds JSON.
  const formats::Node endpoints =
      formats::ReadJson(JsonText(JsonField(payload, "metadata"), "dubbo.endpoints"))
          .value_or(formats::Node());
  const std::string port = JsonText(&root, "port");
  const std::string tls_port = JsonText(&root, "sslPort");
  std::string protocol = JsonText(payload, "@class").starts_with("org.springframework.") ? "http" : "tcp";
  if (port == tls_port) protocol = "https";
  for (const formats::Node& endpoint : endpoints.children) {
    if (JsonText(&endpoint, "port") != port) continue;
    protocol = JsonText(&endpoint, "protocol");
    break;
  }
  AddServicePort(protocol, port, instance);
  AddServicePort("https", tls_port, instance);
  for (const formats::Node& endpoint : endpoints.children) {
    if (instance->ports_size() == registry_limits::kPorts) break;
    AddServicePort(JsonText(&endpoint, "protocol"), JsonText(&endpoint, "port"), instance);
  }
}

// Keys of other APIs could give the instance another service's calls, or give a Consul node its address.
bool IsMirroredPair(const formats::Node& pair) {
  const std::string& key = pair.key;
  const bool is_reserved = key == kSourceNodeKey || registry_limits::IsPrivilegedKey(key);
  return !is_reserved && !key.empty() && pair.IsScalar() &&
         server::CheckText("key", key, registry_limits::kMetadataKeyBytes).ok() &&
         pair.text.size() <= registry_limits::kMetadataValueBytes;
}

// Spring's clients use only instances that have no status or the status UP.
v1::InstanceState StateOfServiceNode(const formats::Node& root, const formats::Node* metadata) {
  if (JsonText(&root, "enabled") == "false") return v1::INSTANCE_STATE_CRITICAL;
  const std::string status = JsonText(metadata, "instance_status");
  if (status.empty() || absl::EqualsIgnoreCase(status, "UP")) return v1::INSTANCE_STATE_PASSING;
  return absl::EqualsIgnoreCase(status, "STARTING") ? v1::INSTANCE_STATE_STARTING
                                                    : v1::INSTANCE_STATE_CRITICAL;
}

}  // namespace

absl::StatusOr<v1::Instance> ParseServiceNode(const std::string& path, std::string_view data) {
  if (data.size() > kMaxServiceNodeBytes)
    return absl::InvalidArgumentError(absl::StrCat("its data exceeds ", kMaxServiceNodeBytes, " bytes"));
  const absl::StatusOr<formats::Node> root = formats::ReadJson(data, formats::Source::kStoredItem);
  if (!root.ok()) return absl::InvalidArgumentError("its data is not JSON");
  for (const char* field : {"name", "id", "address"}) {
    if (JsonText(&*root, field).empty())
      return absl::InvalidArgumentError(absl::StrCat("its data has no field \"", field, "\""));
  }

  v1::Instance instance;
  instance.set_service(std::string(NameOf(ParentOf(path))));
  instance.set_id(std::string(NameOf(path)));
  // Spring puts an IPv6 address in brackets.
  const std::string address = JsonText(&*root, "address");
  const bool has_brackets = address.starts_with('[') && address.ends_with(']');
  instance.set_address(has_brackets ? address.substr(1, address.size() - 2) : address);
  ReadServicePorts(*root, &instance);
  (*instance.mutable_metadata())[kSourceNodeKey] = path;
  const formats::Node* metadata = JsonField(JsonField(&*root, "payload"), "metadata");
  instance.set_state(StateOfServiceNode(*root, metadata));
  if (metadata != nullptr) {
    for (const formats::Node& pair : metadata->children) {
      if (instance.metadata().size() == registry_limits::kMetadataPairs) break;
      if (IsMirroredPair(pair)) meaning::SetMetadata(pair.key, pair.text, &instance);
    }
  }
  if (absl::Status status = server::CheckRegistration(instance); !status.ok()) return status;
  return instance;
}

std::string_view SourceNodeOf(const v1::Instance& instance) {
  const auto stored = instance.metadata().find(kSourceNodeKey);
  if (stored == instance.metadata().end()) return {};
  const std::string& path = stored->second;
  const bool is_own =
      IsValidPath(path) && NameOf(path) == instance.id() && NameOf(ParentOf(path)) == instance.service();
  return is_own ? std::string_view(path) : std::string_view();
}

}  // namespace cairn::zookeeper
