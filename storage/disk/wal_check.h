// Checks that the Raft log's database still has all of its write-ahead logs (WALs), whole.
//
// RocksDB replays the WALs that it finds, and skips some damaged records without an error. docs/formats.md
// lists the losses that this check cannot detect.
//
// Thread safety: a free function; it blocks, and changes nothing.
#ifndef CAIRN_STORAGE_DISK_WAL_CHECK_H_
#define CAIRN_STORAGE_DISK_WAL_CHECK_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "rocksdb/env.h"

namespace cairn::storage {

// Returns the number of bytes of writes that a crash left unfinished. DATA_LOSS names the file that is
// damaged, cut or missing. The database must be closed.
absl::StatusOr<uint64_t> CheckWals(rocksdb::Env* env, const std::string& directory);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_DISK_WAL_CHECK_H_
