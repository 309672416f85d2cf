// An administrator's repairs: the deletion of a subtree, and a new ACL for it. Each step is short, so a large
// subtree takes several commands.
//
// Thread safety: as TableTxn.
#ifndef CAIRN_STORAGE_TABLES_ZOOKEEPER_REPAIR_RULES_H_
#define CAIRN_STORAGE_TABLES_ZOOKEEPER_REPAIR_RULES_H_

#include "proto/internal/zookeeper.pb.h"
#include "proto/internal/zookeeper_records.pb.h"
#include "storage/ports/tables.h"

namespace cairn::zookeeper {

void ApplyRepair(const internal::ZooKeeperCommand::Repair& repair, storage::TableTxn* txn,
                 internal::ZooKeeperResult* result);

}  // namespace cairn::zookeeper

#endif  // CAIRN_STORAGE_TABLES_ZOOKEEPER_REPAIR_RULES_H_
