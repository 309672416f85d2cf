// An environment in which RocksDB waits for room when it creates or renames a file.
//
// RocksDB recovers from a full disk during a write, but never from a write-ahead log that it cannot create. A
// full XFS refuses new files, and so does any file system without free inodes.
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

  // Until this call, operations fail as in `base`. The waiting thread calls `on_full`, once for each
  // operation.
  void BeginWaiting(OnFull on_full);
  // Lets waiting and later operations fail, so that the database can close.
  void EndWaiting();

 private:
  class Files;

  const std::shared_ptr<Files> files_;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_DISK_PATIENT_ENV_H_
