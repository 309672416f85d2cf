// HashKV: a hash over all that can still be read at or before a revision, in any space. It follows the index,
// so members agree whatever each has physically removed.
#include <xxhash.h>

#include <algorithm>

#include "storage/mvcc/failed_run.h"
#include "storage/mvcc/store_impl.h"
#include "storage/mvcc/wire.h"
#include "storage/ports/coding.h"

namespace cairn::storage {

namespace {

class HashKvRun : public ReadRun {
 public:
  HashKvRun(StoreImpl* store, const KeySpaces* keys, int64_t current, int64_t revision, int64_t compact)
      : store_(store),
        keys_(keys),
        pin_(store->compactor(), std::max<int64_t>(compact, 0)),
        current_(current),
        revision_(revision),
        compact_(compact),
        state_(XXH3_createState(), &XXH3_freeState) {
    XXH3_64bits_reset(state_.get());
  }

  Step Resume(absl::Duration budget, std::function<void()> wake) override {
    ReadTurn turn{ReadMode::kSliced, WorkBudget(budget), std::move(wake)};
    for (;;) {
      if (!fetching_) Collect(&turn.budget);
      if (!items_.empty()) {
        fetching_ = true;
        const Step step = fetch_.Run(store_->Source().values, items_, &turn, &status_);
        if (step != Step::kDone) return step;
        if (!status_.ok()) return Step::kDone;
        fetching_ = false;
        for (const Item& item : items_) Hash(item, &turn.budget);
        items_.clear();
        item_bytes_ = 0;
      }
      if (done_) return Step::kDone;
      if (turn.budget.spent()) return Step::kYield;
    }
  }

  Result TakeResult() override {
    Result result;
    result.revision = Revision(current_);
    if (!status_.ok()) {
      result.error = ClientError::kCorrupt;
      return result;
    }
    AppendIntField(&result.body, 2, static_cast<uint32_t>(XXH3_64bits_digest(state_.get())));
    AppendIntField(&result.body, 3, compact_);
    AppendIntField(&result.body, 4, revision_);
    return result;
  }

 private:
  void Collect(WorkBudget* budget) {
    for (;;) {
      auto cursor = keys_->of(space_).Seek(next_);
      // A key of which nothing was to be hashed may have gone since the last slice.
      if (cursor.Valid() && cursor.record()->key() != next_) next_version_ = EventPosition();
      for (; cursor.Valid(); cursor.Next()) {
        const KeyRecord* record = cursor.record();
        if (budget->spent() || !AddVersions(record)) {
          next_.assign(record->key());
          return;
        }
        budget->Spend(kVisitKeyNs);
      }
      done_ = space_ == Space::kSystem;
      if (done_) return;
      space_ = Space::kSystem;
      next_.clear();
    }
  }

  // Versions after the compact revision, and the one that is live at it. False: the batch is full, and the
  // record's next one is at next_version_: a key that is written all the time may have millions.
  bool AddVersions(const KeyRecord* record) {
    const std::optional<KeyVersion> at_compact = record->At(std::max<int64_t>(compact_, 0));
    if (at_compact.has_value()) next_version_ = std::max(next_version_, at_compact->position());
    const auto add = [&](const KeyVersion& version) {
      if (items_.size() >= kBatchItems || item_bytes_ >= kBatchBytes) {
        next_version_ = version.position();
        return false;
      }
      if (version.mod > compact_ || (version == at_compact && version.live())) {
        items_.push_back({record, version, nullptr});
        item_bytes_ += version.value_bytes;
      }
      return true;
    };
    for (size_t at = record->LowerBound(next_version_); at < record->versions(); ++at) {
      const KeyVersion version = record->version(at);
      if (version.mod > revision_) break;
      if (!add(version)) return false;
    }
    next_version_ = EventPosition();
    return true;
  }

  void Hash(const Item& item, WorkBudget* budget) {
    char position[13];
    StoreLittle64(position, static_cast<uint64_t>(item.version.mod));
    StoreLittle32(position + 8, item.version.sub);
    position[12] = static_cast<char>(item.record->space);
    // Of etcd's space as before there were others: a member of an older version gives the same.
    const size_t size = item.record->space == Space::kEtcd ? sizeof position - 1 : sizeof position;
    XXH3_64bits_update(state_.get(), position, size);
    XXH3_64bits_update(state_.get(), item.wire->data(), item.wire->size());
    budget->SpendBytes(item.wire->size());
  }

  StoreImpl* const store_;
  const KeySpaces* const keys_;
  const Pin pin_;
  const int64_t current_;
  const int64_t revision_;
  const int64_t compact_;
  const std::unique_ptr<XXH3_state_t, decltype(&XXH3_freeState)> state_;
  Space space_ = Space::kEtcd;
  std::string next_;            // the key to go on with
  EventPosition next_version_;  // of that key
  std::vector<Item> items_;
  size_t item_bytes_ = 0;  // of their values
  ItemFetch fetch_;
  bool fetching_ = false;
  bool done_ = false;
  absl::Status status_;
};

}  // namespace

// As in etcd since 3.5: what is live at the compact revision can still be hashed.
std::unique_ptr<ReadRun> StoreImpl::StartHashKv(Revision at) {
  const int64_t current = state_.committed.revision;
  if (at.value() > 0 && at.value() < state_.committed.compact_revision) {
    return std::make_unique<FailedRun>(ClientError::kCompacted, Revision(current));
  }
  if (at.value() > current)
    return std::make_unique<FailedRun>(ClientError::kFutureRevision, Revision(current));
  const int64_t revision = at.value() > 0 ? at.value() : current;
  return std::make_unique<HashKvRun>(this, &state_.keys, current, revision,
                                     state_.committed.compact_revision);
}

}  // namespace cairn::storage
