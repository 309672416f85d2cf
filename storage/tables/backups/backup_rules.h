// The continuous backups that the cluster knows. Each running backup renews a lease. The backup counts as
// stopped when that lease expires, so every member gives the same answer, also after a restart.
//
// Thread safety: none; the store's thread, while it applies.
#ifndef CAIRN_STORAGE_TABLES_BACKUPS_BACKUP_RULES_H_
#define CAIRN_STORAGE_TABLES_BACKUPS_BACKUP_RULES_H_

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "proto/errors.h"
#include "proto/internal/backup.pb.h"
#include "proto/internal/command.pb.h"
#include "storage/ports/need.h"
#include "storage/ports/tables.h"

namespace cairn::storage {

inline constexpr std::string_view kBackupRecordsKey = "B";
inline constexpr char kRunningBackupTable = 'b';
inline constexpr int kMaxBackupRecords = 64;

// `value` is the record at kBackupRecordsKey.
internal::BackupRecords ParseBackupRecords(const std::optional<TableValue>& value);

// Returns kTooManyRequests if the list is full.
ClientError ApplyBackupCommand(const internal::BackupCommand& command, TableTxn* txn);

// table_rules.h describes these functions.
void ExpireBackups(std::span<const std::string> keys, TableTxn* txn);
void NeedsOf(const internal::BackupCommand& command, NeedVisitor visit);
uint64_t SpaceCost(const internal::BackupCommand& command);

// Returns the command for the log.
internal::Command CommandOf(const internal::BackupCommand& part);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_BACKUPS_BACKUP_RULES_H_
