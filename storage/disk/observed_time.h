// The file OBSERVED in a data directory: the last time at which the stored state is known to have had every
// committed write. Without the file, that time is unknown.
//
// Thread safety: free functions, which block.
#ifndef CAIRN_STORAGE_DISK_OBSERVED_TIME_H_
#define CAIRN_STORAGE_DISK_OBSERVED_TIME_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"

namespace cairn::storage {

// The time of a state that is new or being rebuilt, and has not caught up yet.
inline constexpr absl::Time kNeverObserved = absl::UnixEpoch();

// `incarnation` is that of the directory's identity.
absl::Status WriteObservedTime(const std::string& data_dir, uint64_t incarnation, absl::Time time);
// Returns nothing if the file is missing or damaged, or belongs to an earlier member of the directory.
std::optional<absl::Time> ReadObservedTime(const std::string& data_dir, uint64_t incarnation);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_DISK_OBSERVED_TIME_H_
