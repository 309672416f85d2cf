#include "storage/mvcc/key_record.h"

#include <algorithm>
#include <cstring>
#include <limits>
#include <new>

namespace cairn::storage {

KeyRecord* KeyRecord::New(std::string_view key) {
  void* memory = ::operator new(sizeof(KeyRecord) + key.size());
  auto* record = new (memory) KeyRecord();
  record->key_bytes = static_cast<uint32_t>(key.size());
  std::memcpy(static_cast<char*>(memory) + sizeof(KeyRecord), key.data(), key.size());
  return record;
}

void KeyRecord::Delete(KeyRecord* record) {
  if (record->has_history_) delete record->history_;
  record->~KeyRecord();
  ::operator delete(record);
}

KeyVersion KeyRecord::version(size_t number) const {
  const std::span<const KeyVersion> old = older();
  if (number < old.size()) return old[number];
  return number == old.size() ? last_ : Deletion();
}

size_t KeyRecord::LowerBound(EventPosition position) const {
  const std::span<const KeyVersion> old = older();
  if (last_.position() < position)
    return has_deletion_ && Deletion().position() >= position ? old.size() + 1 : versions();
  if (old.empty() || old.back().position() < position) return old.size();
  return static_cast<size_t>(std::ranges::lower_bound(old, position, {}, &KeyVersion::position) -
                             old.begin());
}

std::optional<KeyVersion> KeyRecord::Search(int64_t revision) const {
  const size_t after = LowerBound({Revision(revision), std::numeric_limits<int64_t>::max()});
  if (after == 0) return std::nullopt;
  return version(after - 1);
}

void KeyRecord::Push(const KeyVersion& version) {
  if (!version.live() && live() && version.sub < (1U << kSubBits)) {
    (has_history_ ? history_->deleted_at : deleted_at_) = version.mod;
    deletion_sub_ = version.sub;
    has_deletion_ = true;
    return;
  }
  if (last_.mod != 0) {
    if (!has_history_) history_ = new History{.deleted_at = deleted_at_};
    has_history_ = true;
    history_->entries.push_back(last_);
    if (has_deletion_) history_->entries.push_back(Deletion());
  }
  has_deletion_ = false;
  last_ = version;
}

void KeyRecord::PopOldest() {
  if (!has_history_) {
    last_ = Deletion();
    has_deletion_ = false;
    return;
  }
  History* const history = history_;
  std::vector<KeyVersion>& entries = history->entries;
  if (++history->head == entries.size()) {
    deleted_at_ = history->deleted_at;
    has_history_ = false;
    delete history;
  } else if (history->head * 2 > entries.size()) {
    // The dropped front is given back once it is the larger part, so a hot key's pruning stays linear.
    entries.erase(entries.begin(), entries.begin() + static_cast<int64_t>(history->head));
    entries.shrink_to_fit();
    history->head = 0;
  }
}

HistorySize HistoryOf(const KeyRecord& record) {
  HistorySize sum;
  for (size_t i = 0, count = record.versions(); i < count; ++i)
    sum += HistoryOf(record, record.version(i), /*is_newest=*/i + 1 == count);
  return sum;
}

}  // namespace cairn::storage
