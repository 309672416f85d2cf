// The journal's files: for each lane, a series of segments of which the oldest gives way. docs/formats.md has
// the layout.
//
// A damaged record hides the rest of its segment, and a failed write drops its records. Neither is an error
// for the member, but each leaves a hole, which the pages then show.
//
// Thread safety: Load() comes first. Then one thread calls Append(), and any thread calls the rest.
// Survives a crash: what was appended before the last Sync().
#ifndef CAIRN_SERVER_SERVICES_JOURNAL_JOURNAL_FILES_H_
#define CAIRN_SERVER_SERVICES_JOURNAL_JOURNAL_FILES_H_

#include <array>
#include <cstdint>
#include <deque>
#include <mutex>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "common/held_directory.h"
#include "server/services/journal/journal_query.h"

namespace cairn::server {

class JournalFiles {
 public:
  static constexpr size_t kLanes = JournalRecord::Lane_ARRAYSIZE;
  struct Limits {
    uint64_t segment_bytes = 1 << 20;
    std::array<size_t, kLanes> segments = {32, 16, 8, 16, 8};  // by lane
    // With less free space, the journal grows no further, so that the member's data gets the rest.
    uint64_t least_free_bytes = 512 << 20;
  };

  JournalFiles(HeldDirectory data_dir, Limits limits);

  const std::string& folder() const { return folder_; }
  struct Loaded {
    size_t damaged = 0;  // segments
    uint64_t lost = 0;   // the sequence number of the newest lost record
    JournalMarks holes;  // They cover each lost record that a later one of its source has followed.
  };
  // Visits all records, the lane CHANGES first.
  Loaded Load(absl::FunctionRef<void(const JournalRecord&)> visit);
  // Returns the number of records that were not written, and sets `*problem` for them.
  size_t Append(std::span<const JournalRecordPtr> records, absl::Status* problem);
  void Sync();
  // Offers the records that come before the sequence number `end`.
  void Select(uint64_t end, JournalSelection* selection) const;

  // The time of the lane's oldest record, and whether it has dropped older ones.
  struct Reach {
    int64_t oldest_ms;
    bool has_dropped;
  };
  Reach ReachOf(JournalRecord::Lane lane) const;
  uint64_t bytes() const;

 private:
  struct Segment {
    JournalRecord::Lane lane;
    uint64_t number;
    uint64_t bytes = 0;
    bool is_closed = false;  // It may end with a broken record, which would hide later ones.
    bool lacks_head = false;
    JournalSummary summary = {};
  };

  std::string PathOf(const Segment& segment) const;
  std::vector<Segment> AllSegments() const;
  // These return the sequence number of the newest record that may be lost, or 0. `sequences` are those of
  // all stored records. `head` is the newest record that begins a segment.
  uint64_t LostBetweenRecords(std::vector<uint64_t> sequences) const;
  uint64_t LostWithSegments(const JournalRecord& head, uint64_t last_sequence) const;
  JournalRecord HeadOf(const Segment& segment, JournalRecord first) const;
  // For each source, the first position that follows this sequence number, or else its last.
  JournalMarks MarksAfter(uint64_t sequence) const;
  // Returns the segment that takes the lane's next records. It drops old ones to make room for a new one.
  Segment NextSegment(JournalRecord::Lane lane);
  absl::Status Write(Segment segment, const std::string& frames);

  const HeldDirectory data_dir_;
  const std::string folder_;
  const Limits limits_;
  mutable std::mutex mutex_;
  std::array<std::deque<Segment>, kLanes> lanes_ ABSL_GUARDED_BY(mutex_);
  std::set<std::string> unsynced_ ABSL_GUARDED_BY(mutex_);  // paths of files and folders
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_JOURNAL_JOURNAL_FILES_H_
