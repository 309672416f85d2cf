// The written form of a snapshot's manifest: proto/internal/snapshot.proto.
//
// Thread safety: free functions.
#ifndef CAIRN_STORAGE_PORTS_SNAPSHOT_MANIFEST_H_
#define CAIRN_STORAGE_PORTS_SNAPSHOT_MANIFEST_H_

#include <string>

#include "absl/status/statusor.h"
#include "proto/internal/snapshot.pb.h"
#include "storage/ports/snapshot.h"

namespace cairn::storage {

// The newest format. A state at feature level 1 is written in format 1, which the first release reads.
inline constexpr uint32_t kSnapshotFormat = 2;

// Whether a manifest may name a file so: it cannot lead out of its directory.
bool IsFileName(const std::string& name);

internal::SnapshotManifest ToProto(const SnapshotManifest& manifest);

// INVALID_ARGUMENT: a file name that could lead out of its directory or stands there twice, or files that are
// not in order. FAILED_PRECONDITION: written by a newer version.
absl::StatusOr<SnapshotManifest> FromProto(const internal::SnapshotManifest& manifest);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_PORTS_SNAPSHOT_MANIFEST_H_
