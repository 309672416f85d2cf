#include "storage/tables/backups/backup_rules.h"

#include <algorithm>

#include "common/check.h"
#include "common/format_id.h"

namespace cairn::storage {
namespace {

std::string RunningBackupKey(uint64_t id) { return kRunningBackupTable + FormatId(id); }

void PutBackupRecords(const internal::BackupRecords& records, TableTxn* txn) {
  if (records.backups().empty()) {
    txn->Delete(Space::kSystem, kBackupRecordsKey);
  } else {
    txn->Put(Space::kSystem, kBackupRecordsKey, records.SerializeAsString(), 0);
  }
}

}  // namespace

internal::BackupRecords ParseBackupRecords(const std::optional<TableValue>& value) {
  internal::BackupRecords records;
  if (value.has_value()) {
    CAIRN_CHECK(records.ParseFromString(*value->bytes)) << "the list of backups does not parse";
  }
  return records;
}

ClientError ApplyBackupCommand(const internal::BackupCommand& command, TableTxn* txn) {
  internal::BackupRecords records = ParseBackupRecords(txn->Get(Space::kSystem, kBackupRecordsKey));
  auto& backups = *records.mutable_backups();
  const uint64_t id = command.has_start() ? command.start().id() : command.end();
  const auto known = std::find_if(backups.begin(), backups.end(),
                                  [id](const internal::BackupRecord& backup) { return backup.id() == id; });
  const std::string key = RunningBackupKey(id);
  if (known != backups.end()) {
    if (known->lease() != 0) {
      txn->Delete(Space::kSystem, key);
      txn->EndLease(known->lease());
    }
    backups.erase(known);
  } else if (!command.has_start()) {
    return ClientError::kOk;
  } else if (backups.size() >= kMaxBackupRecords) {
    return ClientError::kTooManyRequests;
  }
  if (command.has_start()) {
    internal::BackupRecord& backup = *backups.Add();
    backup = command.start();
    backup.set_lease(txn->GrantLease(backup.warn_after_s()));
    txn->Put(Space::kSystem, key, "", backup.lease());
  }
  PutBackupRecords(records, txn);
  return ClientError::kOk;
}

void ExpireBackups(std::span<const std::string> keys, TableTxn* txn) {
  internal::BackupRecords records = ParseBackupRecords(txn->Get(Space::kSystem, kBackupRecordsKey));
  for (const std::string& key : keys) {
    txn->Delete(Space::kSystem, key);
    for (internal::BackupRecord& backup : *records.mutable_backups()) {
      if (RunningBackupKey(backup.id()) == key) backup.set_lease(0);
    }
  }
  PutBackupRecords(records, txn);
}

void NeedsOf(const internal::BackupCommand& /*command*/, NeedVisitor visit) {
  visit({.kind = Need::Kind::kContinuousBackup, .right = internal::CLUSTER_BACKUP});
}

// The list is small, and a backup must be able to start while the cluster is full.
uint64_t SpaceCost(const internal::BackupCommand& /*command*/) { return 0; }

}  // namespace cairn::storage
