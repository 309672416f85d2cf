// The engine stores each value once, in the order of revisions, and only this index orders the keys. Writing
// in the order of keys would make RocksDB's compactions cost more CPU and disk.
#include "storage/mvcc/key_index.h"

#include <algorithm>
#include <utility>

namespace cairn::storage {

KeyRecord* KeyIndex::Apply(std::string_view key, const KeyVersion& version) {
  KeyRecord* record = table_.Find(key);
  const bool fresh = record == nullptr;
  if (fresh) {
    record = tree_.Insert(key);
    record->space = space_;
    table_.Insert(record);
    key_bytes_ += key.size();
  }
  Supersede(record, fresh, version);
  return record;
}

void KeyIndex::Apply(const KeyRecord* known, const KeyVersion& version) {
  Supersede(const_cast<KeyRecord*>(known), false, version);  // the index owns it
}

void KeyIndex::Supersede(KeyRecord* record, bool fresh, const KeyVersion& version) {
  if (!sums_.empty()) sums_.OnChange(*record, version);
  const KeyVersion before = record->newest();
  if (before.live()) live_bytes_ -= record->key_bytes + before.value_bytes;
  record->Push(version);
  if (!fresh || !version.live()) {
    HistorySize added = HistoryOf(*record, version, /*is_newest=*/true);
    if (fresh) {
      record->begins_deleted = true;
    } else {
      added +=
          HistoryOf(*record, before, /*is_newest=*/false) - HistoryOf(*record, before, /*is_newest=*/true);
    }
    AddHistory(*record, added);
    changes_.push_back(record);
  }
  if (version.live()) {
    live_bytes_ += record->key_bytes + version.value_bytes;
  } else {
    last_deletion_ = version.mod;
  }
  if (before.live() != version.live()) tree_.AddLive(record->key(), version.live() ? 1 : -1);
}

void KeyIndex::AddHistory(const KeyRecord& record, HistorySize added) {
  history_ += added;
  if (!sums_.empty()) sums_.AddHistory(record.key(), added);
}

size_t KeyIndex::Prune(int64_t threshold, size_t max, DeadRevisions* dead) {
  size_t taken = 0;
  for (; taken < max && !Pruned(threshold); ++taken) {
    KeyRecord* record = changes_.front();
    changes_.pop_front();
    const auto forget_oldest = [&](bool is_newest) {
      const KeyVersion old = record->version(0);
      (old.live() ? dead->puts : dead->tombstones).push_back(old.position());
      AddHistory(*record, HistorySize() - HistoryOf(*record, old, is_newest));
    };
    if (record->begins_deleted) {
      record->begins_deleted = false;
    } else {
      forget_oldest(/*is_newest=*/false);
      record->PopOldest();
    }
    if (!record->live() && record->versions() == 1) {
      forget_oldest(/*is_newest=*/true);
      key_bytes_ -= record->key_bytes;
      table_.Erase(record);
      tree_.Erase(record->key());
    }
  }
  return taken;
}

void KeyIndex::Load(std::vector<KeyRecord*> sorted) {
  changes_.clear();
  live_bytes_ = key_bytes_ = 0;
  history_ = {};
  std::deque<std::pair<EventPosition, KeyRecord*>> changes;
  table_.Reset(sorted.size());
  for (KeyRecord* record : sorted) {
    record->space = space_;
    table_.Insert(record);
    if (record->live()) live_bytes_ += record->key_bytes + record->newest().value_bytes;
    if (!record->live()) last_deletion_ = std::max(last_deletion_, record->newest().mod);
    key_bytes_ += record->key_bytes;
    history_ += HistoryOf(*record);
    record->begins_deleted = !record->version(0).live();
    for (size_t i = record->begins_deleted ? 0 : 1; i < record->versions(); ++i)
      changes.emplace_back(record->version(i).position(), record);
  }
  std::sort(changes.begin(), changes.end(), [](const auto& a, const auto& b) { return a.first < b.first; });
  for (; !changes.empty(); changes.pop_front()) changes_.push_back(changes.front().second);
  tree_.BulkLoad(std::move(sorted));
}

std::shared_ptr<void> KeyIndex::Release() {
  const auto released = std::make_shared<CountedTree>();
  released->Swap(tree_);
  table_.Reset(0);
  changes_.clear();
  return released;
}

void KeyIndex::NextLive(CountedTree::Cursor* cursor) const {
  // A seek costs about as much as a walk over this many dead records.
  constexpr int kDeadBeforeSeek = 64;
  cursor->Next();
  for (int dead = 0; cursor->Valid() && !cursor->record()->live(); cursor->Next()) {
    if (++dead < kDeadBeforeSeek) continue;
    *cursor = tree_.SeekLive(cursor->record()->key());
    return;
  }
}

void KeyIndex::VisitLive(std::string_view prefix, std::string_view from,
                         const std::function<bool(std::string_view key)>& visit) const {
  CountedTree::Cursor cursor = tree_.Seek(std::max(prefix, from));
  for (; cursor.Valid() && cursor.record()->key().starts_with(prefix); NextLive(&cursor)) {
    if (cursor.record()->live() && !visit(cursor.record()->key())) return;
  }
}

uint64_t KeyIndex::CountLive(std::string_view prefix) const {
  const std::string end = EndOfPrefix(std::string(prefix));
  return tree_.CountLive(prefix, end, /*to_the_end=*/end == std::string_view("\0", 1));
}

}  // namespace cairn::storage
