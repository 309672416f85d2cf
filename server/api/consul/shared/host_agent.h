// How the services and checks of an agent's list are stored (docs/internals/consul-agent.md).
//
// Their metadata has a hash of the list's secret as their owner, and a stamp of their definition. A check
// that the agent runs is a TTL check that never expires, because its service depends on the host's heartbeat.
//
// Thread safety: value types and pure functions.
#ifndef CAIRN_SERVER_API_CONSUL_SHARED_HOST_AGENT_H_
#define CAIRN_SERVER_API_CONSUL_SHARED_HOST_AGENT_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "proto/internal/consul_agent.pb.h"
#include "server/api/consul/shared/callers.h"

namespace cairn::server {

// It is followed by the check's id in the registry.
inline constexpr char kAgentCheckKey[] = "consul-check-agent-";

// All fields are empty for what is in no list.
struct AgentMark {
  std::string owner;
  std::string stamp;
  std::string type;  // These two describe a check that the agent runs.
  std::string encoded_run;
};

AgentMark AgentMarkOf(const v1::Instance& instance);
AgentMark AgentMarkOf(const v1::Instance& instance, const v1::Check& check);
std::string OwnerOfList(const std::string& secret);

bool IsRunByAgent(const v1::Check& check);
// Returns what a new list needs to run the check. The cluster keeps no script, method, header or body.
std::optional<v1::Check> AdoptableRunOf(const AgentMark& mark);

// The agent behind one request. The default value stands for a program that calls the member itself.
class HostAgent {
 public:
  static absl::StatusOr<HostAgent> Of(const HttpRequest& request, const ConsulCallers& callers);

  uint32_t ttl_s() const { return ttl_s_; }  // of the host's heartbeat; 0 binds nothing
  bool has_list() const { return !secret_.empty(); }
  // Without a heartbeat, the members run the checks.
  bool takes_services() const { return has_list() && ttl_s_ != 0; }
  bool runs_scripts() const { return takes_services() && (is_from_file_ || restores_); }
  void IgnoreList() { secret_.clear(); }

  // `instance` was read from `service`.
  void TakeService(const ConsulJson& service, v1::Instance* instance);
  // Only if takes_services(), and before `check` is added to the instance. Consul's clients know it as `id`.
  absl::Status TakeCheck(const ConsulJson& json, const std::string& id,
                         const std::vector<std::string>& command, v1::Check* check, v1::Instance* instance);
  // Marks and binds an instance that is about to be stored. `stored` may be null.
  void Settle(const v1::Instance* stored, v1::Instance* changed);

  // The request is about the services with this ID. Settle() tells that too.
  void Concern(const std::string& service_id) { change_.set_id(service_id); }
  // `of_node` has the node's services and its record, after the change.
  internal::HostChange ChangeAmong(const std::vector<v1::Instance>& of_node) const;
  const std::string& service_id() const { return change_.id(); }

 private:
  uint32_t ttl_s_ = 0;
  std::string secret_;
  bool is_from_file_ = false, restores_ = false;
  internal::HostChange change_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_SHARED_HOST_AGENT_H_
