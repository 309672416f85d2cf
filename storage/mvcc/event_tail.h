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
  StoredTail(const StateEngine& engine, EventPosition first) : engine_(engine), first_(first) {}

  static Event EventOf(const EventRecord& record);
  absl::Status Visit(Space space, absl::FunctionRef<void(const Event&)> visit) const override;

 private:
  const StateEngine& engine_;
  const EventPosition first_;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_MVCC_EVENT_TAIL_H_
