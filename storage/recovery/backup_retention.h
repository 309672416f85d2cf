// Removes the files of a continuous backup that no kept moment needs.
//
// Thread safety:    none; the call blocks. It may run beside the writer of segments.
// Survives a crash: every kept moment. The next call removes the rest.
#ifndef CAIRN_STORAGE_RECOVERY_BACKUP_RETENTION_H_
#define CAIRN_STORAGE_RECOVERY_BACKUP_RETENTION_H_

#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace cairn::storage {

// Keeps the newest sound base from before `oldest_kept`, and everything after that base. An old chain
// therefore stays until a later chain is older than `oldest_kept`. Files with other names always stay.
// The chain of a replaced cluster always keeps its last base, and the log behind it.
// `damaged_bases` collects the paths of bases that failed their check, so that each is read only once.
absl::Status RemoveOldBackups(const std::string& folder, absl::Time oldest_kept,
                              std::set<std::string>* damaged_bases);

// For a full disk, where no new base can replace the last one. If that base and its log are both older than
// `oldest_kept`, removes the log behind the base, so that only the base's state can still be restored.
// Returns true if it removed a file. It must not run beside the writer of segments.
absl::StatusOr<bool> RemoveExpiredLog(const std::string& folder, absl::Time oldest_kept);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_RECOVERY_BACKUP_RETENTION_H_
