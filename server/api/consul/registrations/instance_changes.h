// Plans the writes of one request of Consul's API. They follow Consul's rule that a node has one service for
// each ID, and one check for each id.
//
// Thread safety: the core loop's thread. An object lives only within a call of the planner of Run().
#ifndef CAIRN_SERVER_API_CONSUL_REGISTRATIONS_INSTANCE_CHANGES_H_
#define CAIRN_SERVER_API_CONSUL_REGISTRATIONS_INSTANCE_CHANGES_H_

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "server/api/consul/shared/host_agent.h"
#include "server/api/consul/shared/node_lookup.h"

namespace cairn::server {

// Room for the largest tags and metadata, even if JSON escapes every character.
inline constexpr size_t kMaxConsulRegistrationBytes = 1 << 20;

class InstanceChanges {
 public:
  // Returns what to register. `known` has the instances with the id, which can be of several services.
  using Edit = absl::FunctionRef<absl::StatusOr<v1::Instance>(const ConsulInstances& known)>;
  struct Registering {
    bool keeps_checks = true;  // those that the registration omits
    std::function<absl::Status(const v1::Instance& holder)> may_replace = nullptr;  // the holder of the ID
  };

  // Registry::Change() with a planner that gets this class.
  static void Run(const ConsulOptionsPtr& options, const Caller& caller,
                  absl::AnyInvocable<absl::Status(InstanceChanges& changes)> planner, ConsulFinished done);

  // The following changes come through this agent, which is borrowed.
  void ActFor(HostAgent* agent) {
    agent_ = agent;
    if (has_older_members()) agent->IgnoreList();
  }
  // Replaces what the node has under that ID, of any service.
  absl::Status Register(const v1::Instance& instance, const Registering& how);
  // Registers the result of `edit`, or removes a node's record that holds nothing any more. It writes nothing
  // if nothing would change, so that blocking queries go on waiting, as in Consul.
  absl::Status Amend(const ConsulPlace& place, Edit edit);
  absl::Status RemoveCheck(const std::string& node, const std::string& check);
  void Remove(const v1::Instance& instance) { plan_.Add(InstanceStep::Kind::kRemove, instance); }
  // An empty note ends the maintenance.
  void Maintain(const v1::Instance& service, const std::string& note, bool for_host = false);

  bool has_older_members() const { return plan_.has_older_members; }
  const Caller& caller() const { return caller_; }
  const NodeLookup& lookup() const { return lookup_; }

 private:
  using Owners = std::vector<std::pair<v1::Instance, bool>>;  // the arguments for TakeNames()

  InstanceChanges(const ConsulOptionsPtr& options, const Caller& caller, InstancePlan& plan)
      : options_(*options), lookup_(options), caller_(caller), plan_(plan) {}

  absl::Status Put(const ConsulPlace& place, Edit edit, bool is_registration);
  // True only if registering `wanted` would certainly change nothing.
  bool IsRegistered(const v1::Instance& wanted, const ConsulInstances& known) const;
  // Removes the service that had the owner's ID, and renames the checks that had its checks' ids. An owner
  // with a generation takes them only from older instances.
  void TakeNames(const v1::Instance& owner, bool takes_service_id);
  // Two requests can give one id to different instances at the same time, and neither plan sees the other.
  // So the registered instances look again, and the later one wins.
  void TakeNamesAgain(const Owners& owners);
  // Returns the instance without an operator's edit.
  v1::Instance Unedited(v1::Instance stored) const;
  // Returns the plan's registration of a stored instance. If there is none, it adds one that changes nothing.
  v1::Instance& PlannedFormOf(const v1::Instance& stored);

  const ConsulDoorOptions& options_;
  const NodeLookup lookup_;
  const Caller& caller_;
  InstancePlan& plan_;
  Owners owners_;
  HostAgent* agent_ = nullptr;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_REGISTRATIONS_INSTANCE_CHANGES_H_
