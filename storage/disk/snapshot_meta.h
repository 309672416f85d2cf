// What a snapshot says of itself: read from the copy it was taken as, checked before it is believed.
//
// Thread safety: free functions.
#ifndef CAIRN_STORAGE_DISK_SNAPSHOT_META_H_
#define CAIRN_STORAGE_DISK_SNAPSHOT_META_H_

#include <cstddef>

#include "absl/status/status.h"
#include "storage/mvcc/store.h"
#include "storage/ports/snapshot.h"
#include "storage/ports/state_engine.h"

namespace cairn::storage {

inline constexpr size_t kMaxSnapshotFiles = 10'000;

// Fills in all but id and files, from the engine's meta family. FAILED_PRECONDITION: nothing was ever
// applied.
absl::Status DescribeState(const StateEngine& engine, SnapshotManifest* manifest);

// INVALID_ARGUMENT: too many files, a name that could lead out of its directory, names that are not
// ascending, or more bytes than can be counted.
absl::Status CheckManifest(const SnapshotManifest& manifest);

// DATA_LOSS: the store that was opened from the files is not the state that the manifest promised.
absl::Status CheckLoaded(const Store& store, const SnapshotManifest& manifest);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_DISK_SNAPSHOT_META_H_
