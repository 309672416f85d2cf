// Reads RocksDB's log format, and tells the end that a power cut tore from damage. A write-ahead log (WAL)
// and the list of files (MANIFEST) both have this format.
//
// The log-sync thread writes one batch, syncs it, and only then writes the next. Only the last record of the
// newest WAL can therefore be unsynced, and that record was never acknowledged. After a power cut, the file
// may end inside the record, and any of the record's sectors may read as zeros.
//
//   record | record | ####                     torn: the file ends inside the record
//   record | record | ####0000000000####0000   torn: sectors are zeros
//   record | rec?rd | record                   damaged: another record follows
//   record | rec?rd                            damaged: no sector is zeros
//
// In a WAL with a reserve (wal_reserve.h), an unwritten sector is an unused one, and the file's size says
// nothing about the last record. A record is then torn only if it lacks its header or includes an unused
// sector.
//
// RocksDB does not draw this line. It reports some torn ends as corruption. It also drops records without an
// error after a zeroed header, and after a length that points beyond the file's end.
//
// Thread safety: free functions; they block.
#ifndef CAIRN_STORAGE_DISK_TORN_WAL_H_
#define CAIRN_STORAGE_DISK_TORN_WAL_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "rocksdb/env.h"

namespace cairn::storage {

struct LogFile {
  std::string path;
  std::string content;
};
absl::StatusOr<LogFile> ReadLogFile(rocksdb::Env* env, std::string path);
// Reads the MANIFEST that CURRENT names.
absl::StatusOr<LogFile> ReadManifest(rocksdb::Env* env, const std::string& directory);
// Returns the paths of the WALs by file number.
absl::StatusOr<std::map<uint64_t, std::string>> ListWals(rocksdb::Env* env, const std::string& directory);

// Visits the records before the first torn or damaged one, and returns the offset at which they end.
uint64_t VisitWholeRecords(std::string_view log, absl::FunctionRef<void(std::string_view record)> visit);

// What follows the `whole` bytes that VisitWholeRecords found in a WAL.
struct WalEnd {
  bool damaged = false;     // A crash cannot explain it.
  uint64_t torn_bytes = 0;  // without the reserve
  bool needs_cut = false;   // RocksDB may take this torn end for corruption.
};
WalEnd JudgeWalEnd(std::string_view wal, uint64_t whole);

struct TornFile {
  std::string path;
  uint64_t whole_bytes = 0;
  uint64_t torn_bytes = 0;  // after them

  // RocksDB skips the rest of a 32 KiB block after a zeroed header, and may then use the next block's
  // records.
  bool SpansBlocks() const;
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
