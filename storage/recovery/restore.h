// A new cluster from a backup or from a survivor's data directory.
//
// The new cluster has the keys, leases and users of the old one, and nothing else: other ids, other members,
// and revisions that went up by so much that no client of the old cluster can have seen them. Each member's
// directory is made apart, from the same backup with the same plan, which is why everything in it follows
// from the two.
//
// Thread safety: free functions; all block.
#ifndef CAIRN_STORAGE_RECOVERY_RESTORE_H_
#define CAIRN_STORAGE_RECOVERY_RESTORE_H_

#include <cstdint>
#include <functional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "proto/internal/command.pb.h"
#include "storage/disk/data_dir.h"
#include "storage/ports/snapshot.h"
#include "storage/recovery/backup_file.h"

namespace cairn::storage {

inline constexpr int64_t kDefaultRevisionBump = 1'000'000'000;

struct RestoreMember {
  std::string name;
  std::vector<std::string> peer_urls;
};

struct RestorePlan {
  std::string name;                    // which of `members` the directory is for
  std::vector<RestoreMember> members;  // all of the new cluster; voters
  std::string token;                   // tells clusters apart: no earlier one had it
  int64_t least_revision = 0;          // where revisions go on, unless the old cluster's are there already:
  int64_t revision_bump = kDefaultRevisionBump;  // then so far above them
  bool mark_compacted = true;                    // watches from revisions of the old cluster are cancelled
  bool keep_auth = true;         // false: the new cluster has no users, and authentication is off
  bool skip_hash_check = false;  // accepts a file of etcd that has no SHA-256 at its end
};

struct Restored {
  Identity identity;
  Revision revision;
  uint64_t keys = 0;
  std::vector<std::string> warnings = {};
  std::set<uint64_t> secret_keys = {};  // NeededKeys::ids()
};

// Returns the warning for a state that fills more than 80 % of the default quota, or "".
std::string QuotaWarning(uint64_t state_bytes);

// True if the file has etcd's form, whoever wrote it. EtcdImport inspects such a file, and RestoreBackup
// takes both forms.
bool IsEtcdSnapshot(const std::string& path);

// What a backup holds, found out by opening a copy of it in `scratch`, a directory that is made and removed.
struct BackupContents {
  BackupInfo info;
  uint64_t keys = 0;
  std::vector<internal::MemberRecord> members;
  std::set<uint64_t> secret_keys;  // NeededKeys::ids()
};
absl::StatusOr<BackupContents> InspectBackup(const std::string& path, const std::string& scratch,
                                             const Progress& progress);

class Store;

// Changes a backup's state before the new cluster is made of it.
struct LogReplay {
  // Applies and commits the next entries.
  using Apply = std::function<absl::Status(std::span<const raft::Entry> entries)>;

  uint64_t seed = 0;  // of the new ids; stands for the resulting state
  std::function<absl::Status(const Store& store, const Apply& apply)> run;
};

// Makes the data directory `data_dir`, which must not exist or be empty (a new volume, say), or hold what a
// restore that was cut short has left. A member starts on it only when it is complete. Made by root, it
// belongs to the owner of the directory that was there, else of the one around it. INVALID_ARGUMENT: the
// plan; else what is wrong with backup or disk.
absl::StatusOr<Restored> RestoreBackup(const std::string& path, const std::string& data_dir,
                                       const RestorePlan& plan, const Progress& progress,
                                       const LogReplay* replay = nullptr);

// The same from the directory of a stopped member whose cluster has lost its quorum. All entries of its log
// are taken as committed: nobody is left to say which were. The old directory stays as it is.
// `progress` hears what is being done ("copying the log") and how many bytes of it are; it may be nullptr.
using SurvivorProgress = std::function<void(std::string_view doing, uint64_t done, uint64_t total)>;
absl::StatusOr<Restored> RestoreSurvivor(const std::string& old_data_dir, const std::string& data_dir,
                                         const RestorePlan& plan, const SurvivorProgress& progress);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_RECOVERY_RESTORE_H_
