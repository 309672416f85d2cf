// Makes the bytes of an etcd snapshot from a snapshot of cairn, part by part and without a copy on disk.
//
// The file's head names its last page, so the export walks over the state twice: it first counts the pages,
// and then makes them. Before that, it finds the compacted events that the state still holds.
//
// Thread safety: one thread at a time. Next and the destructor block. One call handles a few MiB of events,
//                or all leases, users and roles.
// Memory:        24 bytes for each event up to the compact revision, until the counting begins. At the end,
//                the pages of all leases, users and roles.
#ifndef CAIRN_STORAGE_RECOVERY_ETCD_EXPORT_H_
#define CAIRN_STORAGE_RECOVERY_ETCD_EXPORT_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "storage/ports/snapshot.h"
#include "storage/ports/state_engine.h"
#include "storage/recovery/sha256.h"

namespace cairn::storage {

class EtcdExport {
 public:
  // The source must have at least the level kEtcdSnapshots.
  explicit EtcdExport(std::shared_ptr<SnapshotSource> source);
  ~EtcdExport();

  // Returns up to `max_bytes` bytes. The first calls return none, because they prepare the file. After an
  // error, the bytes so far are of no use.
  absl::StatusOr<std::string> Next(size_t max_bytes);
  // Valid once Next has returned bytes. The file is complete at 0.
  uint64_t remaining_bytes() const { return remaining_bytes_; }

 private:
  class DeadEventSearch;
  class Walk;
  enum class Stage : uint8_t { kOpening, kSearching, kCounting, kMaking, kMade };

  absl::Status Advance();
  void Queue(std::string bytes);  // Nothing may be queued.

  const std::shared_ptr<SnapshotSource> source_;
  std::unique_ptr<StateEngine> engine_;
  std::vector<bool> dead_;  // by the event's number in the state
  std::unique_ptr<DeadEventSearch> search_;
  std::unique_ptr<Walk> walk_;
  Stage stage_ = Stage::kOpening;
  std::string head_;
  std::string queued_;
  size_t taken_ = 0;  // of queued_
  uint64_t remaining_bytes_ = 0;
  Sha256 sha256_;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_RECOVERY_ETCD_EXPORT_H_
