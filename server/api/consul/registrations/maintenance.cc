#include "server/api/consul/registrations/maintenance.h"

#include <functional>
#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "server/api/consul/registrations/instance_changes.h"
#include "server/api/consul/shared/consul_query.h"
#include "storage/tables/registry/instance_record.h"

namespace cairn::server {
namespace {

using cairn::v1::Instance;

// Returns the note of the maintenance, or "" for its end.
absl::StatusOr<std::string> MaintenanceNoteOf(const HttpRequest& request, bool of_node) {
  bool on = false;
  const std::string* enable = request.Query("enable");
  if (enable == nullptr || !absl::SimpleAtob(*enable, &on))
    return absl::InvalidArgumentError("Missing value for enable");
  if (!on) return std::string();
  const std::string* reason = request.Query("reason");
  const bool has_reason = reason != nullptr && !reason->empty();
  if (of_node) return NoteOf(std::string(storage::kNodeMaintenance) + (has_reason ? ": " + *reason : ""));
  return has_reason ? NoteOf(*reason) : "Maintenance mode is enabled for this service";
}

void MaintainService(const ConsulOptionsPtr& options, const HttpRequest& request, HttpReply reply) {
  if (auto refused = RefuseTenants(request)) return reply(*std::move(refused));
  const auto plan = [request,
                     note = MaintenanceNoteOf(request, /*of_node=*/false)](InstanceChanges& changes) {
    const ConsulInstances found = changes.lookup().InPath(changes.caller(), request);
    if (found.empty()) return UnknownConsulService(request.below);
    if (note.ok()) changes.Maintain(found[0], *note);
    return note.status();
  };
  const Caller caller = reply.caller();
  InstanceChanges::Run(options, caller, plan, ReplyToConsul(std::move(reply)));
}

// The node's record covers all present and later services. A caller who may not write it maintains each of
// the present ones instead.
absl::Status PlanNodeMaintenance(const ConsulOptionsPtr& options, const ConsulCaller& node,
                                 const std::string& note, InstanceChanges& changes) {
  const ConsulInstances services = changes.lookup().OfNode(node.node);
  if (absl::Status status = changes.lookup().CheckWrites(changes.caller(), services); !status.ok())
    return status;
  const ConsulInstances records = changes.lookup().RecordsOf(node.node);
  const bool writes_record = services.empty() ||
                             (!records.empty() && !NodeMaintenanceOf(records[0]).empty()) ||
                             options->allows(changes.caller(), NeedToWriteNode(node.node));
  const bool marks_each = !writes_record || changes.has_older_members();  // Those read only the marks.
  // An agent's file can have services of other namespaces too.
  options->registry->VisitNode("", node.node, [&](const Instance& service) {
    // Below level 15, the mark would replace a state.
    const bool is_out = changes.has_older_members() && service.set_state() != v1::INSTANCE_STATE_UNSPECIFIED;
    if (note.empty() ? IsInNodeMaintenance(service) : marks_each && !is_out)
      changes.Maintain(service, note, /*for_host=*/true);
    return true;
  });
  if (!writes_record) return absl::OkStatus();
  return changes.Amend({kConsulNodes, node.node, InstanceIdOf(node.node, "")},
                       [&](const ConsulInstances& known) {
                         Instance record = known.empty() ? InstanceOfNode(node) : OwnFieldsOf(known[0]);
                         SetNodeMaintenance(note, changes.caller().user(), &record);
                         return record;
                       });
}

void MaintainNode(const ConsulOptionsPtr& options, const HttpRequest& request, HttpReply reply) {
  const absl::StatusOr<std::string> note = MaintenanceNoteOf(request, /*of_node=*/true);
  if (!note.ok()) return reply(ConsulError(note.status()));
  if (!note->empty() && options->callers.IsHiddenByProxy(request))
    return reply(ConsulError(HiddenByProxyError("use agent/service/maintenance")));
  const Caller caller = reply.caller();
  InstanceChanges::Run(options, caller,
                       std::bind_front(PlanNodeMaintenance, options, options->callers.Of(request), *note),
                       ReplyToConsul(std::move(reply)));
}

}  // namespace

void AddMaintenanceRoutes(HttpRouter& router, const ConsulOptionsPtr& options) {
  router.Add("PUT", "/v1/agent/service/maintenance/*", Rule::kServiceWrite,
             std::bind_front(MaintainService, options));
  router.Add("PUT", "/v1/agent/maintenance", Rule::kServiceWrite, std::bind_front(MaintainNode, options));
}

}  // namespace cairn::server
