// The writes that Consul's routes are made of. They follow Consul's rule that a node has one service for each
// ID, and one check for each id. A change checks all rights before its first write.
//
// Thread safety: the core loop's thread. Each pending write keeps the object alive.
#ifndef CAIRN_SERVER_API_CONSUL_INSTANCE_CHANGES_H_
#define CAIRN_SERVER_API_CONSUL_INSTANCE_CHANGES_H_

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "server/api/consul/node_lookup.h"

namespace cairn::server {

// Room for the largest tags and metadata, even if JSON escapes every character.
inline constexpr size_t kMaxConsulRegistrationBytes = 1 << 20;
// A change begins again so often if other requests change the same instance. Each time, one of them succeeds.
inline constexpr int kConsulAttempts = 100;

class InstanceChanges final : public std::enable_shared_from_this<InstanceChanges> {
 public:
  // Returns what to register. `known` has the instances with the id, which can be of several services.
  using Edit = std::function<absl::StatusOr<v1::Instance>(const ConsulInstances& known)>;
  using Changed = absl::AnyInvocable<void(absl::StatusOr<v1::Instance> registered)>;
  struct Registering {
    bool keeps_checks = true;  // those that the registration omits
    bool shares_node = false;  // Several hosts are this node, so the ID may be another host's.
    uint32_t host_ttl_s = 0;   // See host_binding.h.
  };

  explicit InstanceChanges(const ConsulOptionsPtr& options) : options_(options), lookup_(options) {}

  // Replaces what the node has under that ID, of any service.
  void Register(const Caller& caller, v1::Instance instance, Registering how, ConsulFinished done);
  // Registers the result of `change`, and touches no other instance. It writes nothing if nothing would
  // change, so that blocking queries go on waiting, as in Consul.
  void Change(const Caller& caller, const ConsulPlace& place, const Edit& change, Changed done,
              int tries = kConsulAttempts);
  // Call it after `owner` has been registered. It removes the service that had the owner's ID, and renames
  // the checks that had its checks' ids. A new service also joins its node's maintenance.
  void TakeNames(const Caller& caller, const v1::Instance& owner, bool takes_service_id, ConsulFinished done);
  void Remove(const Caller& caller, ConsulInstances instances, ConsulFinished done);
  void RemoveCheck(const Caller& caller, const std::string& node, const std::string& check,
                   ConsulFinished done);
  // Removes a node's record that holds nothing any more. Leaves any other instance.
  void RemoveIfBare(const Caller& caller, const v1::Instance& instance, ConsulFinished done);
  // Sets a manual state. UNSPECIFIED clears it.
  void SetStates(const Caller& caller, ConsulInstances instances, v1::InstanceState state,
                 const std::string& note, ConsulFinished done);

 private:
  void EndDrain(const Caller& caller, const v1::Instance& instance, ConsulFinished done);
  // True only if registering `wanted` would certainly change nothing.
  bool IsRegistered(const v1::Instance& wanted, const ConsulInstances& known) const;
  void RenameChecks(const Caller& caller, const v1::Instance& owner, ConsulInstances instances,
                    ConsulFinished done);

  const ConsulOptionsPtr options_;
  const NodeLookup lookup_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_INSTANCE_CHANGES_H_
