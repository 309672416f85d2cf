// Finds the instances that a request names on one node, and checks the caller's rights on them. It never
// looks at other nodes, because thousands of them may ask at the same time.
//
// A refusal is final, so call the checks only within WhenCurrent() or a plan.
//
// Thread safety: the core loop's thread. A copy is cheap.
#ifndef CAIRN_SERVER_API_CONSUL_SHARED_NODE_LOOKUP_H_
#define CAIRN_SERVER_API_CONSUL_SHARED_NODE_LOOKUP_H_

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "server/api/consul/shared/door_options.h"
#include "server/api/consul/shared/instance_rights.h"
#include "server/wire/http/http_router.h"

namespace cairn::server {

using ConsulInstances = std::vector<v1::Instance>;
using ConsulFinished = absl::AnyInvocable<void(absl::Status)>;

// Names a service of a node, or the node's own record (consul_instance.h).
struct ConsulPlace {
  std::string name_space;
  std::string node;
  std::string id;
  std::string service = {};  // If it is empty, any service can have the id.
};

// A null `wanted` takes all.
ConsulInstances ServicesOfNode(const InstanceSource& registry, const std::string& node,
                               const std::function<bool(const v1::Instance&)>& wanted = nullptr);

class NodeLookup {
 public:
  explicit NodeLookup(ConsulOptionsPtr options) : options_(std::move(options)) {}

  // Calls `done` when this member has applied all earlier writes, or with the reason why it cannot.
  void WhenCurrent(const Caller& caller, ConsulFinished done) const;

  ConsulInstances OfNode(const std::string& node) const { return ServicesOfNode(*options_->registry, node); }
  // A node has one record at most.
  ConsulInstances RecordsOf(const std::string& node) const;
  ConsulInstances At(const ConsulPlace& place) const;
  // Returns the services that have the check, and the node's record if that has it.
  ConsulInstances WithCheck(const std::string& node, const std::string& check) const;

  // Returns what the caller means by the service ID in the path.
  ConsulInstances InPath(const Caller& caller, const HttpRequest& request) const;

  // Of the instances that have one id, returns those that the caller means, in the order of SortHolders().
  // These are the ones that it may write, or else the ones that it sees.
  ConsulInstances MeantBy(const Caller& caller, SharedId kind, ConsulInstances holders) const;
  absl::Status CheckWrites(const Caller& caller, const ConsulInstances& instances) const;
  // Checks the right on `wanted`, and on the instances from which it would take its id or the id of a check.
  // Another holder never blocks an id that `wanted` already has, or that is named after its service.
  absl::Status CheckTakeover(const Caller& caller, const v1::Instance& wanted) const;

 private:
  bool Sees(const Caller& caller, const v1::Instance& instance) const;

  ConsulOptionsPtr options_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_SHARED_NODE_LOOKUP_H_
