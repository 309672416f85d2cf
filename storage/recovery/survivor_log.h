// Opens the log of a stopped member for a recovery, or what is left of that log.
//
// Thread safety: a free function; it blocks.
#ifndef CAIRN_STORAGE_RECOVERY_SURVIVOR_LOG_H_
#define CAIRN_STORAGE_RECOVERY_SURVIVOR_LOG_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "storage/disk/data_dir.h"
#include "storage/disk/rocksdb_log_store.h"

namespace cairn::storage {

struct SurvivorLog {
  std::unique_ptr<RocksDbLogStore> log;  // null if no entry that follows the state is left
  std::string state_directory;
  std::string loss;  // what is wrong with the log; empty if it is whole
};

// `path` is the directory's log, or a copy of it. Only a copy may be opened for writing.
absl::StatusOr<SurvivorLog> OpenSurvivorLog(const DataDir& directory, const std::string& path,
                                            bool read_only);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_RECOVERY_SURVIVOR_LOG_H_
