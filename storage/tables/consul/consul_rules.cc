#include "storage/tables/consul/consul_rules.h"

#include <algorithm>

#include "common/check.h"
#include "storage/tables/consul/kv_rules.h"
#include "storage/tables/consul/session_rules.h"

namespace cairn::storage {

using cairn::internal::ConsulCommand;
using cairn::internal::ConsulResult;

ConsulResult ApplyConsulCommand(const ConsulCommand& command, TableTxn* txn) {
  switch (command.change_case()) {
    case ConsulCommand::kTxn:
      return ApplyConsulTxn(command.txn(), txn);
    case ConsulCommand::kCreateSession:
      return CreateConsulSession(command.create_session(), txn);
    case ConsulCommand::kEndSession:
      EndConsulSession(command.end_session().id(), txn);
      return {};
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

}  // namespace cairn::storage
