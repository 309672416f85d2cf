// Writes and reads the segments of one chain (docs/formats.md, "Backup folder").
//
// Thread safety:    one thread at a time for each object; all calls may block. A reader may run beside the
//                   writer, also in another process.
// Survives a crash: every segment for which Write() returned OK.
#ifndef CAIRN_STORAGE_RECOVERY_LOG_SEGMENTS_H_
#define CAIRN_STORAGE_RECOVERY_LOG_SEGMENTS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "proto/internal/backup.pb.h"
#include "storage/recovery/backup_folder.h"

namespace cairn::storage {

// DATA_LOSS: the file is damaged. FAILED_PRECONDITION: a newer version wrote it.
absl::StatusOr<internal::LogSegment> ReadSegment(const SegmentFile& file);

// Joins small segments from time to time, because a file for each second would use up the inodes.
class SegmentWriter {
 public:
  static constexpr size_t kJoinedSegments = 64;

  // `last_time` is the time of the chain's last segment.
  explicit SegmentWriter(std::string chain, absl::Time last_time = absl::UnixEpoch())
      : chain_(std::move(chain)), last_time_(last_time) {}

  const std::string& chain() const { return chain_; }
  // `segment` must follow the previous one. Returns the size of the file.
  absl::StatusOr<uint64_t> Write(const internal::LogSegment& segment, absl::Time now);

 private:
  void Join();

  std::string chain_;
  absl::Time last_time_;
  std::vector<std::string> small_files_;
  internal::LogSegment joined_;  // the content of those files
  size_t joined_bytes_ = 0;
};

// Reads a chain's log in order. The reader goes by index, so it gives each entry once where segments overlap.
class SegmentReader {
 public:
  // Reading starts with the entry behind `index`, and with the moments at `index`.
  SegmentReader(Chain chain, uint64_t index) : chain_(std::move(chain)), index_(index) {}

  // Returns the next segment without the entries and moments before index(). Empty at the chain's end.
  // DATA_LOSS: the next entry is missing or damaged.
  absl::StatusOr<std::optional<internal::LogSegment>> Next();

  uint64_t index() const { return index_; }
  // The errors of unreadable files, including those whose entries another file has supplied.
  const std::vector<absl::Status>& damage() const { return damage_; }

 private:
  std::optional<internal::LogSegment> ReadNext();

  Chain chain_;
  uint64_t index_;
  size_t next_ = 0;                  // in chain_.segments
  std::optional<SegmentFile> read_;  // the file of the last segment
  absl::Status obstacle_;            // of a file that holds the next entry
  std::vector<absl::Status> damage_;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_RECOVERY_LOG_SEGMENTS_H_
