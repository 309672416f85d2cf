// Applies logs to an empty state, and keeps logs in files together with the state hash after each entry.
//
// Thread safety: none.
#ifndef CAIRN_TESTS_RELEASED_LOGS_H_
#define CAIRN_TESTS_RELEASED_LOGS_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "raft/types.h"
#include "storage/mvcc/store.h"
#include "tests/engines/memory_blob_store.h"
#include "tests/engines/memory_state_engine.h"

namespace cairn::released {

// A store in memory that starts empty.
class Replayer {
 public:
  Replayer();

  // Applies the next entry. Returns the lower half of the state hash, which is what the files keep.
  uint32_t Apply(const raft::Entry& entry);

  storage::Store& store() { return *store_; }
  const storage::StateEngine& engine() const { return engine_; }

 private:
  storage::MemoryStateDisk disk_;
  storage::MemoryStateEngine engine_;
  storage::MemoryBlobDisk checkpoint_disk_;
  storage::MemoryBlobStore checkpoints_;
  std::unique_ptr<storage::Store> store_;
};

// A log that begins with entry 1. `hashes` has one element for each entry.
struct HashedLog {
  std::vector<raft::Entry> entries;
  std::vector<uint32_t> hashes;
};

// A file has one record for each entry. Releases keep such files, so this format never changes:
//   4 bytes each, little-endian: hash, term, entry type, payload size + 1 (0 for an entry without payload)
//   the payload
absl::StatusOr<HashedLog> ReadLogFile(const std::string& path);
absl::Status WriteLogFile(const std::string& path, const HashedLog& log);

}  // namespace cairn::released

#endif  // CAIRN_TESTS_RELEASED_LOGS_H_
