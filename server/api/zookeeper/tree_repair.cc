#include "server/api/zookeeper/tree_repair.h"

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/zookeeper/messages.h"
#include "common/zookeeper/paths.h"
#include "server/api/shared/service_door.h"
#include "server/core/kernel/client_status.h"
#include "storage/ports/need_text.h"
#include "storage/tables/zookeeper/node_access.h"
#include "storage/tables/zookeeper/records.h"
#include "storage/tables/zookeeper/zookeeper_rules.h"

namespace cairn::zookeeper {
namespace {

using RepairRequest = v1::RepairZooKeeperTreeRequest;

// Returns an empty text for a valid request.
std::string FaultOfRepair(const RepairRequest& request) {
  const bool deletes = request.action() == RepairRequest::ACTION_DELETE;
  const std::string path = storage::QuoteName(request.path());
  if (!deletes && request.action() != RepairRequest::ACTION_SET_ACL)
    return "a repair needs an action, such as ACTION_DELETE";
  if (!IsValidPath(request.path())) return path + " is not a valid path: write it like /kafka/brokers";
  if (IsWithin(request.path(), kReservedPath) || (deletes && request.path() == kRootPath))
    return path + " belongs to the server: name a node of a client";
  if (deletes) return request.acl().empty() ? "" : "a deletion takes no ACL";
  size_t spare_bytes = 0;
  if (StoredAcl(EncodedAclOf(request.acl()), Identities(), &spare_bytes).has_value()) return "";
  return "the ACL is empty or invalid: use the ids world:anyone, digest:USER:HASH, ip:ADDRESS or "
         "x509:SUBJECT";
}

void AnswerRepair(rpc::Call& call, const std::string& path, const storage::Result& applied) {
  if (applied.error != ClientError::kOk) return server::Fail(call, server::ServiceStatusOf(applied.error));
  internal::ZooKeeperResult result;
  if (!result.ParseFromString(applied.body))
    return server::Fail(call, server::StatusOf(ClientError::kAnswerDamaged));
  switch (result.status()) {
    case internal::ZooKeeperResult::NO_NODE:
      return call.Finish(GrpcCode::kNotFound, "zookeeper: there is no node " + storage::QuoteName(path));
    case internal::ZooKeeperResult::NOT_EMPTY:
      return call.Finish(GrpcCode::kFailedPrecondition, absl::StrCat("zookeeper: ", storage::QuoteName(path),
                                                                     " has children: delete it recursively"));
    case internal::ZooKeeperResult::IMPORTING:
      return call.Finish(GrpcCode::kFailedPrecondition,
                         "zookeeper: an import is unfinished: let `cairn zookeeper import` end, or abort it");
    default:
      break;
  }
  v1::RepairZooKeeperTreeResponse response;
  response.set_nodes(result.repaired_nodes());
  response.set_last_path(result.path());
  call.Respond(response);
}

}  // namespace

void RunRepairStep(const server::ApiContext& context, const rpc::CallPtr& call,
                   const RepairRequest& request) {
  if (const std::string fault = FaultOfRepair(request); !fault.empty())
    return call->Finish(GrpcCode::kInvalidArgument, "zookeeper: " + fault);
  internal::ZooKeeperCommand command;
  internal::ZooKeeperCommand::Repair& repair = *command.mutable_repair();
  repair.set_path(request.path());
  repair.set_recursive(request.recursive());
  repair.set_after(request.after());
  if (request.action() == RepairRequest::ACTION_SET_ACL) repair.set_acl(EncodedAclOf(request.acl()));
  context.kernel.Propose(
      call->caller(), storage::CommandOf(command),
      [call, path = request.path()](storage::Result&& applied) { AnswerRepair(*call, path, applied); });
}

}  // namespace cairn::zookeeper
