// Consul's checks as checks of the registry's instances: those with a TTL are reported by their owner, HTTP,
// TCP and gRPC checks are run by the host's agent (host_agent.h), or else by the members.
//
// Consul takes any text as a check's id. Where the registry does not, the check has another there, and its
// own stands in the instance's metadata.
//
// An instance that came in by another door may have a TTL as a whole. That shows as one more check.
//
// Thread safety: free functions.
#ifndef CAIRN_SERVER_API_CONSUL_SHARED_CONSUL_CHECKS_H_
#define CAIRN_SERVER_API_CONSUL_SHARED_CONSUL_CHECKS_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "proto/cairn/v1/registry.pb.h"
#include "server/api/consul/shared/consul_instance.h"

namespace cairn::server {

// Gives the instance the check, in place of the one of the same id. An interval below a second counts as one.
// INVALID_ARGUMENT.
absl::Status AddCheck(const ConsulJson& check, const std::string& default_id, cairn::v1::Instance* instance,
                      HostAgent* agent = nullptr);
bool HasCheck(const std::string& id, const cairn::v1::Instance& instance);
// False: the instance has no such check. One that loses the TTL that it has as a whole becomes permanent.
bool RemoveCheck(const std::string& id, cairn::v1::Instance* instance);
// `known_as` is the id within the registry.
void RemoveStoredCheck(const std::string& known_as, cairn::v1::Instance* instance);
// What a heartbeat names the check by: empty where it is the instance's TTL; nullopt: there is none, or it
// is no TTL check.
std::optional<std::string> ReportedCheck(const std::string& id, const cairn::v1::Instance& instance);

// A new registration of `known` keeps the checks that it does not name, as in Consul.
void KeepChecks(const cairn::v1::Instance& known, cairn::v1::Instance* instance);
// As in Consul, a TTL check that is registered again keeps its state, whatever its Status says.
void KeepReportedStates(const cairn::v1::Instance& known, cairn::v1::Instance* instance);

// The ids of those of `one` that `other` has, too.
std::vector<std::string> SharedChecks(const cairn::v1::Instance& one, const cairn::v1::Instance& other);
// True if a registration of `owner` takes the id of a check from `other`, which is on the same node.
bool TakesCheckOf(const cairn::v1::Instance& owner, const cairn::v1::Instance& other);
// Another instance of the node has taken the id: the check of `known` goes on as
// service:SERVICE_ID:ID:replaced in `instance`, which is made of it, until the instance is given one of that
// id again.
void RenameCheck(const cairn::v1::Instance& known, const std::string& id, cairn::v1::Instance* instance);

// All of the instance, as Consul shows them; first one that says so when a person has taken it out.
std::vector<ConsulJson> ChecksJson(const cairn::v1::Instance& instance);
// False only if all of those pass. It is far cheaper than ChecksJson().
bool MayHaveFailingCheck(const cairn::v1::Instance& instance);

// An instance with one of everything, for what filters may name.
cairn::v1::Instance SampleOfConsul();

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_SHARED_CONSUL_CHECKS_H_
