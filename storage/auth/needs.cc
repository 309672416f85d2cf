#include "storage/auth/needs.h"

#include <memory>

#include "storage/tables/all/all_tables.h"

namespace cairn::storage {
namespace {

using enum Need::Kind;

void NeedsOfPut(const etcdserverpb::PutRequest& put, NeedVisitor visit) {
  visit({kWrite, put.key()});
  if (put.lease() != 0) visit({.kind = kWriteLeaseKeys, .lease = put.lease()});
  if (put.prev_kv()) visit({kRead, put.key()});
}

void NeedsOfDeletion(const etcdserverpb::DeleteRangeRequest& deletion, NeedVisitor visit) {
  visit({kWrite, deletion.key(), deletion.range_end()});
  if (deletion.prev_kv()) visit({kRead, deletion.key(), deletion.range_end()});
}

void NeedsOfParts(const etcdserverpb::TxnRequest& txn, NeedVisitor visit) {
  for (const etcdserverpb::Compare& compare : txn.compare())
    visit({kRead, compare.key(), compare.range_end()});
  for (const auto* branch : {&txn.success(), &txn.failure()}) {
    for (const etcdserverpb::RequestOp& op : *branch) {
      switch (op.request_case()) {
        case etcdserverpb::RequestOp::kRequestRange:
          NeedsOf(op.request_range(), visit);
          break;
        case etcdserverpb::RequestOp::kRequestPut:
          NeedsOfPut(op.request_put(), visit);
          break;
        case etcdserverpb::RequestOp::kRequestDeleteRange:
          NeedsOfDeletion(op.request_delete_range(), visit);
          break;
        case etcdserverpb::RequestOp::kRequestTxn:
          NeedsOfParts(op.request_txn(), visit);
          break;
        case etcdserverpb::RequestOp::REQUEST_NOT_SET:
          break;
      }
    }
  }
}

}  // namespace

void NeedsOf(const etcdserverpb::RangeRequest& range, NeedVisitor visit) {
  visit({kRead, range.key(), range.range_end()});
}

void NeedsOf(const etcdserverpb::TxnRequest& txn, NeedVisitor visit) {
  bool names_a_key = false;
  NeedsOfParts(txn, [&](const Need& need) {
    names_a_key = true;
    visit(need);
  });
  // Otherwise strangers could fill the log with empty transactions.
  if (!names_a_key) visit({kLogin});
}

void NeedsOf(const LeaseUse& use, NeedVisitor visit) {
  visit({kLogin});
  visit({.kind = kWriteLeaseKeys, .lease = use.id});
}

void NeedsOf(const internal::Command& command, NeedVisitor visit) {
  using internal::Command;
  switch (command.request_case()) {
    case Command::kPut:
      return NeedsOfPut(command.put(), visit);
    case Command::kDeleteRange:
      return NeedsOfDeletion(command.delete_range(), visit);
    case Command::kTxn:
      return NeedsOf(command.txn(), visit);
    case Command::kLeaseGrant:
      return visit({kLogin});
    case Command::kLeaseRevoke:
      return NeedsOf(LeaseUse{command.lease_revoke().id()}, visit);
    case Command::kCompact:
    case Command::kMemberChange:
    case Command::kAlarmChange:
      return visit(Need::Cluster(internal::CLUSTER_OPERATE));
    case Command::kAuth: {
      const internal::AuthCommand& auth = command.auth();
      return visit(
          {auth.has_add_token() || auth.has_reset_root() || auth.has_set_issuer_keys() ? kMember : kRoot});
    }
    case Command::kLeaseExpire:
    case Command::kLeaseCheckpoint:
    case Command::kMemberAttributes:
    case Command::kMemberSeen:
    case Command::kMemberStarted:
    case Command::kClusterFounding:
    case Command::kRaiseLevel:
    case Command::REQUEST_NOT_SET:
      return visit({kMember});
    default:
      const std::unique_ptr<TableCommand> table = ParseTableCommand(command);
      return table == nullptr ? visit({kRoot}) : NeedsOf(*table, visit);
  }
}

}  // namespace cairn::storage
