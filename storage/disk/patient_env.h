// An environment in which RocksDB waits for room when it creates a write-ahead log (WAL).
//
// A full XFS refuses new files, and so does any file system without free inodes. RocksDB treats that as fatal
// for a WAL, and recovers by itself for its other files. Those must not wait, because all databases share one
// thread for their flushes.
//
// Thread safety: safe. The environment must outlive its database.
#ifndef CAIRN_STORAGE_DISK_PATIENT_ENV_H_
#define CAIRN_STORAGE_DISK_PATIENT_ENV_H_

#include <functional>
#include <memory>

#include "rocksdb/env.h"

namespace cairn::storage {

class PatientEnv final : public rocksdb::EnvWrapper {
 public:
  using OnFull = std::function<void(const rocksdb::Status& refused)>;

  explicit PatientEnv(rocksdb::Env* base);

  // Until this call, a creation fails as in `base`. The waiting thread calls `on_full`, once for each WAL.
  void BeginWaiting(OnFull on_full);
  // Lets waiting and later creations fail, so that the database can close.
  void EndWaiting();

 private:
  class Files;

  const std::shared_ptr<Files> files_;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_DISK_PATIENT_ENV_H_
