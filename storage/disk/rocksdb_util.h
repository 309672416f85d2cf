// What both databases share: status mapping, the common options, the format stamp.
//
// Thread safety: pure functions.
#ifndef CAIRN_STORAGE_DISK_ROCKSDB_UTIL_H_
#define CAIRN_STORAGE_DISK_ROCKSDB_UTIL_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "rocksdb/db.h"
#include "rocksdb/options.h"
#include "rocksdb/slice.h"
#include "rocksdb/status.h"
#include "rocksdb/table.h"

namespace cairn::storage {

// In the default family of both databases.
inline constexpr std::string_view kFormatKey = "format";

inline rocksdb::Slice ToSlice(std::string_view s) { return {s.data(), s.size()}; }
inline std::string_view ToView(const rocksdb::Slice& s) { return {s.data(), s.size()}; }

// `doing` begins the message, as in "writing the log". NOT_FOUND; UNAVAILABLE: refused for now, nothing
// happened; RESOURCE_EXHAUSTED: the disk is full; DATA_LOSS: what is stored is damaged; INTERNAL: the rest.
absl::Status FromRocksDb(const rocksdb::Status& status, std::string_view doing);

// As FromRocksDb, for the opening of an existing database. A missing file or column family is DATA_LOSS too.
absl::Status FromFailedOpen(const rocksdb::Status& status, std::string_view doing);

// Options of both databases: no threads that wake by themselves, no log of RocksDB's own, and no second try
// after a failed write or sync. `env` nullptr: DefaultEnv().
rocksdb::DBOptions CommonDbOptions(rocksdb::Env* env);

// Stops RocksDB's counting of each key comparison on the calling thread. Nothing reads those counts.
void SkipPerfCounters();

// The table options of both databases. They pin everything that decides the layout of a table file. Tables
// travel in snapshots and backups, so RocksDB 7.8 must be able to read what a newer RocksDB writes.
rocksdb::BlockBasedTableOptions CommonTableOptions();

// For iterators over either database. RocksDB before 8.7 (its pull request 11782) else ends a scan where a
// table begins that cannot be read, as if nothing followed, and says OK. Neither has range deletions.
rocksdb::ReadOptions ScanOptions();

// The number of the format a database was written in stands in its default family under "format", as decimal
// text. Stamp: written (not synced) into a database just made. Check: FAILED_PRECONDITION for a newer one,
// DATA_LOSS for none.
absl::Status StampFormat(rocksdb::DB* db, const rocksdb::WriteOptions& options, uint32_t format);
absl::Status CheckFormat(rocksdb::DB* db, std::string_view path, uint32_t newest_known);

// FAILED_PRECONDITION with the values and what to do; also for other files than databases.
absl::Status NewerFormatError(std::string_view path, uint64_t found, uint64_t newest_known);

// Makes what was created, linked or removed in a directory durable; through `env`, as the databases do.
absl::Status SyncDirectory(rocksdb::Env* env, const std::string& path);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_DISK_ROCKSDB_UTIL_H_
