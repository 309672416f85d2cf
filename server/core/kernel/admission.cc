#include "server/core/kernel/admission.h"

#include <algorithm>
#include <memory>

#include "storage/tables/all/all_tables.h"

namespace cairn::server {
namespace {

uint64_t CostOf(const etcdserverpb::PutRequest& put) {
  return storage::kPutOverhead + put.key().size() + put.value().size();
}

uint64_t CostOf(const etcdserverpb::TxnRequest& txn) {
  const auto branch = [](const auto& ops) {
    uint64_t sum = 0;
    for (const etcdserverpb::RequestOp& op : ops) {
      if (op.has_request_put()) sum += CostOf(op.request_put());
      if (op.has_request_txn()) sum += CostOf(op.request_txn());
    }
    return sum;
  };
  return std::max(branch(txn.success()), branch(txn.failure()));
}

}  // namespace

uint64_t SpaceCost(const internal::Command& command) {
  using internal::Command;
  if (command.has_put()) return CostOf(command.put());
  switch (command.request_case()) {
    case Command::kTxn:
      return CostOf(command.txn());
    case Command::kLeaseGrant:
      return storage::kLeaseOverhead;
    // These commands free space or keep the cluster manageable, so a full member must accept them.
    case Command::kDeleteRange:
    case Command::kCompact:
    case Command::kLeaseRevoke:
    case Command::kLeaseExpire:
    case Command::kLeaseCheckpoint:
    case Command::kMemberAttributes:
    case Command::kMemberChange:
    case Command::kMemberStarted:
    case Command::kMemberSeen:
    case Command::kClusterFounding:
    case Command::kAlarmChange:
    case Command::kRaiseLevel:
    case Command::kAuth:
    case Command::REQUEST_NOT_SET:
      return 0;
    default:
      const std::unique_ptr<storage::TableCommand> table = storage::ParseTableCommand(command);
      return table != nullptr ? table->Cost() : storage::kPutOverhead + command.ByteSizeLong();
  }
}

}  // namespace cairn::server
