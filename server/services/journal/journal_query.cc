#include "server/services/journal/journal_query.h"

#include <algorithm>
#include <utility>

namespace cairn::server {

JournalMarks::JournalMarks(const internal::JournalCursor& cursor) {
  for (const internal::JournalCursor::Mark& mark : cursor.marks())
    Raise(mark.source(), {mark.revision(), mark.ordinal()});
}

internal::JournalCursor JournalMarks::ToCursor() const {
  internal::JournalCursor cursor;
  for (const auto& [source, position] : marks_) {
    internal::JournalCursor::Mark& mark = *cursor.add_marks();
    mark.set_source(source);
    mark.set_revision(position.revision);
    mark.set_ordinal(position.ordinal);
  }
  return cursor;
}

JournalPosition JournalMarks::Of(uint64_t source) const {
  const auto found = marks_.find(source);
  return found == marks_.end() ? JournalPosition() : found->second;
}

bool JournalMarks::Covers(const JournalMarks& other) const {
  return std::ranges::all_of(other.marks_,
                             [this](const auto& mark) { return mark.second <= Of(mark.first); });
}

void JournalMarks::Raise(uint64_t source, JournalPosition position) {
  JournalPosition& mark = marks_[source];
  mark = std::max(mark, position);
}

void JournalMarks::Raise(const JournalMarks& other) {
  for (const auto& [source, position] : other.marks_) Raise(source, position);
}

void JournalMarks::Lower(const JournalMarks& other) {
  for (auto& [source, position] : marks_) position = std::min(position, other.Of(source));
}

JournalPage JoinPages(const JournalQuery& query, const std::vector<JournalPage>& pages) {
  JournalPage joined{.records = {},
                     .more = std::ranges::any_of(pages, &JournalPage::more),
                     .next = query.after,
                     .has_hole = true};
  for (const JournalPage& page : pages) joined.next.Raise(page.next);
  for (const JournalPage& page : pages) {
    if (page.more) joined.next.Lower(page.next);
  }
  if (query.after.Covers(joined.next)) return pages.front();
  std::map<uint64_t, std::map<JournalPosition, JournalRecordPtr>> by_source;
  for (const JournalPage& page : pages) {
    for (const JournalRecordPtr& record : page.records) {
      if (joined.next.Covers(*record)) by_source[record->source()].emplace(PositionOf(*record), record);
    }
  }
  // Each source keeps its order, and the times decide between the sources.
  while (!by_source.empty()) {
    const auto oldest = std::ranges::min_element(
        by_source, {}, [](const auto& source) { return source.second.begin()->second->time_ms(); });
    joined.records.push_back(oldest->second.extract(oldest->second.begin()).mapped());
    if (oldest->second.empty()) by_source.erase(oldest);
  }
  return joined;
}

void JournalSummary::Add(const JournalRecord& record) {
  marks.Raise(record);
  if (records++ == 0) first_sequence = record.sequence();
  last_sequence = record.sequence();
  oldest_ms = std::min(oldest_ms, record.time_ms());
  newest_ms = std::max(newest_ms, record.time_ms());
}

bool JournalSelection::Precedes(const JournalRecord& a, const JournalRecord& b) const {
  return query_.is_forward ? a.sequence() < b.sequence() : MomentOf(a) > MomentOf(b);
}

bool JournalSelection::MayWant(JournalRecord::Lane lane, const JournalSummary& summary) const {
  if (query_.after.Covers(summary.marks) || (query_.lanes & JournalQuery::BitOf(lane)) == 0 ||
      summary.newest_ms < query_.since_ms || summary.oldest_ms > std::get<0>(query_.before))
    return false;
  if (!is_full()) return true;
  const JournalRecord& worst = *best_.front();
  return query_.is_forward ? summary.first_sequence < worst.sequence() : summary.newest_ms >= worst.time_ms();
}

bool JournalSelection::Wants(const JournalRecord& record) const {
  return (query_.lanes & JournalQuery::BitOf(record.lane())) != 0 && record.time_ms() >= query_.since_ms &&
         MomentOf(record) < query_.before && !query_.after.Covers(record) &&
         (!is_full() || Precedes(record, *best_.front())) &&
         (query_.matches == nullptr || query_.matches(record));
}

void JournalSelection::Add(JournalRecordPtr record) {
  const auto order = [this](const JournalRecordPtr& a, const JournalRecordPtr& b) {
    return Precedes(*a, *b);
  };
  if (is_full()) {
    std::ranges::pop_heap(best_, order);
    best_.pop_back();
  }
  best_.push_back(std::move(record));
  std::ranges::push_heap(best_, order);
}

JournalPage JournalSelection::Finish(const JournalMarks& present) && {
  JournalPage page{.records = {}, .more = is_full(), .next = query_.after, .has_hole = has_hole_};
  std::ranges::sort(
      best_, [this](const JournalRecordPtr& a, const JournalRecordPtr& b) { return Precedes(*a, *b); });
  if (page.more) best_.pop_back();
  page.records = std::move(best_);
  if (!query_.is_forward || !page.more) page.next.Raise(present);
  for (const JournalRecordPtr& record : page.records) page.next.Raise(*record);
  return page;
}

}  // namespace cairn::server
