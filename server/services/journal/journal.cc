// The journal is not replicated state. Storing it there would double the writes of a fleet that starts or
// fails, and would count toward the quota. Instead, a command carries its time and its caller's address. The
// webhook's progress also travels beside the log.
#include "server/services/journal/journal.h"

#include <xxhash.h>

#include <algorithm>
#include <array>
#include <limits>
#include <utility>

namespace cairn::server {
namespace {

// Together with the sync that follows, a record is safe within a second.
constexpr absl::Duration kJournalWritesAfter = absl::Milliseconds(500);
constexpr size_t kJournalBatchBytes = 256 << 10;
constexpr size_t kJournalTailBytes = 1 << 20;
// These two bound the memory while the disk is slow, or while a gap lasts.
constexpr size_t kMostUnwrittenBytes = 4 << 20;
constexpr size_t kMostHeldBytes = 2 << 20;
constexpr absl::Duration kLongestWaitForGap = absl::Seconds(2);

size_t MemoryOfRecord(const JournalRecord& record) {
  return sizeof(JournalRecord) + 96 + record.event().size();
}

// The time tells the events of two clusters apart that were founded with the same id.
JournalRecord NewRecord(JournalRecord::Lane lane, uint64_t source, JournalPosition position, int64_t time_ms,
                        const v1::Event& event) {
  JournalRecord record;
  record.set_lane(lane);
  record.set_source(source);
  record.set_revision(position.revision);
  record.set_ordinal(position.ordinal);
  record.set_time_ms(time_ms);
  const std::array<uint64_t, 4> parts = {source, static_cast<uint64_t>(position.revision), position.ordinal,
                                         static_cast<uint64_t>(time_ms)};
  record.set_id(XXH3_64bits(parts.data(), sizeof parts));
  event.SerializeToString(record.mutable_event());
  return record;
}

}  // namespace

Journal::Journal(Dependencies member)
    : member_(std::move(member)),
      started_ms_(NowMs()),
      files_(std::make_shared<JournalFiles>(member_.data_dir, member_.limits)) {}

Journal::~Journal() {
  searcher_.Stop();
  writer_.Stop();
  const auto first = std::ranges::upper_bound(tail_, written_, {}, &JournalRecord::sequence);
  absl::Status ignored;
  files_->Append(std::vector(first, tail_.end()), &ignored);
  files_->Sync();
}

void Journal::Load() {
  v1::Event event;
  const JournalFiles::Loaded loaded = files_->Load([&](const JournalRecord& record) {
    marks_.Raise(record);
    sequence_ = std::max(sequence_, record.sequence());
    if (!event.ParseFromString(record.event())) return;
    for (const Listener& listener : listeners_) listener(record, event);
  });
  before_tail_ = marks_;
  own_copied_ = marks_.Of(member_.member_id);
  holes_ = loaded.holes;
  lost_ = loaded.lost;
  if (loaded.damaged == 0) return;
  member_.log.Warn(
      "the journal lacks some events, because files are damaged or were cut by a crash. To copy all from the "
      "other members, stop this one and delete the folder",
      {{"folder", WithRealPaths(folder())}, {"files", loaded.damaged}});
}

// --- Adding ---

void Journal::AddApplied(JournalRecord::Lane lane, JournalPosition position, int64_t time_ms,
                         const v1::Event& event) {
  if (position <= marks_.Of(member_.cluster_id)) return;
  JournalRecord record = NewRecord(lane, member_.cluster_id, position, time_ms, event);
  if (time_ms == 0) record.set_time_ms(NowMs());
  if (!has_gap_) return Append(std::move(record), event);
  held_bytes_ += MemoryOfRecord(held_.emplace_back(std::move(record)));
  if (held_bytes_ <= kMostHeldBytes) return;
  held_bytes_ -= MemoryOfRecord(held_.front());
  held_.pop_front();
  ++gaps_;
}

void Journal::AddOwn(JournalRecord::Lane lane, const v1::Event& event) {
  // A counter would go back in a crash, after other members have copied its events.
  const int64_t now_ms = NowMs();
  const JournalPosition position{std::max(1000 * now_ms, marks_.Of(member_.member_id).revision + 1)};
  first_own_ = std::min(first_own_, position);
  Append(NewRecord(lane, member_.member_id, position, now_ms, event), event);
}

void Journal::AddCopy(JournalRecord record, bool follows_hole) {
  if (!JournalRecord::Lane_IsValid(record.lane())) return;
  if (record.source() == member_.cluster_id) ReleaseHeld(PositionOf(record));
  if (follows_hole && !marks_.Covers(record)) {
    holes_.Raise(record);
    lost_ = ++sequence_;
  }
  if (record.source() != member_.member_id) return AppendEncoded(std::move(record));
  const bool is_lost =
      !marks_.Covers(record) || (own_copied_ < PositionOf(record) && PositionOf(record) < first_own_);
  own_copied_ = std::max(own_copied_, PositionOf(record));
  v1::Event event;
  if (!is_lost || !event.ParseFromString(record.event())) return;
  // It comes after newer ones, so a reader could pass it.
  if (marks_.Covers(record)) holes_.Raise(record);
  Append(std::move(record), event);
}

JournalMarks Journal::MarksOfCopies() const {
  JournalMarks marks = marks_;
  marks.Set(member_.member_id, own_copied_);
  return marks;
}

void Journal::AppendEncoded(JournalRecord record) {
  if (v1::Event event; !marks_.Covers(record) && event.ParseFromString(record.event()))
    Append(std::move(record), event);
}

void Journal::Append(JournalRecord record, const v1::Event& event) {
  marks_.Raise(record);
  if (record.source() == member_.cluster_id && std::exchange(hole_is_open_, false)) {
    holes_.Raise(record);
    lost_ = ++sequence_;
  }
  record.set_sequence(++sequence_);
  record.set_lost(lost_);
  record.clear_segments();
  ++added_;
  for (const Listener& listener : listeners_) listener(record, event);
  if (writing_bytes_ > kMostUnwrittenBytes) {
    ++dropped_;
    lost_ = sequence_;
    holes_.Raise(record);
    problem_ = absl::UnavailableError("the disk is too slow");
    return;
  }
  const size_t bytes = MemoryOfRecord(record);
  tail_bytes_ += bytes;
  unwritten_bytes_ += bytes;
  unwritten_.push_back(tail_.emplace_back(std::make_shared<const JournalRecord>(std::move(record))));
  if (unwritten_bytes_ >= kJournalBatchBytes) return Write();
  if (write_timer_ == nullptr) write_timer_ = member_.loop.After(kJournalWritesAfter, [this] { Write(); });
}

void Journal::Write() {
  write_timer_.reset();
  const size_t bytes = std::exchange(unwritten_bytes_, 0);
  writing_bytes_ += bytes;
  writer_.Post([this, bytes, records = std::exchange(unwritten_, {}), alive = lifetime_.token()] {
    absl::Status problem;
    const size_t lost = files_->Append(records, &problem);
    written_ = records.back()->sequence();
    member_.loop.Post([this, alive, last = written_, bytes, lost, problem] {
      if (alive) OnWritten(last, bytes, lost, problem);
    });
  });
}

void Journal::OnWritten(uint64_t last_sequence, size_t bytes, size_t lost, const absl::Status& problem) {
  writing_bytes_ -= bytes;
  dropped_ += lost;
  if (lost > 0) lost_ = std::max(lost_, last_sequence);
  if (problem_.ok() && !problem.ok()) {
    member_.log.Warn("cannot write the journal, so a restart forgets the newest events",
                     {{"reason", WithRealPaths(problem)}});
  }
  problem_ = WithRealPaths(problem);
  for (; tail_bytes_ > kJournalTailBytes && tail_.front()->sequence() <= last_sequence; tail_.pop_front()) {
    tail_bytes_ -= MemoryOfRecord(*tail_.front());
    before_tail_.Raise(*tail_.front());
  }
  SyncSoon();
}

// The writer does not sync, because new records would pile up in memory meanwhile.
void Journal::SyncSoon() {
  wants_sync_ = std::exchange(is_syncing_, true);
  if (wants_sync_) return;
  member_.loop.Offload([files = files_] { files->Sync(); }, lifetime_.Guard([this] {
    is_syncing_ = false;
    if (wants_sync_) SyncSoon();
  }));
}

// --- Gaps ---

void Journal::BeginGap() {
  has_gap_ = true;
  ++gaps_;
}

void Journal::ReleaseHeld(JournalPosition end) {
  for (; !held_.empty() && PositionOf(held_.front()) < end; held_.pop_front()) {
    held_bytes_ -= MemoryOfRecord(held_.front());
    AppendEncoded(std::move(held_.front()));
  }
}

void Journal::EndGap(bool is_filled) {
  hole_is_open_ |= !is_filled;
  has_gap_ = false;
  ReleaseHeld({std::numeric_limits<int64_t>::max()});
  gap_timer_.reset();
  for (auto& done : std::exchange(after_gap_, {})) done();
}

void Journal::AfterGap(absl::AnyInvocable<void()> done) {
  if (!has_gap_) return done();
  after_gap_.push_back(std::move(done));
  if (after_gap_.size() > 1) return;
  gap_timer_ = member_.loop.After(kLongestWaitForGap, [this] {
    for (auto& each : std::exchange(after_gap_, {})) each();
  });
}

// --- Reading ---

void Journal::Read(Reader reader, JournalQuery query, absl::AnyInvocable<void(JournalPage)> done) {
  const bool is_recent = query.after.Covers(before_tail_);
  const bool has_all = query.after.Covers(marks_);
  JournalSelection selection(std::move(query));
  selection.NoteHoles(holes_);
  const auto offer = [](const auto& records, JournalSelection* to) {
    for (const JournalRecordPtr& record : records) {
      if (to->Wants(*record)) to->Add(record);
    }
  };
  if (is_recent && selection.query().is_forward) {
    if (!has_all) offer(tail_, &selection);
    return done(std::move(selection).Finish(marks_));
  }
  const uint64_t end = tail_.empty() ? sequence_ + 1 : tail_.front()->sequence();
  auto answer = lifetime_.Guard(std::move(done));
  (reader == Reader::kMember ? writer_ : searcher_)
      .Post([this, offer, end, present = marks_, tail = std::vector(tail_.rbegin(), tail_.rend()),
             selection = std::move(selection), answer = std::move(answer)]() mutable {
        offer(tail, &selection);
        files_->Select(end, &selection);
        member_.loop.Post([page = std::move(selection).Finish(present),
                           answer = std::move(answer)]() mutable { answer(std::move(page)); });
      });
}

int64_t Journal::CompleteSinceMs(JournalRecord::Lane lane) const {
  const JournalFiles::Reach reach = files_->ReachOf(lane);
  return reach.has_dropped ? reach.oldest_ms : std::min(reach.oldest_ms, started_ms_);
}

void Journal::AddMetrics(MetricFamilies* out) const {
  out->Counter("cairn_journal_events_total", "Events that this member has added to its journal.", added_);
  out->Counter("cairn_journal_dropped_total",
               "Events that the disk did not take, because it was full or slow.", dropped_);
  out->Gauge("cairn_journal_disk_bytes", "Size of the journal's files.", files_->bytes());
}

}  // namespace cairn::server
