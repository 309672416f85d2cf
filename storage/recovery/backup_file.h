// A snapshot as one file: what Maintenance.Snapshot streams and `cairn snapshot` reads (docs/formats.md,
// "Backup file"). It ends as etcd's do, with the SHA-256 of all before it behind a multiple of 512 bytes, so
// that etcd's own tools see that it is whole.
//
// Thread safety: one thread at a time; all but the accessors may block.
#ifndef CAIRN_STORAGE_RECOVERY_BACKUP_FILE_H_
#define CAIRN_STORAGE_RECOVERY_BACKUP_FILE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "storage/ports/snapshot.h"

namespace cairn::storage {

// So many bytes of so many are done.
using Progress = std::function<void(uint64_t done, uint64_t total)>;

// Makes the file's bytes of a snapshot, part by part, without a copy on disk.
class BackupReader {
 public:
  explicit BackupReader(std::shared_ptr<SnapshotSource> source);
  ~BackupReader();

  uint64_t total_bytes() const { return total_; }
  uint64_t remaining_bytes() const { return total_ - made_; }

  // The next 1 to `max_bytes` bytes; none once remaining_bytes() is 0. DATA_LOSS: the snapshot does not match
  // its manifest; what was made so far must not be taken for a backup.
  absl::StatusOr<std::string> Next(size_t max_bytes);

 private:
  class Digests;

  absl::Status Produce(size_t max_bytes, std::string* part);
  absl::Status ProduceContent(size_t max_bytes, std::string* part);

  const std::shared_ptr<SnapshotSource> source_;
  const std::string header_;
  std::string sha256_;  // once all before it was made
  uint64_t padding_ = 0;
  uint64_t total_ = 0;
  uint64_t made_ = 0;
  size_t file_ = 0;
  uint64_t offset_ = 0;  // in file_
  std::unique_ptr<Digests> digests_;
};

struct BackupInfo {
  SnapshotManifest manifest;
  uint64_t bytes = 0;
  std::string sha256;  // of all before it, as the file has it
};

// True if the file has the magic bytes of this form.
bool BeginsLikeBackup(const std::string& path);

// Checks the backup and durably writes its files into the empty `directory`, unless that is "". DATA_LOSS
// means a damaged or incomplete file. FAILED_PRECONDITION means a newer or foreign format.
absl::StatusOr<BackupInfo> ExtractBackup(const std::string& path, const std::string& directory,
                                         const Progress& progress);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_RECOVERY_BACKUP_FILE_H_
