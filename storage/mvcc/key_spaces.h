// The indexes of all key spaces. Keys of different spaces never meet; revisions, and so the removal of
// history, are common to all.
//
// Thread safety: none; belongs to the store's thread.
#ifndef CAIRN_STORAGE_MVCC_KEY_SPACES_H_
#define CAIRN_STORAGE_MVCC_KEY_SPACES_H_

#include <algorithm>
#include <cstdint>

#include "storage/mvcc/key_index.h"
#include "storage/ports/tables.h"

namespace cairn::storage {

class KeySpaces {
 public:
  KeyIndex& of(Space space) { return space == Space::kEtcd ? etcd_ : system_; }
  const KeyIndex& of(Space space) const { return space == Space::kEtcd ? etcd_ : system_; }

  uint64_t live_keys() const { return etcd_.live_keys() + system_.live_keys(); }
  uint64_t live_bytes() const { return etcd_.live_bytes() + system_.live_bytes(); }
  uint64_t history_bytes() const { return etcd_.history().disk + system_.history().disk; }

  // As KeyIndex::Prune, over all spaces in the order of revisions: what is removed from the event log is
  // removed in its order.
  size_t Prune(int64_t threshold, size_t max, DeadRevisions* dead) {
    const bool etcd_first = etcd_.oldest_change() <= system_.oldest_change();
    KeyIndex& first = etcd_first ? etcd_ : system_;
    const KeyIndex& other = etcd_first ? system_ : etcd_;
    return first.Prune(std::min(threshold, other.oldest_change()), max, dead);
  }
  bool Pruned(int64_t threshold) const { return etcd_.Pruned(threshold) && system_.Pruned(threshold); }

 private:
  KeyIndex etcd_{Space::kEtcd};
  KeyIndex system_{Space::kSystem};
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_MVCC_KEY_SPACES_H_
