// The rules of all replicated tables. A new table needs one entry in all_tables.cc, and no change of the
// store.
#ifndef CAIRN_STORAGE_TABLES_ALL_ALL_TABLES_H_
#define CAIRN_STORAGE_TABLES_ALL_ALL_TABLES_H_

#include <span>
#include <string>
#include <string_view>

#include "proto/errors.h"
#include "proto/internal/command.pb.h"
#include "storage/ports/tables.h"

namespace cairn::storage {

struct TableRules {
  internal::Command::RequestCase command;
  // Appends the result to `body`, which is null if nobody waits for it.
  ClientError (*apply)(const internal::Command& command, TableTxn* txn, std::string* body);
  // True if the NOSPACE alarm refuses the command.
  bool (*takes_space)(const internal::Command& command);
  // The first bytes of the keys that these rules attach to leases.
  std::string leased_tables = {};
  // Called with the keys of a lease that has ended. A lease holds keys of one TableRules only.
  void (*expire)(std::span<const std::string> keys, TableTxn* txn) = nullptr;
  // After apply or expire, on_changed is called for each changed key that begins with followed_table.
  char followed_table = 0;
  void (*on_changed)(std::string_view key, TableTxn* txn) = nullptr;
};

// Both return null if no rules match.
const TableRules* RulesOf(const internal::Command& command);
const TableRules* RulesOfLeasedKey(std::string_view key);

// Removes what the tables know about a key of etcd's space. Grants and ends no leases.
void OnEtcdKeyDeleted(std::string_view key, TableTxn* txn);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_ALL_ALL_TABLES_H_
