// Everything a member keeps on disk, opened together.
//
// Thread safety: none; on the thread of the core loop, before it runs.
#ifndef CAIRN_STORAGE_DISK_MEMBER_STORAGE_H_
#define CAIRN_STORAGE_DISK_MEMBER_STORAGE_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "storage/disk/data_dir.h"
#include "storage/disk/rocksdb_log_store.h"
#include "storage/disk/rocksdb_state_keeper.h"

namespace cairn::storage {

struct MemberStorageOptions {
  std::string path;
  HeldDirectory held;        // If it is valid, it takes the place of `path`.
  Identity identity;         // as for DataDir::Open
  uint64_t start_token = 0;  // random
  // `path`, `data_dir` and `create` are filled in, and of the store `self` and `database_id`.
  RocksDbLogStoreOptions log;
  RocksDbStateKeeperOptions keeper;
};

// Ends in the reverse order: the lock last.
struct MemberStorage {
  // Whether nothing was promised to anybody on the directory when it was opened: no term seen, no vote given,
  // no entry taken. Its member may as well begin on an empty one.
  bool IsUnused() const {
    return log->initial_hard_state() == raft::HardState() && log->LastIndex() == raft::LogIndex(0);
  }

  std::unique_ptr<DataDir> directory;
  std::unique_ptr<RocksDbLogStore> log;
  std::unique_ptr<RocksDbStateKeeper> keeper;
  DirectoryStart start;  // this one
};

// Opens or, at the first start, makes the whole directory. A part that should be there and is not is an
// error, never made anew: that would forget votes or acknowledged writes. Counts as a start of the directory.
// Blocks while the state is loaded.
absl::StatusOr<MemberStorage> OpenMemberStorage(MemberStorageOptions options);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_DISK_MEMBER_STORAGE_H_
