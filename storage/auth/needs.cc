#include "storage/auth/needs.h"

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

void NeedsOfRegistry(const internal::RegistryCommand& command, NeedVisitor visit) {
  const auto writes = [visit](const internal::InstanceKey& key) {
    visit(Need::Service(internal::SERVICE_WRITE, key.namespace_(), key.service()));
  };
  switch (command.change_case()) {
    case internal::RegistryCommand::kRegister:
      return writes(command.register_().key());
    case internal::RegistryCommand::kDeregister:
      return writes(command.deregister().key());
    case internal::RegistryCommand::kDrain:
      return writes(command.drain().key());
    case internal::RegistryCommand::kSetStatus:
      return writes(command.set_status().key());
    case internal::RegistryCommand::kReport:
      return writes(command.report().key());
    case internal::RegistryCommand::kCheckResult:
    case internal::RegistryCommand::kHealthPlan:
    case internal::RegistryCommand::CHANGE_NOT_SET:
      return visit({kEverything});
  }
}

// The service checks the new parents of a release, because only the state knows which parents are new.
void NeedsOfConfig(const internal::ConfigCommand& command, NeedVisitor visit) {
  const auto needs = [&](internal::Right right) { visit(Need::Config(right, command.namespace_())); };
  switch (command.change_case()) {
    case internal::ConfigCommand::kEditDraft:
    case internal::ConfigCommand::kDiscardDraft:
      return needs(internal::CONFIG_DRAFT);
    case internal::ConfigCommand::kPublish:
      needs(internal::CONFIG_PUBLISH);
      if (!command.publish().plan().empty() || command.publish().steps() != 0 ||
          command.publish().abort_rollout())
        needs(internal::CONFIG_ROLLOUT);
      if (command.publish().forced()) needs(internal::CONFIG_APPROVE);
      return;
    case internal::ConfigCommand::kMoveRollout:
      return needs(internal::CONFIG_ROLLOUT);
    case internal::ConfigCommand::kDeleteNamespace:
      if (command.delete_namespace().abort_rollout()) needs(internal::CONFIG_ROLLOUT);
      return needs(internal::CONFIG_APPROVE);
    case internal::ConfigCommand::kSetRetention:
      return needs(internal::CONFIG_APPROVE);
    case internal::ConfigCommand::kTotals:
    case internal::ConfigCommand::kSweep:
    case internal::ConfigCommand::CHANGE_NOT_SET:
      return visit({kEverything});
  }
}

Need NeedOfConsulOp(const internal::ConsulOp& op) {
  switch (op.verb()) {
    case internal::CONSUL_VERB_GET:
    case internal::CONSUL_VERB_GET_OR_EMPTY:
    case internal::CONSUL_VERB_CHECK_INDEX:
    case internal::CONSUL_VERB_CHECK_SESSION:
    case internal::CONSUL_VERB_CHECK_NOT_EXISTS:
      return {kRead, op.key()};
    case internal::CONSUL_VERB_GET_TREE:
      return {kReadPrefix, op.key()};
    case internal::CONSUL_VERB_DELETE_TREE:
      return {kWritePrefix, op.key()};
    default:
      return {kWrite, op.key()};
  }
}

void NeedsOfConsul(const internal::ConsulCommand& command, NeedVisitor visit) {
  visit({kEverythingBeforeGrants});
  for (const internal::ConsulOp& op : command.txn().ops()) visit(NeedOfConsulOp(op));
  if (command.txn().ops().empty()) visit({kLogin});
  if (command.has_end_session()) visit({kWriteSessionKeys, command.end_session().id()});
}

// The answer to a write shows the former node, so a write also reads.
void NeedsOfV2(const internal::V2Command& command, NeedVisitor visit) {
  visit({kEverythingBeforeGrants});
  NeedsOf(V2PathUse{command.path(), /*writes=*/true}, visit);
  NeedsOf(V2PathUse{command.path(), /*writes=*/false}, visit);
}

}  // namespace

void NeedsOf(const V2PathUse& use, NeedVisitor visit) {
  const bool is_root = use.path.ends_with('/');
  if (!is_root) visit({use.writes ? kWrite : kRead, use.path});
  const std::string below = std::string(use.path).append(is_root ? "" : "/");
  visit({use.writes ? kWritePrefix : kReadPrefix, below});
}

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

// The switch has no default, so the compiler asks for the needs of each new command.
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
    case Command::kRegistry:
      return NeedsOfRegistry(command.registry(), visit);
    case Command::kConfig:
      return NeedsOfConfig(command.config(), visit);
    case Command::kConsul:
      return NeedsOfConsul(command.consul(), visit);
    case Command::kV2:
      return NeedsOfV2(command.v2(), visit);
    case Command::kAuth:
      return visit({command.auth().has_add_token() || command.auth().has_reset_root() ? kMember : kRoot});
    case Command::kLeaseExpire:
    case Command::kLeaseCheckpoint:
    case Command::kMemberAttributes:
    case Command::kMemberSeen:
    case Command::kMemberStarted:
    case Command::kClusterFounding:
    case Command::kRaiseLevel:
    case Command::REQUEST_NOT_SET:
      return visit({kMember});
  }
}

}  // namespace cairn::storage
