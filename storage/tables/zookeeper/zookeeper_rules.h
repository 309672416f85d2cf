// Applies the log commands of ZooKeeper's table: sessions, requests and sweeps.
//
// A session is a lease of the store's own, which holds the session's record and its ephemeral nodes.
//
// Thread safety: as TableTxn.
#ifndef CAIRN_STORAGE_TABLES_ZOOKEEPER_ZOOKEEPER_RULES_H_
#define CAIRN_STORAGE_TABLES_ZOOKEEPER_ZOOKEEPER_RULES_H_

#include <cstdint>
#include <span>
#include <string>

#include "proto/internal/command.pb.h"
#include "proto/internal/zookeeper.pb.h"
#include "proto/internal/zookeeper_records.pb.h"
#include "storage/ports/need.h"
#include "storage/ports/tables.h"

namespace cairn::storage {

// `result` is null if nobody waits for it. The reads of the command then do not run.
void ApplyZooKeeperCommand(const internal::ZooKeeperCommand& command, TableTxn* txn,
                           internal::ZooKeeperResult* result);

// Ends a session. `keys` are all keys of its lease.
void ExpireZooKeeperSession(std::span<const std::string> keys, TableTxn* txn);

// Sessions and sweeps are a member's own work. The API checks the grants of the reads in a command.
void NeedsOf(const internal::ZooKeeperCommand& command, NeedVisitor visit);
// Sessions and deletions cost nothing, so clients can free space under the NOSPACE alarm.
uint64_t SpaceCost(const internal::ZooKeeperCommand& command);

// Returns the command for the log.
internal::Command CommandOf(const internal::ZooKeeperCommand& part);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_ZOOKEEPER_ZOOKEEPER_RULES_H_
