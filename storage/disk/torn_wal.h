// The end of a write-ahead log of RocksDB's that a power cut has torn: found by its form, and told from a log
// that has rotted.
//
// The log-sync thread writes one batch, syncs it, and only then writes the next. So whatever was never
// synced, and hence never acknowledged, is one record at the very end of the newest file. A file system
// brings such a record to the disk by sectors, in any order: after a power cut some of them read as zeros.
//
//   … record, synced │ record, synced │ ####0000000000####0000 │        cut off: zeros where sectors should
//   be … record, synced │ record, syn?ed │ record, synced         │        refused: another record follows …
//   record, synced │ record, syn?ed │                                 refused: nothing is zero, it has rotted
//
// RocksDB itself cuts off only a record that the file is too short for, and takes all else for damage.
//
// Its list of files (MANIFEST) has the same form, and is torn in the same way when a table has just been
// flushed.
//
// Thread safety: free functions; they block.
#ifndef CAIRN_STORAGE_DISK_TORN_WAL_H_
#define CAIRN_STORAGE_DISK_TORN_WAL_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "rocksdb/env.h"

namespace cairn::storage {

// Where the whole records of a log file's content end, if what follows is a torn record and nothing else.
// nullopt: nothing follows, or it cannot be told from damage. So many zeros in a row that a sector's end cuts
// off are proof enough: more than a record has by itself.
std::optional<uint64_t> TornFrom(std::string_view log, uint64_t min_zeros = 64);

struct TornFile {
  std::string path;
  uint64_t whole_bytes = 0;
  uint64_t torn_bytes = 0;  // after them
};

// The newest write-ahead log of the database in `directory` that holds anything: after a write that found the
// disk full the next one has been begun.
absl::StatusOr<std::optional<TornFile>> FindTornWal(rocksdb::Env* env, const std::string& directory);

// The list of files of that database.
absl::StatusOr<std::optional<TornFile>> FindTornManifest(rocksdb::Env* env, const std::string& directory);
// The same where going back to any earlier state is harmless: whatever follows the last whole record counts
// as torn. RocksDB opens what is left only if all files of that time are still there.
absl::StatusOr<std::optional<TornFile>> FindDamagedManifest(rocksdb::Env* env, const std::string& directory);

// Durable on return.
absl::Status CutTorn(rocksdb::Env* env, const TornFile& torn);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_DISK_TORN_WAL_H_
