// What Consul's commands do to keys, locks and sessions: pure functions of the tables, so that all members
// agree.
//
// A command that fails changes nothing, and says why in its result.
//
// Thread safety: none; the store's thread, while it applies.
#ifndef CAIRN_STORAGE_TABLES_CONSUL_CONSUL_RULES_H_
#define CAIRN_STORAGE_TABLES_CONSUL_CONSUL_RULES_H_

#include <string_view>

#include "proto/internal/command.pb.h"
#include "proto/internal/consul.pb.h"
#include "storage/ports/need.h"
#include "storage/ports/tables.h"

namespace cairn::storage {

// `user` is the command's actor, and empty without a login.
cairn::internal::ConsulResult ApplyConsulCommand(const cairn::internal::ConsulCommand& command, TableTxn* txn,
                                                 std::string_view user = {});

// Whether it takes space: what only reads, ends or deletes has to go through on a full disk, too.
bool TakesSpace(const cairn::internal::ConsulCommand& command);

// TableCommand describes both functions.
void NeedsOf(const internal::ConsulCommand& command, NeedVisitor visit);
uint64_t SpaceCost(const internal::ConsulCommand& command);

// Returns the command for the log.
internal::Command CommandOf(const internal::ConsulCommand& part);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_CONSUL_CONSUL_RULES_H_
