// What the rules of a replicated table (registry, Consul's locks, …) may do while their command is applied:
// read and write records, by default all in one revision.
//
// Thread safety: none; the store's thread, during one call of Apply.
#ifndef CAIRN_STORAGE_PORTS_TABLES_H_
#define CAIRN_STORAGE_PORTS_TABLES_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/ports/change_note.h"
#include "storage/ports/level.h"
#include "storage/ports/types.h"

namespace cairn::storage {

// Whose keys. Revisions, log, watches, compaction, snapshots and backups are common to all spaces.
enum class Space : uint8_t {
  kEtcd = 0,    // what clients of etcd's API see
  kSystem = 1,  // tables of the server's own; the first byte of a key names the table
};

// etcd's estimates of the bytes that a record takes beyond its key and value, and that a lease takes.
inline constexpr uint64_t kPutOverhead = 256;
inline constexpr uint64_t kLeaseOverhead = 64;

struct TableValue {
  std::shared_ptr<const std::string> bytes;
  Revision create_revision;
  Revision mod_revision;
  int64_t version = 0;
  int64_t lease = 0;

  // Only a scan with ScanScope::sizes sets these. The bytes include the key.
  uint64_t live_bytes = 0;
  uint64_t old_versions = 0;
  uint64_t history_bytes = 0;
};

// The reads that a table's rules share with its API.
class TableReader {
 public:
  virtual ~TableReader() = default;

  virtual std::optional<TableValue> Get(Space space, std::string_view key) = 0;
  // Visits the keys that have the prefix and are not below `from`, in order, until `visit` returns false.
  // Deleted keys cost almost nothing. `visit` must not write.
  virtual void VisitKeysFrom(Space space, std::string_view prefix, std::string_view from,
                             const std::function<bool(std::string_view key)>& visit) = 0;
  virtual uint64_t CountKeys(Space space, std::string_view prefix) = 0;
  // The keys of the system space that are attached to the lease, sorted.
  virtual std::vector<std::string> KeysOfLease(int64_t lease) = 0;

  // Reads no values, which may be on the disk.
  void VisitKeys(Space space, std::string_view prefix,
                 const std::function<bool(std::string_view key)>& visit) {
    VisitKeysFrom(space, prefix, prefix, visit);
  }
};

// The keys that are attached to a lease.
struct LeaseSize {
  uint64_t keys = 0;
  uint64_t key_bytes = 0;
};

class TableTxn : public TableReader {
 public:
  // A rule copies at most so many of the keys that it changes, so that its memory does not grow with them.
  static constexpr size_t kKeysAtOnce = 256;

  // As VisitKeys(), but `change` may write. It must not add keys with the prefix.
  void ChangeEach(Space space, std::string_view prefix,
                  const std::function<void(const std::string& key)>& change) {
    for (std::string from(prefix);;) {
      std::vector<std::string> keys;
      VisitKeysFrom(space, prefix, from, [&keys](std::string_view key) {
        keys.emplace_back(key);
        return keys.size() < kKeysAtOnce;
      });
      for (const std::string& key : keys) change(key);
      if (keys.size() < kKeysAtOnce) return;
      from = keys.back() + '\0';
    }
  }

  // Takes constant time.
  virtual LeaseSize SizeOfLease(int64_t lease) = 0;
  // In the order of keys, until `visit` answers false. What this transaction has written is seen; `visit`
  // must not write.
  virtual void Visit(Space space, std::string_view prefix,
                     const std::function<bool(std::string_view key, const TableValue& value)>& visit) = 0;
  // `lease` must exist; 0 = none.
  virtual void Put(Space space, std::string_view key, std::string_view value, int64_t lease) = 0;
  // False: there was none.
  virtual bool Delete(Space space, std::string_view key) = 0;

  // The revision that this transaction's changes have, if it makes any.
  virtual Revision revision() const = 0;
  // Gives the changes so far their own revision, if there are any. Only the rules of a command may call it.
  virtual void EndRevision() = 0;
  // The cluster's feature level. Every change of a rule depends on it (docs/internals/hacking.md).
  virtual Level level() const = 0;

  // A lease of the store's own: its id is negative, no client can name it. It ends by expiry (then the rules
  // of the table whose keys it holds decide what becomes of them) or by EndLease, once it holds none any
  // more.
  virtual int64_t GrantLease(int64_t ttl_s) = 0;
  virtual void EndLease(int64_t id) = 0;

  // Describes the changes of the current revision. The note is dropped if there are none.
  virtual void Note(ChangeNote&& /*note*/) {}
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_PORTS_TABLES_H_
