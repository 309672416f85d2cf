// The two forms of an EventTail: one on the index for a revision that is being applied, and one on the
// engine.
//
// Thread safety: none.
#ifndef CAIRN_STORAGE_MVCC_EVENT_TAIL_H_
#define CAIRN_STORAGE_MVCC_EVENT_TAIL_H_

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "storage/mvcc/key_record.h"
#include "storage/mvcc/wire.h"

namespace cairn::storage {

// An estimate, which StoreOptions::deletion_bytes bounds.
inline size_t MemoryOfDeletionEvent(std::string_view key) { return 160 + key.size(); }

// Such a put counts like a deletion, because the end of a session rewrites a record for each of its locks.
inline bool IsOneOfManyRewrites(Space space, EventPosition position) {
  return space == Space::kSystem && position.sub > 1000;
}

// `record` already has `version`, and `wire` describes it.
Event MakeEvent(const KeyRecord& record, const KeyVersion& version, std::string wire);

// Takes 8 bytes for a deletion. Its records stay in the index until their revision is compacted.
class AppliedTail final : public EventTail {
 public:
  explicit AppliedTail(EventPosition first) : first_(first) {}

  void Add(const KeyRecord& record, std::string_view value);

  size_t size() const { return records_.size(); }
  EventPosition PositionOf(size_t number) const {
    return {first_.main, first_.sub + static_cast<int64_t>(number)};
  }
  Event At(size_t number) const;
  absl::Status Visit(Space space, absl::FunctionRef<void(const Event&)> visit) const override;

 private:
  struct Value {
    size_t number;
    std::string bytes;
  };

  const EventPosition first_;
  std::deque<const KeyRecord*> records_;
  std::deque<Value> values_;  // those that are not empty
};

// A worker has just read its events, so they usually come from the page cache.
class StoredTail final : public EventTail {
 public:
  explicit StoredTail(const StateEngine& engine) : engine_(engine) {}

  static Event EventOf(const EventRecord& record);
  void Add(EventPosition position, Space space, std::string_view key);
  absl::Status Visit(Space space, absl::FunctionRef<void(const Event&)> visit) const override;
  absl::Status VisitWanted(IsWanted is_wanted, absl::FunctionRef<void(const Event&)> visit) const override;

 private:
  // Keys are deleted in their order, so a watch of a few keys needs only one run.
  struct Run {
    EventPosition begin;
    EventPosition end = {};
    std::string lowest = {};  // of etcd's keys; empty if it has none
    std::string highest = {};
  };

  absl::Status Read(const Run& run, Space space, absl::FunctionRef<void(const Event&)> visit) const;

  const StateEngine& engine_;
  std::deque<Run> runs_;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_MVCC_EVENT_TAIL_H_
