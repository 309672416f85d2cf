// The index of one key space: every key with its newest version and the older ones that a reader may still
// ask for, in an ordered tree with counts, and by hash. It also keeps, in the order of revisions, which
// change made an older version unreadable-to-be, so that compaction finds dead revisions without looking at
// the living.
//
// Thread safety: none; belongs to the store's thread.
// Invariants:    changes come in ascending order of position.
#ifndef CAIRN_STORAGE_MVCC_KEY_INDEX_H_
#define CAIRN_STORAGE_MVCC_KEY_INDEX_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <limits>
#include <memory>
#include <string_view>
#include <vector>

#include "storage/mvcc/counted_tree.h"
#include "storage/mvcc/key_record.h"
#include "storage/mvcc/key_table.h"
#include "storage/mvcc/prefix_sums.h"

namespace cairn::storage {

// Revisions that nobody can read any more, oldest change first.
struct DeadRevisions {
  std::deque<EventPosition> puts;
  std::deque<EventPosition> tombstones;
  size_t size() const { return puts.size() + tombstones.size(); }
  bool empty() const { return size() == 0; }
  void clear() {
    puts.clear();
    tombstones.clear();
  }
  void Append(const DeadRevisions& more) {
    puts.insert(puts.end(), more.puts.begin(), more.puts.end());
    tombstones.insert(tombstones.end(), more.tombstones.begin(), more.tombstones.end());
  }
};

class KeyIndex {
 public:
  explicit KeyIndex(Space space = Space::kEtcd) : space_(space) {}

  const KeyRecord* Find(std::string_view key) const { return table_.Find(key); }
  // Starts to load the memory that Find() will need.
  void Prefetch(std::string_view key) const { table_.Prefetch(key); }
  CountedTree::Cursor Seek(std::string_view key) const { return tree_.Seek(key); }
  CountedTree::Cursor SeekLive(std::string_view key) const { return tree_.SeekLive(key); }
  // Moves to the next live key. Deleted keys on the way cost almost nothing.
  void NextLive(CountedTree::Cursor* cursor) const;
  // A reader from this revision on sees no key that is deleted now.
  int64_t last_deletion() const { return last_deletion_; }
  // Visits the live keys that have the prefix and are not below `from`, until `visit` returns false.
  void VisitLive(std::string_view prefix, std::string_view from,
                 const std::function<bool(std::string_view key)>& visit) const;
  uint64_t CountLive(std::string_view prefix) const;

  // Makes `version` the newest of `key` (a tombstone when its `version` is 0). Returns the record.
  KeyRecord* Apply(std::string_view key, const KeyVersion& version);
  // The same for a key that was just found.
  void Apply(const KeyRecord* known, const KeyVersion& version);

  uint64_t CountLive(std::string_view begin, std::string_view end, bool to_the_end) const {
    return tree_.CountLive(begin, end, to_the_end);
  }
  uint64_t live_keys() const { return tree_.live(); }
  uint64_t live_bytes() const { return live_bytes_; }  // of keys and values
  uint64_t key_bytes() const { return key_bytes_; }    // including deleted keys that are still known
  uint64_t old_versions() const { return changes_.size(); }
  HistorySize history() const { return history_; }
  // Add prefixes only after Load().
  PrefixSums& sums() { return sums_; }
  bool CountPrefixes(WorkBudget* budget) { return sums_.Count(tree_, budget); }

  // Forgets what readers at `threshold` and later do not need, at most `max` changes. Returns how many it
  // took.
  size_t Prune(int64_t threshold, size_t max, DeadRevisions* dead);
  // Nothing is left to forget for readers at `threshold` and later.
  bool Pruned(int64_t threshold) const { return oldest_change() > threshold; }
  // Revision of the oldest change that Prune has not seen; the greatest number there is when there is none.
  int64_t oldest_change() const {
    if (changes_.empty()) return std::numeric_limits<int64_t>::max();
    return changes_.front()->version(changes_.front()->begins_deleted ? 0 : 1).mod;
  }

  // Replaces everything by these records, ascending, each complete with its history.
  void Load(std::vector<KeyRecord*> sorted);
  // Empties the index, but keeps its sums of bytes. The result owns the records, and any thread may destroy
  // it.
  std::shared_ptr<void> Release();

 private:
  void Supersede(KeyRecord* record, bool fresh, const KeyVersion& version);
  void AddHistory(const KeyRecord& record, HistorySize added);

  const Space space_;
  CountedTree tree_;
  KeyTable table_;  // of the tree's records
  // One entry for each version that has superseded another or is a deletion, in the order of their positions.
  std::deque<KeyRecord*> changes_;
  uint64_t live_bytes_ = 0;
  int64_t last_deletion_ = 0;
  uint64_t key_bytes_ = 0;
  HistorySize history_;
  PrefixSums sums_;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_MVCC_KEY_INDEX_H_
