#include "storage/mvcc/event_tail.h"

#include <algorithm>
#include <optional>

namespace cairn::storage {

Event MakeEvent(const KeyRecord& record, const KeyVersion& version, std::string wire) {
  Event event;
  event.is_delete = !version.live();
  event.space = record.space;
  event.wire = std::make_shared<const std::string>(std::move(wire));
  event.key = KeyOfEventWire(*event.wire);
  // A watcher sees a transaction as one step. A key that it deletes and puts again therefore has no past.
  if (version.create == version.mod) return event;
  const std::optional<KeyVersion> previous = record.At(version.mod - 1);
  if (previous.has_value() && previous->live()) event.previous = previous->position();
  return event;
}

void AppliedTail::Add(const KeyRecord& record, std::string_view value) {
  if (!value.empty()) values_.push_back({records_.size(), std::string(value)});
  records_.push_back(&record);
  Note(record.space);
}

Event AppliedTail::At(size_t number) const {
  const KeyRecord& record = *records_[number];
  const KeyVersion version = record.version(record.LowerBound(PositionOf(number)));
  if (!version.live()) return MakeEvent(record, version, DeleteEventWire(record.key(), version.mod));
  std::string_view value;
  if (version.value_bytes != 0) value = std::ranges::lower_bound(values_, number, {}, &Value::number)->bytes;
  return MakeEvent(record, version, PutEventWire(record.key(), version, value));
}

absl::Status AppliedTail::Visit(Space space, absl::FunctionRef<void(const Event&)> visit) const {
  for (size_t number = 0; number < records_.size(); ++number) {
    if (records_[number]->space == space) visit(At(number));
  }
  return absl::OkStatus();
}

Event StoredTail::EventOf(const EventRecord& record) {
  auto wire = std::make_shared<const std::string>(record.wire);
  const std::string_view key = KeyOfEventWire(*wire);
  return {record.is_delete, record.space, std::move(wire), key, record.previous};
}

void StoredTail::Add(EventPosition position, Space space, std::string_view key) {
  constexpr int64_t kEventsInRun = 512;
  Note(space);
  if (runs_.empty() || position.sub - runs_.back().begin.sub >= kEventsInRun) runs_.push_back({position});
  Run& run = runs_.back();
  run.end = {position.main, position.sub + 1};
  if (space != Space::kEtcd) return;
  if (run.lowest.empty() || key < run.lowest) run.lowest = key;
  if (key > run.highest) run.highest = key;
}

absl::Status StoredTail::Visit(Space space, absl::FunctionRef<void(const Event&)> visit) const {
  return Read({runs_.front().begin, runs_.back().end}, space, visit);
}

absl::Status StoredTail::VisitWanted(IsWanted is_wanted, absl::FunctionRef<void(const Event&)> visit) const {
  for (const Run& run : runs_) {
    if (run.lowest.empty() || !is_wanted(run.lowest, run.highest)) continue;
    if (absl::Status status = Read(run, Space::kEtcd, visit); !status.ok()) return status;
  }
  return absl::OkStatus();
}

absl::Status StoredTail::Read(const Run& run, Space space,
                              absl::FunctionRef<void(const Event&)> visit) const {
  const auto rows =
      engine_.Scan(Family::kEvents, View(EncodeEventKey(run.begin)), View(EncodeEventKey(run.end)));
  for (; rows->Valid(); rows->Next()) {
    EventPosition position;
    EventRecord record;
    absl::Status status = DecodeEventKey(rows->key(), &position);
    if (status.ok()) status = DecodeEventRecord(position, rows->value(), &record);
    if (!status.ok()) return status;
    if (record.space == space) visit(EventOf(record));
  }
  return rows->status();
}

}  // namespace cairn::storage
