#include "server/api/zookeeper/tree_import.h"

#include <string>
#include <utility>

#include "common/zookeeper/messages.h"
#include "common/zookeeper/paths.h"
#include "server/api/shared/service_door.h"
#include "server/core/kernel/client_status.h"
#include "storage/tables/zookeeper/records.h"
#include "storage/tables/zookeeper/zookeeper_rules.h"

namespace cairn::zookeeper {
namespace {

using StepRequest = v1::ImportZooKeeperTreeRequest;
using StepResponse = v1::ImportZooKeeperTreeResponse;
using StepCommand = internal::ZooKeeperCommand::Import;

constexpr uint64_t kReservedNodes = 3;  // /zookeeper and its two children

void AnswerStep(const server::ApiContext& context, rpc::Call& call, StepResponse::Result result,
                const std::string& path = "") {
  StepResponse response;
  response.set_result(result);
  response.set_path(path);
  response.set_max_request_bytes(context.options.max_request_bytes);
  call.Respond(response);
}

StepResponse::Result ResultOfStep(const internal::ZooKeeperResult& result) {
  switch (result.status()) {
    case internal::ZooKeeperResult::OK:
      return StepResponse::RESULT_OK;
    case internal::ZooKeeperResult::NOT_EMPTY:
      return StepResponse::RESULT_NOT_EMPTY;
    case internal::ZooKeeperResult::HAS_SESSIONS:
      return StepResponse::RESULT_HAS_SESSIONS;
    case internal::ZooKeeperResult::BAD_NODE:
      return StepResponse::RESULT_BAD_NODE;
    default:
      return StepResponse::RESULT_NO_SUCH_IMPORT;
  }
}

void ProposeStep(const server::ApiContext& context, const rpc::CallPtr& call, StepCommand::Step step,
                 const StepRequest& request) {
  internal::ZooKeeperCommand command;
  StepCommand* change = command.mutable_import();
  change->set_step(step);
  change->set_id(request.id());
  change->set_last_zxid(request.last_zxid());
  for (const v1::ZooKeeperNode& node : request.nodes()) {
    StepCommand::Node* copy = change->add_nodes();
    copy->set_path(node.path());
    copy->set_data(node.data());
    copy->set_null_data(node.null_data());
    copy->set_acl(EncodedAclOf(node.acl()));
    JuteWriter stat(copy->mutable_stat());
    WriteStat(StatOfMessage(node.stat()), stat);
  }
  // A repeated command stops at its first node, which exists. FINISH counts the nodes, and so finds a command
  // that has stopped there for another reason.
  std::string first = request.is_retry() && !request.nodes().empty() ? request.nodes(0).path() : "";
  context.kernel.Propose(call->caller(), storage::CommandOf(command),
                         [&context, call, first = std::move(first)](storage::Result&& applied) {
                           if (applied.error == ClientError::kQuotaExceeded)
                             return server::Fail(*call, absl::ResourceExhaustedError(applied.body));
                           if (applied.error != ClientError::kOk)
                             return server::Fail(*call, server::ServiceStatusOf(applied.error));
                           internal::ZooKeeperResult result;
                           if (!result.ParseFromString(applied.body))
                             return server::Fail(*call, server::StatusOf(ClientError::kAnswerDamaged));
                           if (!first.empty() && result.path() == first) result.Clear();
                           AnswerStep(context, *call, ResultOfStep(result), result.path());
                         });
}

// TAKE_OVER and FINISH have conditions that the table does not check. Runs after a barrier.
void CheckAndProposeStep(const server::ApiContext& context, const rpc::CallPtr& call,
                         const StepRequest& request) {
  MetaRecord meta;
  uint64_t count = 0;
  const auto read = [&](storage::TableReader& tables) {
    meta = FindMeta(tables);
    count = CountDescendants(tables, kRootPath) - kReservedNodes;
  };
  if (!context.kernel.ReadTables(call->caller(), read, /*wake=*/nullptr).ok())
    return server::Fail(*call, server::StatusOf(ClientError::kAnswerDamaged));
  if (request.step() == StepRequest::STEP_TAKE_OVER) {
    if (meta.import_id() == 0) return AnswerStep(context, *call, StepResponse::RESULT_NO_SUCH_IMPORT);
    return ProposeStep(context, call, StepCommand::BEGIN, request);
  }
  const bool is_whole = count == request.node_count();
  if (meta.import_id() == request.id()) {
    if (!is_whole) return AnswerStep(context, *call, StepResponse::RESULT_WRONG_COUNT);
    return ProposeStep(context, call, StepCommand::FINISH, request);
  }
  const int64_t zxid = context.kernel.store_status().revision().value() + meta.zxid_base();
  const bool was_done = request.is_retry() && meta.import_id() == 0 && is_whole && zxid > request.last_zxid();
  AnswerStep(context, *call, was_done ? StepResponse::RESULT_OK : StepResponse::RESULT_NO_SUCH_IMPORT);
}

}  // namespace

void RunImportStep(const server::ApiContext& context, const rpc::CallPtr& call, const StepRequest& request) {
  if (request.id() == 0 || (request.step() != StepRequest::STEP_NODES && !request.nodes().empty())) {
    return call->Finish(GrpcCode::kInvalidArgument,
                        "zookeeper: each step of an import needs an id, and only STEP_NODES has nodes");
  }
  switch (request.step()) {
    case StepRequest::STEP_BEGIN:
      return ProposeStep(context, call, StepCommand::BEGIN, request);
    case StepRequest::STEP_CLEAR:
      return ProposeStep(context, call, StepCommand::CLEAR, request);
    case StepRequest::STEP_NODES:
      return ProposeStep(context, call, StepCommand::NODES, request);
    case StepRequest::STEP_ABORT:
      return ProposeStep(context, call, StepCommand::ABORT, request);
    case StepRequest::STEP_TAKE_OVER:
    case StepRequest::STEP_FINISH:
      return context.kernel.LinearizableBarrier(call->caller(), [&context, call, request](ClientError error) {
        error == ClientError::kOk ? CheckAndProposeStep(context, call, request)
                                  : server::Fail(*call, server::ServiceStatusOf(error));
      });
    default:
      return call->Finish(GrpcCode::kInvalidArgument,
                          "zookeeper: an import needs a step, such as STEP_BEGIN");
  }
}

}  // namespace cairn::zookeeper
