// How Consul's nodes, services and checks and the registry's instances stand for each other.
//
// All of Consul's services are instances of namespace "default". A node is whoever registers: its name is the
// caller's IP address (or what PUT catalog/register names); that of a caller from loopback is the member's. A
// service's ID is unique per node, so its instance has the id NODE/ID. An instance that came in by another
// door without a "/" in its id shows as service ID = id on the node named after its address. What Consul
// keeps with a service and the registry does not know (a check's name, …) is metadata under "consul-…", which
// no client may set.
//
// The health of these instances is decided by their checks (consul_checks.h), or by their host's agent
// (host_binding.h). A node that has checks of its own or is in maintenance is an instance too, of a
// namespace that no service is in: so they are replicated, reported and run as all others are.
//
// Thread safety: free functions.
#ifndef CAIRN_SERVER_API_CONSUL_SHARED_CONSUL_INSTANCE_H_
#define CAIRN_SERVER_API_CONSUL_SHARED_CONSUL_INSTANCE_H_

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/url.h"
#include "nlohmann/json.hpp"
#include "proto/cairn/v1/registry.pb.h"
#include "server/services/registry/host_state.h"
#include "server/services/registry/nodes.h"

namespace cairn::server {

class HostAgent;

using ConsulJson = nlohmann::ordered_json;

// An object of fields whose names differ, from a map: ConsulJson's [] compares a name with all that are
// there.
template <typename Fields>
ConsulJson ConsulObjectOf(const Fields& fields) {
  ConsulJson::object_t object;
  object.reserve(fields.size());
  for (const auto& [name, value] : fields) object.emplace_back(name, value);
  return ConsulJson(std::move(object));
}

// --- Requests ---

// A caller's address and the name of its node (callers.h).
struct ConsulCaller {
  std::string address;
  std::string node;
};
ConsulCaller ConsulNodeAt(std::string_view host);
// The first that is not loopback; empty: all are.
std::string MemberAddress(const std::vector<Url>& client_urls, const std::vector<Url>& peer_urls);

// A field of an object, whatever the case and the underscores of its name; nullptr: it is not there, or null.
// Of several spellings, the first with a value counts.
const ConsulJson* FindField(const ConsulJson& object, std::string_view name);
// Empty if the field is not there. INVALID_ARGUMENT if it is not a text.
absl::StatusOr<std::string> TextField(const ConsulJson& object, std::string_view name);

// "10s", "5m", "1h30m".
absl::StatusOr<absl::Duration> ParseConsulDuration(std::string_view text);

// "passing", "warning", "critical" (and "pass", …); nullopt: none of them.
std::optional<cairn::v1::InstanceState> ParseConsulStatus(std::string_view text);

// The body of PUT agent/service/register, or `Service` of PUT catalog/register, as an instance of `node`.
// INVALID_ARGUMENT: what cannot be, with what to do.
absl::StatusOr<cairn::v1::Instance> InstanceOfService(const ConsulJson& service, const ConsulCaller& node,
                                                      HostAgent* agent = nullptr);

cairn::v1::Instance InstanceOfNode(const ConsulCaller& node);
inline bool IsConsulNode(const cairn::v1::Instance& instance) {
  return instance.namespace_() == kConsulNodes;
}

// What of a known instance its owner has said: for a registration with one thing changed.
cairn::v1::Instance OwnFieldsOf(const cairn::v1::Instance& instance);

std::string InstanceIdOf(std::string_view node, std::string_view service_id);

// --- Answers ---

std::string NodeOf(const cairn::v1::Instance& instance);
std::string ServiceIdOf(const cairn::v1::Instance& instance);
// Of the check that stands for the TTL that the instance has as a whole; empty: it has none.
std::string CheckIdOf(const cairn::v1::Instance& instance);
// What that has come to.
cairn::v1::InstanceState TtlStateOf(const cairn::v1::Instance& instance);
bool IsSetByHand(const cairn::v1::Instance& instance);
// Of a node's own instance, which keeps it whatever becomes of the node's services: the note of its
// maintenance; empty: it is in none.
std::string NodeMaintenanceOf(const cairn::v1::Instance& node);
void SetNodeMaintenance(const std::string& note, std::string_view user, cairn::v1::Instance* node);
bool HasDecision(const cairn::v1::Instance& instance, cairn::v1::InstanceDecision::Kind kind);
// True if the service has a maintenance of its own that stands for that of its node.
bool IsInNodeMaintenance(const cairn::v1::Instance& instance);
// passing, warning or critical, as which all other states count.
std::string_view StatusOf(cairn::v1::InstanceState state);

// An entry of agent/services, catalog/node and health/service.
ConsulJson AgentServiceJson(const cairn::v1::Instance& instance, const std::string& datacenter);
// An entry of catalog/service. `node` is the instance's NodeJson.
ConsulJson CatalogServiceJson(const cairn::v1::Instance& instance, const ConsulJson& node);

// Returns "" if the instance has no such metadata.
std::string MetaOf(const cairn::v1::Instance& instance, const std::string& key);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_SHARED_CONSUL_INSTANCE_H_
