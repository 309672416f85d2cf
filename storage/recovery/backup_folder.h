// The folder of a continuous backup (docs/formats.md, "Backup folder").
//
// A chain holds one cluster's log in segments, and bases, which are ordinary backup files. A restore opens a
// base and replays the segments behind it. A new chain begins where the log cannot be continued.
//
// Thread safety:    free functions and values; all calls may block.
// Survives a crash: every file with its final name is complete. Open() removes the unfinished files.
#ifndef CAIRN_STORAGE_RECOVERY_BACKUP_FOLDER_H_
#define CAIRN_STORAGE_RECOVERY_BACKUP_FOLDER_H_

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/file.h"
#include "common/held_directory.h"

namespace cairn::storage {

struct BaseFile {
  std::string path;
  absl::Time time;  // The state is not newer.
  uint64_t index = 0;
};

struct SegmentFile {
  std::string path;
  absl::Time time;  // of the writing
  // The segment holds the entries of (after, last]. The two are equal while the cluster is idle.
  uint64_t after = 0;
  uint64_t last = 0;
};

struct Chain {
  std::string path;
  uint64_t number = 0;
  std::vector<BaseFile> bases;          // by index, then by time
  std::vector<SegmentFile> segments;    // by `last`, then by time; segments can overlap
  std::vector<std::string> unfinished;  // paths of files that are being written, or that a crash has left
  // Another cluster has replaced this chain's. The chain's end stays until an operator lets it go.
  bool is_replaced = false;

  // True if the segments' names cover all entries from `index` to the chain's end.
  bool Continues(uint64_t index) const;
};

// Both ignore every file whose name a backup would not have chosen. The chains are sorted by number.
absl::StatusOr<std::vector<Chain>> ListChains(const std::string& folder);
absl::StatusOr<Chain> ListChain(const std::string& path);

// NOT_FOUND: the folder has no id yet.
absl::StatusOr<uint64_t> ReadBackupId(const std::string& folder);

std::string BackupIdPath(const std::string& folder);
std::string BasePath(const std::string& chain, absl::Time time, uint64_t index);
std::string SegmentPath(const std::string& chain, absl::Time time, uint64_t after, uint64_t last);
// This empty file marks a chain whose cluster was replaced.
std::string ReplacedMarkPath(const std::string& chain);
// A base has this name until it is accepted.
std::string IncomingBasePath(const std::string& chain);

// For example 2027-01-31T12:00:00.250Z.
std::string FormatMoment(absl::Time time);

// The folder as its only writer holds it.
class BackupFolder {
 public:
  // Creates a missing folder if `create` is set. FAILED_PRECONDITION: another process holds the folder.
  static absl::StatusOr<BackupFolder> Open(const std::string& path, bool create);

  // As in HeldDirectory. The name is absolute.
  const std::string& path() const { return folder_.path(); }
  const std::string& name() const { return folder_.name(); }
  uint64_t id() const { return id_; }
  // False if the folder was removed, replaced or unmounted.
  bool IsStillHeld() const;
  // Returns the path of a new, empty chain.
  absl::StatusOr<std::string> AddChain() const;

 private:
  BackupFolder(HeldDirectory folder, uint64_t id, FileDescriptor lock)
      : folder_(std::move(folder)), id_(id), lock_(std::move(lock)) {}

  HeldDirectory folder_;
  uint64_t id_;
  FileDescriptor lock_;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_RECOVERY_BACKUP_FOLDER_H_
