// One member's record of events, on its disk and outside Raft's log.
//
// applied changes ──▶ AddApplied() ─┐             ┌─▶ listeners: services' history, troubles, the audit list
// the member's own ─▶ AddOwn() ─────┼─▶ the tail ─┼─▶ Read(): searches and the webhook
// other members ────▶ AddCopy() ────┘             └─▶ JournalFiles
//
// All members derive the same events from the log, with the same ids. A member's own events, such as those of
// its audit log, reach the others as copies (journal_exchange.h).
//
// Thread safety: the core loop's thread.
// Survives a crash: all but the last second.
#ifndef CAIRN_SERVER_SERVICES_JOURNAL_JOURNAL_H_
#define CAIRN_SERVER_SERVICES_JOURNAL_JOURNAL_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <limits>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "common/lifetime.h"
#include "common/log.h"
#include "common/worker_pool.h"
#include "proto/cairn/v1/events.pb.h"
#include "server/loop/ports.h"
#include "server/services/journal/journal_files.h"
#include "server/telemetry/families.h"

namespace cairn::server {

class Journal {
 public:
  struct Dependencies {
    Loop& loop;
    Logger& log;
    HeldDirectory data_dir;
    uint64_t cluster_id;
    uint64_t member_id;
    std::function<int64_t()> wall_clock_ms;
    JournalFiles::Limits limits = {};
  };

  explicit Journal(Dependencies member);
  // Writes and syncs what waits.
  ~Journal();
  Journal(const Journal&) = delete;
  Journal& operator=(const Journal&) = delete;

  // A listener hears of each stored event during Load(), and of each new one. It must not add or read events
  // in that call, and must live as long as events are added. The event has only its stored fields.
  using Listener = std::function<void(const JournalRecord&, const v1::Event&)>;
  void AddListener(Listener listener) { listeners_.push_back(std::move(listener)); }
  // Blocks. It comes before all calls below.
  void Load();

  // --- Adding ---

  // `time_ms` is that of the command, or 0 if it has none. A position that the journal has passed adds
  // nothing.
  void AddApplied(JournalRecord::Lane lane, JournalPosition position, int64_t time_ms,
                  const v1::Event& event);
  void AddOwn(JournalRecord::Lane lane, const v1::Event& event);
  // `follows_hole`: the other member may have lost earlier records of the source.
  void AddCopy(JournalRecord record, bool follows_hole);
  // Like marks(), but leaves out the events that this member has recorded since its start. So it can copy
  // its earlier events from others, after a crash or a deletion has taken them.
  JournalMarks MarksOfCopies() const;

  // From the start, and from BeginGap() on, the journal may lack events of the log. It holds applied events
  // back until EndGap(), so that the copies of the missing ones come first.
  void BeginGap();
  // Without `is_filled`, the gap stays as a hole.
  void EndGap(bool is_filled);
  bool has_gap() const { return has_gap_; }
  // It rises whenever events of the log go missing, also within a gap.
  uint64_t gaps() const { return gaps_; }
  // Calls `done` when the gap has ended, or after two seconds.
  void AfterGap(absl::AnyInvocable<void()> done);

  // --- Reading ---

  // A client's search has a thread of its own, so that it delays no write and no delivery.
  enum class Reader : uint8_t { kMember, kClient };
  // Calls `done` at once if the memory has the answer. It never calls `done` after the journal's end.
  void Read(Reader reader, JournalQuery query, absl::AnyInvocable<void(JournalPage)> done);
  const JournalMarks& marks() const { return marks_; }
  // No event of the lane was dropped, or came before the journal, from this time on.
  int64_t CompleteSinceMs(JournalRecord::Lane lane) const;

  uint64_t cluster_id() const { return member_.cluster_id; }
  int64_t NowMs() const { return member_.wall_clock_ms(); }
  const std::string& folder() const { return files_->folder(); }
  // Why the last write has failed. OK if it has not.
  const absl::Status& problem() const { return problem_; }
  void AddMetrics(MetricFamilies* out) const;

 private:
  void Append(JournalRecord record, const v1::Event& event);
  void AppendEncoded(JournalRecord record);
  // Appends the held records that come before `end`.
  void ReleaseHeld(JournalPosition end);
  void Write();
  void OnWritten(uint64_t last_sequence, size_t bytes, size_t lost, const absl::Status& problem);
  void SyncSoon();

  const Dependencies member_;
  const int64_t started_ms_;
  const std::shared_ptr<JournalFiles> files_;
  std::vector<Listener> listeners_;

  JournalMarks marks_;
  JournalMarks holes_;         // Records up to here may be missing.
  uint64_t lost_ = 0;          // as in JournalRecord
  bool hole_is_open_ = false;  // It ends with the next event of the log.
  JournalPosition own_copied_;
  JournalPosition first_own_ = {std::numeric_limits<int64_t>::max()};  // since the start
  uint64_t sequence_ = 0;                                              // of the newest record
  // The newest records, and all that are not written yet.
  std::deque<JournalRecordPtr> tail_;
  size_t tail_bytes_ = 0;
  JournalMarks before_tail_;
  std::vector<JournalRecordPtr> unwritten_;  // The writer does not have these yet.
  size_t unwritten_bytes_ = 0;
  size_t writing_bytes_ = 0;
  uint64_t written_ = 0;  // a sequence number. Only the writer's thread uses it.

  bool has_gap_ = true;
  uint64_t gaps_ = 0;
  std::deque<JournalRecord> held_;
  size_t held_bytes_ = 0;
  std::vector<absl::AnyInvocable<void()>> after_gap_;

  absl::Status problem_;
  uint64_t added_ = 0;
  uint64_t dropped_ = 0;
  bool is_syncing_ = false;
  bool wants_sync_ = false;
  std::unique_ptr<Timer> write_timer_;
  std::unique_ptr<Timer> gap_timer_;
  Lifetime lifetime_;
  WorkerPool writer_;
  WorkerPool searcher_{1, /*niceness=*/5};
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_JOURNAL_JOURNAL_H_
