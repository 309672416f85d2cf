// A snapshot: the whole replicated state as of one log index, as a set of files that do not change. What a
// lagging or new member is sent, and what a backup holds.
//
// In two forms: a RocksDB checkpoint in a directory (file_snapshot.h) and memory for simulation
// (memory_state_keeper.h).
#ifndef CAIRN_STORAGE_PORTS_SNAPSHOT_H_
#define CAIRN_STORAGE_PORTS_SNAPSHOT_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "raft/types.h"
#include "storage/ports/level.h"
#include "storage/ports/state_engine.h"
#include "storage/ports/types.h"

namespace cairn::storage {

struct SnapshotFile {
  std::string name;  // [A-Za-z0-9._-]{1,128}, never "." or "..": a receiver checks it
  uint64_t bytes = 0;
  uint64_t checksum = 0;  // XXH3 of the content

  bool operator==(const SnapshotFile&) const = default;
};

// What a snapshot stands for and consists of. proto/internal/snapshot.proto is its written form.
struct SnapshotManifest {
  uint64_t id = 0;  // random; names this very copy
  uint64_t cluster_id = 0;
  raft::SnapshotMeta meta;
  uint64_t state_hash = 0;  // Store::state_hash() at meta.index
  Revision revision;
  Revision compact_revision;
  std::vector<SnapshotFile> files;  // by name
  Level level = Level::kFirstRelease;

  uint64_t total_bytes() const {
    uint64_t total = 0;
    for (const SnapshotFile& file : files) total += file.bytes;
    return total;
  }
};

// A snapshot that can be read. Its files go with the last reference.
//
// Thread safety: all calls from any thread, since callers may share one; Read may block.
class SnapshotSource {
 public:
  virtual ~SnapshotSource() = default;
  virtual const SnapshotManifest& manifest() const = 0;
  // `bytes` of file number `file` from `offset` on; fewer only at its end. Any error: the snapshot is of no
  // use.
  virtual absl::Status Read(size_t file, uint64_t offset, size_t bytes, std::string* out) = 0;
  // The size of the files that the state has replaced, so that only this snapshot keeps them. Blocks.
  virtual uint64_t ReplacedBytes() const { return 0; }
  // Opens the copied state for reading. Blocks. The engine must not outlive the source.
  virtual absl::StatusOr<std::unique_ptr<StateEngine>> OpenState() const {
    return absl::UnimplementedError("this snapshot has no database that can be opened");
  }
};

// A snapshot that is being received. What was written stays over a restart of the process: a new sink for a
// manifest with equal files (name, size, checksum) finds them.
//
// Thread safety: one thread at a time; all calls may block.
class SnapshotSink {
 public:
  virtual ~SnapshotSink() = default;
  // Bytes of each file that are here; a whole file has been verified.
  virtual std::vector<uint64_t> present() const = 0;
  // Appends at `offset`, which is what is present of the file. DATA_LOSS: the file is whole and its checksum
  // is not the manifest's; it has been dropped and present() says 0 again.
  virtual absl::Status Write(size_t file, uint64_t offset, std::string_view bytes) = 0;
  // Everything is here and durable.
  virtual absl::Status Finish() = 0;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_PORTS_SNAPSHOT_H_
