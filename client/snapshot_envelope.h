// The file around what a client knew of something (client/service_snapshot.h, client/config_snapshot.h).
// Written whole or not at all; what is torn, rotten or of something else is refused. The format:
// docs/formats.md.
//
// Thread safety: free functions; one writer of a file at a time.
#ifndef CAIRN_CLIENT_SNAPSHOT_ENVELOPE_H_
#define CAIRN_CLIENT_SNAPSHOT_ENVELOPE_H_

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace cairn::client {

// A kind of these files.
struct SnapshotFormat {
  std::string_view magic;  // 8 bytes
  uint32_t version = 1;
  std::string_view of;  // for errors: "service"
};

struct SnapshotEnvelope {
  absl::Time known_at;  // when the content was last known to be so, by the wall clock
  std::string what;     // of what it is, compared as bytes
  std::string content;
};

// Without a change the file is written again this often, so that its time tells how old it really is.
inline constexpr std::chrono::minutes kSnapshotRefresh{1};

// Also syncs the file and its directory. The file is readable by its owner alone.
absl::Status WriteSnapshotEnvelope(const std::string& path, const SnapshotFormat& format,
                                   const SnapshotEnvelope& envelope);

// NOT_FOUND: there is no file. DATA_LOSS: it is damaged, or no such file. FAILED_PRECONDITION: it is of
// something else than `what`, or of a version that this program does not know.
absl::StatusOr<SnapshotEnvelope> ReadSnapshotEnvelope(const std::string& path, const SnapshotFormat& format,
                                                      std::string_view what);

// DATA_LOSS, with what to do.
absl::Status DamagedSnapshot(const std::string& path, std::string_view why);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_SNAPSHOT_ENVELOPE_H_
