// Commands of Consul's door, short to write.
#ifndef CAIRN_TESTS_UNIT_STORAGE_TABLES_CONSUL_CONSUL_COMMANDS_H_
#define CAIRN_TESTS_UNIT_STORAGE_TABLES_CONSUL_CONSUL_COMMANDS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "proto/internal/command.pb.h"
#include "storage/tables/consul/consul_rules.h"

namespace cairn::storage {

using cairn::internal::ConsulCommand;
using cairn::internal::ConsulOp;
using cairn::internal::ConsulVerb;

inline ConsulOp Op(ConsulVerb verb, const std::string& key, const std::string& value = "") {
  ConsulOp op;
  op.set_verb(verb);
  op.set_key(key);
  op.set_value(value);
  return op;
}
inline ConsulOp SetOp(const std::string& key, const std::string& value, uint64_t flags = 0) {
  ConsulOp op = Op(internal::CONSUL_VERB_SET, key, value);
  op.set_flags(flags);
  return op;
}
inline ConsulOp IndexOp(ConsulVerb verb, const std::string& key, uint64_t index,
                        const std::string& value = "") {
  ConsulOp op = Op(verb, key, value);
  op.set_index(index);
  return op;
}
inline ConsulOp SessionOp(ConsulVerb verb, const std::string& key, const std::string& session,
                          const std::string& value = "") {
  ConsulOp op = Op(verb, key, value);
  op.set_session(session);
  return op;
}
inline ConsulOp LockOp(const std::string& key, const std::string& session, const std::string& value = "") {
  return SessionOp(internal::CONSUL_VERB_LOCK, key, session, value);
}
inline ConsulOp UnlockOp(const std::string& key, const std::string& session, const std::string& value = "") {
  return SessionOp(internal::CONSUL_VERB_UNLOCK, key, session, value);
}

inline ConsulCommand TxnOf(const std::vector<ConsulOp>& ops) {
  ConsulCommand command;
  for (const ConsulOp& op : ops) *command.mutable_txn()->add_ops() = op;
  return command;
}

struct SessionSpec {
  uint32_t ttl_s = 0;
  uint32_t lock_delay_s = 0;
  bool delete_keys = false;
  std::string instance = {};  // of service "web" (registry_commands.h) whose check it has; empty: none
};
inline ConsulCommand CreateSessionCommand(const std::string& id, const SessionSpec& spec = {}) {
  ConsulCommand command;
  command.mutable_create_session()->set_id(id);
  internal::ConsulSession* session = command.mutable_create_session()->mutable_session();
  session->set_node("n1");
  session->set_ttl_s(spec.ttl_s);
  session->set_lock_delay_ns(uint64_t{spec.lock_delay_s} * 1'000'000'000);
  session->set_delete_keys(spec.delete_keys);
  if (!spec.instance.empty()) {
    internal::ConsulSessionInstance* instance = session->add_instances();
    instance->set_namespace_("default");
    instance->set_service("web");
    instance->set_id(spec.instance);
    instance->set_check("service:" + spec.instance);
  }
  return command;
}
inline ConsulCommand EndSessionCommand(const std::string& id) {
  ConsulCommand command;
  command.mutable_end_session()->set_id(id);
  return command;
}

inline cairn::internal::Command Replicated(const ConsulCommand& command) { return CommandOf(command); }

}  // namespace cairn::storage

#endif  // CAIRN_TESTS_UNIT_STORAGE_TABLES_CONSUL_CONSUL_COMMANDS_H_
