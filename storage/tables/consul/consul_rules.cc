#include "storage/tables/consul/consul_rules.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "storage/tables/consul/kv_rules.h"
#include "storage/tables/consul/session_rules.h"
#include "storage/tables/shared/table_rules.h"

namespace cairn::storage {

using cairn::internal::ConsulCommand;
using cairn::internal::ConsulResult;

namespace {

Need NeedOfConsulOp(const internal::ConsulOp& op) {
  switch (op.verb()) {
    case internal::CONSUL_VERB_GET:
    case internal::CONSUL_VERB_GET_OR_EMPTY:
    case internal::CONSUL_VERB_CHECK_INDEX:
    case internal::CONSUL_VERB_CHECK_SESSION:
    case internal::CONSUL_VERB_CHECK_NOT_EXISTS:
      return {Need::Kind::kRead, op.key()};
    case internal::CONSUL_VERB_GET_TREE:
      return {Need::Kind::kReadPrefix, op.key()};
    case internal::CONSUL_VERB_DELETE_TREE:
      return {Need::Kind::kWritePrefix, op.key()};
    default:
      return {Need::Kind::kWrite, op.key()};
  }
}

// A revision is never used twice, so a fence that has ended never counts again.
ConsulResult RaiseFence(const std::string& agent, TableTxn* txn) {
  constexpr int64_t kFenceLastsS = int64_t{24} * 3600;  // An agent that writes later raises it again.
  txn->ChangeEach(Space::kSystem, FenceKeyOf(agent + "/"), [txn](const std::string& key) {
    const int64_t lease = txn->Get(Space::kSystem, key).value_or(TableValue()).lease;
    txn->Delete(Space::kSystem, key);
    txn->EndLease(lease);
  });
  ConsulResult result;
  result.set_fence(absl::StrCat(agent, "/", txn->revision().value()));
  txn->Put(Space::kSystem, FenceKeyOf(result.fence()), "", txn->GrantLease(kFenceLastsS));
  return result;
}

}  // namespace

ConsulResult ApplyConsulCommand(const ConsulCommand& command, TableTxn* txn, std::string_view user) {
  switch (command.change_case()) {
    case ConsulCommand::kTxn:
      return ApplyConsulTxn(command.txn(), txn);
    case ConsulCommand::kCreateSession:
      return CreateConsulSession(command.create_session(), user, txn);
    case ConsulCommand::kEndSession:
      EndConsulSession(command.end_session().id(), txn);
      return {};
    case ConsulCommand::kRaiseFence:
      return RaiseFence(command.raise_fence().agent(), txn);
    case ConsulCommand::CHANGE_NOT_SET:
      break;
  }
  CAIRN_CHECK(false) << "a command of Consul's is of an unknown kind";
  return {};
}

bool TakesSpace(const ConsulCommand& command) {
  if (command.has_create_session()) return true;
  return std::any_of(command.txn().ops().begin(), command.txn().ops().end(), [](const auto& op) {
    return op.verb() == cairn::internal::CONSUL_VERB_SET || op.verb() == cairn::internal::CONSUL_VERB_CAS ||
           op.verb() == cairn::internal::CONSUL_VERB_LOCK;
  });
}

void NeedsOf(const internal::ConsulCommand& command, NeedVisitor visit) {
  visit({Need::Kind::kEverythingBeforeGrants});
  for (const internal::ConsulOp& op : command.txn().ops()) {
    visit(NeedOfConsulOp(op));
    if (op.verb() == internal::CONSUL_VERB_LOCK) visit({Need::Kind::kLockWithSession, op.session()});
  }
  if (command.txn().ops().empty()) visit({Need::Kind::kLogin});
  if (command.has_end_session()) visit({Need::Kind::kEndSession, command.end_session().id()});
}

uint64_t SpaceCost(const internal::ConsulCommand& command) {
  if (!TakesSpace(command)) return 0;
  if (command.has_create_session())
    return kPutOverhead + kLeaseOverhead + command.create_session().ByteSizeLong();
  uint64_t sum = 0;
  for (const internal::ConsulOp& op : command.txn().ops()) {
    sum += kPutOverhead + op.key().size() + op.value().size();
  }
  return sum;
}

}  // namespace cairn::storage
