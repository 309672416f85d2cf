// The environment of the log's database. It avoids two failures of RocksDB's write-ahead logs (WALs).
//
// - The creation of a WAL waits for room. A full XFS refuses new files, and so does any file system without
// free
//   inodes. RocksDB treats that as fatal for a WAL, and recovers by itself for its other files. Those must
//   not wait, because all databases share one thread for their flushes.
// - A WAL is not synced again without new bytes. A flush syncs the previous WAL once more. If that sync
// fails,
//   RocksDB 7.8 can abort in the next write instead of returning an error.
//
// It also knows which WALs the database uses, and notices when another program removes one.
//
// Thread safety: safe. The environment must outlive its database.
#ifndef CAIRN_STORAGE_DISK_WAL_ENV_H_
#define CAIRN_STORAGE_DISK_WAL_ENV_H_

#include <functional>
#include <memory>
#include <string>

#include "rocksdb/env.h"

namespace cairn::storage {

class WalEnv final : public rocksdb::EnvWrapper {
 public:
  using OnFull = std::function<void(const rocksdb::Status& refused)>;

  explicit WalEnv(rocksdb::Env* base);

  // From now on, a thread that cannot create a WAL calls `on_full` once, and retries until there is room.
  void BeginWaiting(OnFull on_full);
  // Makes such threads return their error again, so that the database can close.
  void EndWaiting();

  // Returns the path of a WAL that was removed, replaced or shortened, or nothing. `reads_files` also checks
  // their first bytes.
  std::string FindLostWal(bool reads_files);
  // The database no longer needs this WAL.
  void ForgetWal(const std::string& path);

 private:
  class Files;

  const std::shared_ptr<Files> files_;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_DISK_WAL_ENV_H_
