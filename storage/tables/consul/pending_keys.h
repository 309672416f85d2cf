// Keys as Consul sees them (value, flags, lock) while a transaction goes through its operations: each sees
// what those before it have left, and nothing is written until all of them have passed.
//
// Thread safety: none; the store's thread, during one call of Apply.
#ifndef CAIRN_STORAGE_TABLES_CONSUL_PENDING_KEYS_H_
#define CAIRN_STORAGE_TABLES_CONSUL_PENDING_KEYS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "proto/internal/consul.pb.h"
#include "storage/ports/tables.h"

namespace cairn::storage {

struct KeyEntry {
  std::shared_ptr<const std::string> value;
  uint64_t flags = 0;
  uint64_t lock_index = 0;
  std::string session;  // that holds it; empty: none
  int64_t create_index = 0;
  int64_t modify_index = 0;  // of value, flags or lock, whichever changed last
  int64_t lease = 0;         // of etcd's
};

class PendingKeys {
 public:
  explicit PendingKeys(TableTxn* txn) : txn_(txn) {}

  // nullptr: there is no such key. Valid until the next call.
  const KeyEntry* Find(std::string_view key);
  // Sets the indexes. An entry that is as the key was before changes nothing: then its indexes are the old
  // ones.
  const KeyEntry& Put(std::string_view key, KeyEntry entry);
  void Delete(std::string_view key);
  // The keys that begin with `prefix`, in order; nullopt: more than `max`, or stored values of more than
  // `max_bytes`.
  std::optional<std::vector<std::string>> Tree(std::string_view prefix, size_t max, size_t max_bytes);

  // To the tables. Once.
  void Write();

 private:
  struct Pending {
    std::optional<KeyEntry> before;  // as the tables have it, without the value
    std::optional<KeyEntry> now;
    bool deleted = false;  // at some time: what is there now is a new key
    bool changed = false;
  };

  Pending& Load(std::string_view key);
  KeyEntry EntryOf(std::string_view key, const TableValue& value);
  void WriteMark(const std::string& key, const Pending& pending);

  TableTxn* const txn_;
  std::map<std::string, Pending, std::less<>> keys_;
};

// What stands beside `key` is to go, because the key has gone. Does nothing where nothing stands.
void ForgetKeyMark(std::string_view key, TableTxn* txn);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_CONSUL_PENDING_KEYS_H_
