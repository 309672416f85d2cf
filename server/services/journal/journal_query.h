// Selects records of the journal, from its memory and its files alike.
//
// Thread safety: value types. A query runs on any thread.
#ifndef CAIRN_SERVER_SERVICES_JOURNAL_JOURNAL_QUERY_H_
#define CAIRN_SERVER_SERVICES_JOURNAL_JOURNAL_QUERY_H_

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <tuple>
#include <utility>
#include <vector>

#include "proto/internal/journal.pb.h"

namespace cairn::server {

using JournalRecord = internal::JournalRecord;
using JournalRecordPtr = std::shared_ptr<const JournalRecord>;

// Orders the records of one source. A journal adds them in this order, unless it gets its own lost ones back.
struct JournalPosition {
  int64_t revision = 0;
  uint32_t ordinal = 0;
  auto operator<=>(const JournalPosition&) const = default;
};
inline JournalPosition PositionOf(const JournalRecord& record) {
  return {record.revision(), record.ordinal()};
}

// The newest position of each source that somebody has seen. It means the same at every member.
class JournalMarks {
 public:
  JournalMarks() = default;
  explicit JournalMarks(const internal::JournalCursor& cursor);
  internal::JournalCursor ToCursor() const;

  JournalPosition Of(uint64_t source) const;
  bool Covers(const JournalRecord& record) const { return PositionOf(record) <= Of(record.source()); }
  bool Covers(const JournalMarks& other) const;
  void Set(uint64_t source, JournalPosition position) { marks_[source] = position; }
  void Raise(uint64_t source, JournalPosition position);
  void Raise(const JournalRecord& record) { Raise(record.source(), PositionOf(record)); }
  void Raise(const JournalMarks& other);
  void Lower(const JournalMarks& other);

 private:
  std::map<uint64_t, JournalPosition> marks_;
};

// Orders all records by their time, in the same way at every member.
using JournalMoment = std::tuple<int64_t, uint64_t, int64_t, uint32_t>;
inline JournalMoment MomentOf(const JournalRecord& record) {
  return {record.time_ms(), record.source(), record.revision(), record.ordinal()};
}

struct JournalQuery {
  static constexpr uint32_t BitOf(JournalRecord::Lane lane) { return 1U << static_cast<unsigned>(lane); }

  // True: the records that have arrived first, in that order. False: the newest ones by time, the newest
  // first.
  bool is_forward = false;
  size_t limit = 100;
  uint32_t lanes = ~0U;
  JournalMarks after = {};
  int64_t since_ms = 0;
  JournalMoment before = {std::numeric_limits<int64_t>::max(), 0, 0, 0};
  std::function<bool(const JournalRecord&)> matches = nullptr;
};

struct JournalPage {
  std::vector<JournalRecordPtr> records;
  bool more = false;
  JournalMarks next;      // With it as `after`, a forward query goes on behind this page.
  bool has_hole = false;  // The member may have lost records that belong to this page or to a later one.
};

// Joins the pages that several members have for one forward query, as far as all of them reach. If that is
// nowhere, because the members have got their sources in very different orders, the first page counts.
JournalPage JoinPages(const JournalQuery& query, const std::vector<JournalPage>& pages);

// What a query needs to know to pass over a file.
struct JournalSummary {
  void Add(const JournalRecord& record);

  JournalMarks marks;
  size_t records = 0;
  uint64_t first_sequence = 0;
  uint64_t last_sequence = 0;
  int64_t oldest_ms = std::numeric_limits<int64_t>::max();
  int64_t newest_ms = 0;
};

// Collects the page of one query from records that come in any order.
class JournalSelection {
 public:
  explicit JournalSelection(JournalQuery query) : query_(std::move(query)) {}

  const JournalQuery& query() const { return query_; }
  // False if no such record could enter the page.
  bool MayWant(JournalRecord::Lane lane, const JournalSummary& summary) const;
  bool Wants(const JournalRecord& record) const;
  // The record must be wanted.
  void Add(JournalRecordPtr record);
  // The member may have lost records up to these marks.
  void NoteHoles(const JournalMarks& end) { has_hole_ |= !query_.after.Covers(end); }
  // `present` covers all records that were offered, and no later one.
  JournalPage Finish(const JournalMarks& present) &&;

 private:
  bool Precedes(const JournalRecord& a, const JournalRecord& b) const;
  bool is_full() const { return best_.size() > query_.limit; }

  JournalQuery query_;
  bool has_hole_ = false;
  std::vector<JournalRecordPtr>
      best_;  // A heap with the worst on top. One record beyond the limit shows `more`.
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_JOURNAL_JOURNAL_QUERY_H_
