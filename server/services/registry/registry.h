// The registry of services as the doors know it: gRPC, HTTP, Consul, DNS all translate to these calls, so
// that they show the same answer at the same revision. The messages are those of
// proto/cairn/v1/registry.proto.
//
// Thread safety: all calls and all callbacks on the core loop's thread.
// Every callback is called exactly once, also when the member stops. Errors are statuses with the text that a
// client is to see: INVALID_ARGUMENT (a name, a limit), NOT_FOUND, UNAVAILABLE, RESOURCE_EXHAUSTED, …
//
// Rights: the calls from Register to Watch check their caller on each service that they name, and one refusal
// refuses the whole call. Their lists show only what the caller may see. Barrier and the calls after it check
// nothing: an API must check a single service with Kernel::Authorize, and filter a list with
// Kernel::VisibleTo.
#ifndef CAIRN_SERVER_SERVICES_REGISTRY_REGISTRY_H_
#define CAIRN_SERVER_SERVICES_REGISTRY_REGISTRY_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/names/consul_host.h"
#include "proto/cairn/v1/registry.pb.h"
#include "server/access/caller.h"
#include "server/core/kernel/table_watch.h"
#include "server/services/registry/instance_plan.h"
#include "storage/ports/types.h"

namespace cairn::server {

struct CatalogInstance;

// What a held read waits for: a change of one service, of the list of services of a namespace, or of all.
struct RegistryScope {
  std::string name_space;     // empty = all namespaces
  std::string service;        // empty = all services of it
  bool ignores_case = false;  // `service` also means the services that differ in the case of ASCII letters.
  // Visit() gives the instances as callers see them, and not CatalogInstance::whole().
  bool as_shown = false;
  // These two let Visit() skip instances. It need not, so the caller still tests each one.
  bool only_troubled = false;  // as in CatalogInstance
  uint64_t tag_bits = 0;       // TagBitsOf() each tag that an instance must have
};

// A few bits of a hash, which ignores the case of ASCII letters.
uint64_t TagBitsOf(std::string_view tag);

// The namespace of node records. A record's service is the node's name, and its id is that name plus "/".
inline constexpr char kConsulNodes[] = "consul-nodes";

// The node of the agent that has registered the instance from its file, or "".
inline std::string_view NodeOfAgent(const cairn::v1::Instance& instance) {
  if (instance.metadata().empty()) return {};
  const auto named = instance.metadata().find(consul_host::kHostKey);
  // The catalog's index separates names by zero bytes.
  if (named == instance.metadata().end() || named->second.find('\0') != std::string::npos) return {};
  return named->second;
}

// The node that an instance is on: its agent's, else what stands before the first "/" of its id, else its
// address. So Consul's clients know nodes (server/api/consul/shared/consul_instance.h).
inline std::string_view NodeNameOf(const cairn::v1::Instance& instance) {
  // A right covers a record's service and not its id, so the id must not name the node.
  if (instance.namespace_() == kConsulNodes) return instance.service();
  if (const std::string_view node = NodeOfAgent(instance); !node.empty()) return node;
  const std::string_view id = instance.id();
  const size_t slash = id.find('/');
  const bool names_node = slash != std::string_view::npos && slash != 0;
  return names_node ? id.substr(0, slash) : std::string_view(instance.address());
}

// The registry's catalog, or a copy of a part of it. These calls check no rights.
class InstanceSource {
 public:
  virtual ~InstanceSource() = default;

  // The instances that the catalog has, by namespace, service and id, until `visit` answers false: for
  // answers that are put together of many services (Consul's nodes, agents and checks). Unlike in responses,
  // their checks have headers and bodies, so that they can be registered again. Never show those to a client.
  virtual void Visit(const RegistryScope& scope,
                     const std::function<bool(const cairn::v1::Instance& instance)>& visit) const = 0;
  // Those of a namespace that are on one node, by service and id, without a look at the others. In the
  // catalog, an empty namespace stands for all instances that depend on the node's state.
  virtual void VisitNode(const std::string& name_space, const std::string& node,
                         const std::function<bool(const cairn::v1::Instance& instance)>& visit) const = 0;

  // The catalog answers these two from indexes. Other sources visit every instance.

  // Visits a namespace's instances on the nodes that the caller `wants`, by node, service and id. If `visit`
  // returns false, it goes on with the next node.
  using NodeFilter = std::function<bool(std::string_view node)>;
  using NodeVisitor = std::function<bool(std::string_view node, const v1::Instance& instance)>;
  virtual void VisitByNode(const std::string& name_space, const NodeFilter& wants,
                           const NodeVisitor& visit) const;
  // Visits a namespace's services in order, each with the sorted tags of all its instances.
  using TagsVisitor =
      std::function<void(const std::string& service, const std::vector<std::string_view>& tags)>;
  virtual void VisitTags(const std::string& name_space, const TagsVisitor& visit) const;
};

class Registry : public InstanceSource {
 public:
  template <typename Response>
  using Done = absl::AnyInvocable<void(absl::StatusOr<Response>)>;
  using Checked = absl::AnyInvocable<void(absl::Status)>;

  virtual void Register(const Caller& caller, v1::RegisterRequest request,
                        Done<v1::RegisterResponse> done) = 0;
  virtual void Heartbeat(const Caller& caller, v1::HeartbeatRequest request,
                         Done<v1::HeartbeatResponse> done) = 0;
  virtual void Deregister(const Caller& caller, v1::DeregisterRequest request,
                          Done<v1::DeregisterResponse> done) = 0;
  virtual void Drain(const Caller& caller, v1::DrainRequest request, Done<v1::DrainResponse> done) = 0;
  virtual void SetStatus(const Caller& caller, v1::SetStatusRequest request,
                         Done<v1::SetStatusResponse> done) = 0;
  virtual void Edit(const Caller& caller, v1::EditRequest request, Done<v1::EditResponse> done) = 0;
  virtual void Discover(const Caller& caller, v1::DiscoverRequest request,
                        Done<v1::DiscoverResponse> done) = 0;
  // The same as wire bytes, composed from parts that stand encoded already: for gRPC.
  virtual void DiscoverEncoded(const Caller& caller, v1::DiscoverRequest request, Done<std::string> done) = 0;
  virtual void Pick(const Caller& caller, v1::PickRequest request, Done<v1::PickResponse> done) = 0;
  virtual void ListServices(const Caller& caller, v1::ListServicesRequest request,
                            Done<v1::ListServicesResponse> done) = 0;
  virtual void ListInstances(const Caller& caller, v1::ListInstancesRequest request,
                             Done<v1::ListInstancesResponse> done) = 0;
  virtual void Subscribers(const Caller& caller, v1::SubscribersRequest request,
                           Done<v1::SubscribersResponse> done) = 0;

  // Waits until this member has all earlier writes, calls `plan`, and proposes its steps as one command. If
  // another request has changed one of those instances meanwhile, it starts again. Within `plan`, a refusal
  // of Kernel::Check is final. A plan of over 64 steps takes several commands, and so does each plan below
  // feature level 15.
  using Planner = absl::AnyInvocable<absl::Status(InstancePlan* plan)>;
  virtual void Change(const Caller& caller, Planner plan, Checked done) = 0;

  // Checks service write, for an API whose write may turn out to have nothing to do.
  virtual void AuthorizeWrite(const Caller& caller, const std::string& name_space, const std::string& service,
                              Checked done) = 0;

  // Watch cannot wait for a right that was just given at another member, so an API calls this first.
  virtual void AuthorizeWatch(const Caller& caller, const v1::WatchRequest& request, Checked done) = 0;
  // The sink gets each cairn.v1.WatchResponse, and outlives the watch. One that is slow costs one full state
  // at most. INVALID_ARGUMENT, RESOURCE_EXHAUSTED (too many watches). `peer_address` is for Subscribers.
  virtual absl::StatusOr<std::unique_ptr<TableWatch>> Watch(const Caller& caller, v1::WatchRequest request,
                                                            std::string peer_address,
                                                            TableWatchSink* sink) = 0;

  // --- These calls check no rights. ---

  // An API whose clients follow services without Watch lists them for Subscribers. The function appends those
  // that the request selects, up to its limit. `current` is the catalog's header. Null removes the function.
  using ListSubscribers =
      std::function<void(const v1::SubscribersRequest& request, const v1::RegistryHeader& current,
                         v1::SubscribersResponse* out)>;
  virtual void SetOtherSubscribers(const ListSubscribers& /*list*/) {}
  // An API whose clients watch a copy of the services says whether they watch one. Null removes the function.
  using HasWatcher = std::function<bool(std::string_view name_space, std::string_view service)>;
  virtual void SetOtherWatchers(const HasWatcher& /*has*/) {}

  // Calls back when this member's catalog is as fresh as `read` asks for. ChangedAt and Visit called within
  // `done` show the header's revision.
  virtual void Barrier(const Caller& caller, v1::ReadOptions read, Done<v1::RegistryHeader> done) = 0;
  // Whether this member's catalog is whole: not yet after a start, nor while its state is replaced. Until
  // then Visit shows a part, and ChangedAt does not tell that part from the whole.
  virtual bool ready() const = 0;
  // How often the catalog has been read anew. What was made of an earlier one is not to be shown any more,
  // also where ChangedAt is the same: a state is replaced because it was damaged, too.
  virtual uint64_t rebuilds() const = 0;
  // The number of services that have a held instance.
  virtual size_t degraded_services() const = 0;
  // Returns null if the catalog lacks the instance. The result never changes, so the caller may keep it.
  virtual std::shared_ptr<const CatalogInstance> FindInstance(std::string_view name_space,
                                                              std::string_view service,
                                                              std::string_view id) const = 0;

  // Returns the services that have this name in any case, in order. Some may have lost their last instance.
  virtual std::vector<std::string> Spellings(std::string_view name_space, std::string_view service) const = 0;

  // The revision of the last change within the scope, also of what was removed; never goes back, and is at
  // least 1. For blocking queries: changes elsewhere do not move it.
  virtual storage::Revision ChangedAt(const RegistryScope& scope) const = 0;
  // Returns the services of the namespace that have changed after the revision, including those that have
  // lost their last instance. Returns nothing if the catalog does not remember that far back.
  virtual std::optional<std::vector<std::string>> ServicesChangedAfter(std::string_view name_space,
                                                                       storage::Revision after) const = 0;
  // Calls `done` when ChangedAt(scope) is beyond `after`, at once if it is; with false after `timeout`. The
  // handle cancels when destroyed: `done` is not called then.
  class Wait {
   public:
    virtual ~Wait() = default;
  };
  virtual std::unique_ptr<Wait> WaitForChange(const RegistryScope& scope, storage::Revision after,
                                              absl::Duration timeout,
                                              absl::AnyInvocable<void(bool changed)> done) = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_REGISTRY_REGISTRY_H_
