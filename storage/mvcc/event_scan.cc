// The event log as watchers read it, and single events for their previous values.
#include <algorithm>

#include "storage/mvcc/event_chunk.h"
#include "storage/mvcc/store_impl.h"
#include "storage/mvcc/wire.h"

namespace cairn::storage {

namespace {

constexpr size_t kScanBytes = 1 << 20;  // the revision that reaches it is read to its end
constexpr size_t kChunksKept = 8;

// Blocks. Reads whole revisions of [from, to].
void ReadChunk(const StateEngine& engine, int64_t to, size_t deletion_bytes, EventChunk* chunk) {
  const EventKey begin = EncodeEventKey({Revision(chunk->from), 0});
  const EventKey end = EncodeEventKey({Revision(to + 1), 0});
  auto events = engine.Scan(Family::kEvents, View(begin), View(end));
  size_t bytes = 0;
  size_t deleted = 0;  // in the current revision
  std::shared_ptr<StoredTail> tail;
  chunk->end = to + 1;
  for (; events->Valid(); events->Next()) {
    EventPosition position;
    EventRecord record;
    chunk->status = DecodeEventKey(events->key(), &position);
    if (chunk->status.ok()) chunk->status = DecodeEventRecord(position, events->value(), &record);
    if (!chunk->status.ok()) return;
    if (chunk->revisions.empty() || chunk->revisions.back().revision != position.main) {
      if (bytes >= kScanBytes) {
        chunk->end = position.main.value();
        return;
      }
      chunk->revisions.push_back({position.main, {}});
      deleted = 0;
      tail = nullptr;
    }
    const std::string_view key = KeyOfEventWire(record.wire);
    const bool counts = record.is_delete || IsOneOfManyRewrites(record.space, position);
    if (counts && tail == nullptr && (deleted += MemoryOfDeletionEvent(key)) > deletion_bytes)
      chunk->revisions.back().tail = tail = std::make_shared<StoredTail>(engine);
    bytes += record.wire.size() + sizeof(Event);
    if (tail != nullptr) {
      tail->Add(position, record.space, key);
    } else {
      chunk->revisions.back().events.push_back(StoredTail::EventOf(record));
    }
  }
  chunk->status = events->status();
}

// Blocks.
CheckedEvents ReadAndCheck(const StateEngine& engine, EventPosition from, size_t bytes) {
  CheckedEvents found;
  found.next = from;
  auto events = engine.Scan(Family::kEvents, View(EncodeEventKey(from)), {});
  for (; events->Valid(); events->Next()) {
    EventPosition position;
    EventRecord record;
    EventView view;
    found.status = DecodeEventKey(events->key(), &position);
    if (!found.status.ok()) return found;
    found.next = position;
    if (found.bytes >= bytes) return found;
    found.status = DecodeEventRecord(position, events->value(), &record);
    if (found.status.ok() && !ParseEventWire(record.wire, &view)) {
      found.status = absl::DataLossError("a stored event does not parse");
    }
    if (!found.status.ok()) return found;
    ++found.events;
    found.bytes += events->key().size() + events->value().size();
  }
  found.status = events->status();
  // The other tables are small; the engine's own checksums cover them.
  for (const Family family : {Family::kMeta, Family::kLease}) {
    if (!found.status.ok()) return found;
    auto rows = engine.Scan(family, {}, {});
    for (; rows->Valid(); rows->Next()) found.bytes += rows->key().size() + rows->value().size();
    found.status = rows->status();
  }
  found.end = found.status.ok();
  return found;
}

}  // namespace

void StoreImpl::CheckEvents(EventPosition from, size_t bytes, absl::AnyInvocable<void(CheckedEvents)> done) {
  auto found = std::make_shared<CheckedEvents>();
  state_.offload(
      [engine = &state_.engine, from, bytes, found] { *found = ReadAndCheck(*engine, from, bytes); },
      lifetime_.Guard([done = std::move(done), found]() mutable { done(std::move(*found)); }));
}

absl::StatusOr<Revision> StoreImpl::ScanEvents(Revision from, Revision to, absl::Duration budget,
                                               std::function<bool(RevisionEvents&&)> visit,
                                               std::function<void()> wake) {
  if (from < compact_revision()) return absl::OutOfRangeError("events before the compact revision are gone");
  to = std::min(to, revision());
  WorkBudget left(budget);
  bool visited = false;
  while (from <= to) {
    auto it =
        std::find_if(chunks_.begin(), chunks_.end(), [&](const auto& c) { return c->Covers(from.value()); });
    if (it == chunks_.end()) {
      if (visited) return from;
      auto chunk = std::make_shared<EventChunk>();
      chunk->from = from.value();
      chunk->waiters.push_back(std::move(wake));
      if (chunks_.size() >= kChunksKept) {
        // One that somebody waits for is not dropped: its waiters would hang.
        auto oldest = std::find_if(chunks_.begin(), chunks_.end(), [](const auto& c) { return c->ready; });
        if (oldest != chunks_.end()) chunks_.erase(oldest);
      }
      chunks_.push_back(chunk);
      state_.offload(
          [chunk, engine = &state_.engine, last = revision().value(), limit = state_.options.deletion_bytes] {
            ReadChunk(*engine, last, limit, chunk.get());
          },
          lifetime_.Guard([chunk] {
            chunk->ready = true;
            for (auto& waiter : std::exchange(chunk->waiters, {})) waiter();
          }));
      return absl::UnavailableError("reading the event log");
    }
    const std::shared_ptr<EventChunk> chunk = *it;
    if (!chunk->ready) {
      if (visited) return from;
      chunk->waiters.push_back(std::move(wake));
      return absl::UnavailableError("reading the event log");
    }
    std::rotate(it, it + 1, chunks_.end());
    if (!chunk->status.ok()) {
      chunks_.pop_back();
      return chunk->status;
    }
    auto revision =
        std::lower_bound(chunk->revisions.begin(), chunk->revisions.end(), from,
                         [](const RevisionEvents& r, Revision wanted) { return r.revision < wanted; });
    for (; revision != chunk->revisions.end() && revision->revision <= to; ++revision) {
      if (left.spent()) return revision->revision;
      left.Spend(static_cast<int64_t>(revision->events.size()) * kVisitKeyNs);
      visited = true;
      if (!visit(RevisionEvents(*revision))) return revision->revision + 1;
    }
    from = std::min(Revision(chunk->end), to + 1);
  }
  return std::max(from, to + 1);
}

std::shared_ptr<const std::string> StoreImpl::ReadKeyValue(Space space, EventPosition position,
                                                           ReadTier tier) {
  const absl::StatusOr<SharedWire> wire = values_.FetchOne(position, tier);
  if (!wire.ok() && !absl::IsNotFound(wire.status())) ReportDamage();
  EventView event;
  if (!wire.ok() || !ParseEventWire(**wire, &event) || event.is_delete) return nullptr;
  // What is still on disk may be gone logically; members must not differ in what they show.
  const KeyRecord* record = state_.keys.of(space).Find(event.key);
  if (record == nullptr) return nullptr;
  const size_t at = record->LowerBound(position);
  if (at == record->versions() || record->version(at).position() != position) return nullptr;
  if (at + 1 < record->versions() && record->version(at + 1).mod <= state_.committed.compact_revision)
    return nullptr;
  return std::make_shared<const std::string>(event.key_value);
}

}  // namespace cairn::storage
