// What the key index knows of one key: its newest version, and the older ones that can still be read.
//
// Thread safety: none; belongs to the key index.
// Memory:        one allocation a key, the key's bytes inline; a History only for keys that were put
//                more than once. A deletion allocates nothing.
#ifndef CAIRN_STORAGE_MVCC_KEY_RECORD_H_
#define CAIRN_STORAGE_MVCC_KEY_RECORD_H_

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "storage/mvcc/store.h"

namespace cairn::storage {

// One change of one key, without the value. `version` 0 is a tombstone: the key does not exist from here on.
struct KeyVersion {
  int64_t mod = 0;
  int64_t create = 0;
  int64_t version = 0;
  int64_t lease = 0;
  uint32_t sub = 0;  // position within the revision `mod`
  uint32_t value_bytes = 0;

  bool live() const { return version != 0; }
  EventPosition position() const { return {Revision(mod), sub}; }
  bool operator==(const KeyVersion&) const = default;
};

// The versions of a key are, oldest first: those in its History, `last_`, and perhaps a deletion.
class KeyRecord {
 public:
  // Allocates the record with a copy of the key behind it. It has no version yet.
  static KeyRecord* New(std::string_view key);
  static void Delete(KeyRecord* record);

  std::string_view key() const {
    return {reinterpret_cast<const char*>(this) + sizeof(KeyRecord), key_bytes};
  }

  bool live() const { return !has_deletion_ && last_.live(); }
  KeyVersion newest() const { return has_deletion_ ? Deletion() : last_; }
  size_t versions() const { return older().size() + (last_.mod != 0 ? 1 : 0) + (has_deletion_ ? 1 : 0); }
  // Number 0 is the oldest.
  KeyVersion version(size_t number) const;
  // Returns the number of the first version at `position` or behind it, or versions().
  size_t LowerBound(EventPosition position) const;

  // The version a reader at `revision` sees, tombstones included; nothing when the key was not yet born.
  std::optional<KeyVersion> At(int64_t revision) const {
    if (!has_deletion_ && last_.mod <= revision && last_.mod != 0) return last_;
    return Search(revision);
  }

  void Push(const KeyVersion& version);
  // A newer version must exist.
  void PopOldest();

 private:
  static constexpr int kSubBits = 27;

  struct History {
    std::vector<KeyVersion> entries = {};
    size_t head = 0;  // The entries before it have been popped.
    int64_t deleted_at = 0;
  };

  std::span<const KeyVersion> older() const {
    if (!has_history_) return {};
    return std::span(history_->entries).subspan(history_->head);
  }
  KeyVersion Deletion() const {
    return {.mod = has_history_ ? history_->deleted_at : deleted_at_, .sub = deletion_sub_};
  }
  std::optional<KeyVersion> Search(int64_t revision) const;

  KeyVersion last_;
  union {
    int64_t deleted_at_ = 0;
    History* history_;  // if has_history_
  };
  uint32_t deletion_sub_ : kSubBits = 0;
  bool has_deletion_ : 1 = false;
  bool has_history_ : 1 = false;

 public:
  // The index sets these two. The first says that the oldest version is a deletion that Prune() has yet to
  // see.
  bool begins_deleted : 1 = false;
  Space space : 2 = Space::kEtcd;
  uint32_t key_bytes = 0;
};
static_assert(sizeof(KeyRecord) == 56, "every key takes this much memory");

// The estimated memory of a key without its bytes, and of each further version.
inline constexpr uint64_t kMemoryOfVersion = 112;

// What a compaction would free of this version.
inline HistorySize HistoryOf(const KeyRecord& record, const KeyVersion& version, bool is_newest) {
  if (is_newest && version.live()) return {};
  return {kEventOverhead + record.key_bytes + version.value_bytes,
          is_newest ? record.key_bytes : kMemoryOfVersion};
}
// The same for all versions.
HistorySize HistoryOf(const KeyRecord& record);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_MVCC_KEY_RECORD_H_
