// Reads of the tables' visible revision that finish within one call.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "storage/mvcc/store_impl.h"
#include "storage/mvcc/wire.h"

namespace cairn::storage {
namespace {

// A read can name one large value many times. The reader's next attempt asks for the values beyond this size.
constexpr size_t kMaxTableLoadBytes = 16 << 20;

}  // namespace

class StoreImpl::VisibleTables final : public TableReader {
 public:
  VisibleTables(StoreImpl* store, bool reads_disk) : store_(store), reads_disk_(reads_disk) {}

  std::optional<TableValue> Get(Space space, std::string_view key) override {
    const KeyRecord* record = store_->state_.keys.of(space).Find(key);
    const std::optional<KeyVersion> version = record == nullptr ? std::nullopt : VisibleVersion(*record);
    if (!version.has_value()) return std::nullopt;
    Item item{record, *version, nullptr};
    absl::Status status =
        reads_disk_ ? store_->values_.FetchAll({&item, 1}) : store_->values_.FetchHot({&item, 1});
    EventView event;
    if (status.ok() && ParseEventWire(*item.wire, &event)) return ToTableValue(event);
    if (absl::IsUnavailable(status) && !reads_disk_) {
      if (cold_bytes_ < kMaxTableLoadBytes) cold.push_back(item);
      cold_bytes_ += record->key_bytes + version->value_bytes;
    } else {
      damage = absl::DataLossError(status.ok() ? "a stored event does not parse" : status.message());
    }
    return std::nullopt;
  }

  void VisitKeysFrom(Space space, std::string_view prefix, std::string_view from,
                     const std::function<bool(std::string_view key)>& visit) override {
    const KeyIndex& index = store_->state_.keys.of(space);
    if (!IndexIsAhead()) return index.VisitLive(prefix, from, visit);
    auto cursor = index.Seek(std::max(prefix, from));
    for (; cursor.Valid() && cursor.record()->key().starts_with(prefix); cursor.Next()) {
      if (VisibleVersion(*cursor.record()).has_value() && !visit(cursor.record()->key())) return;
    }
  }

  uint64_t CountKeys(Space space, std::string_view prefix) override {
    if (!IndexIsAhead()) return store_->state_.keys.of(space).CountLive(prefix);
    uint64_t count = 0;
    VisitKeys(space, prefix, [&count](std::string_view /*key*/) { return ++count > 0; });
    return count;
  }

  std::vector<std::string> KeysOfLease(int64_t lease) override {
    if (!IndexIsAhead()) return store_->leases_.SortedKeys(lease, Space::kSystem);
    std::vector<std::string> keys;
    for (auto cursor = store_->state_.keys.of(Space::kSystem).Seek({}); cursor.Valid(); cursor.Next()) {
      const std::optional<KeyVersion> version = VisibleVersion(*cursor.record());
      if (version.has_value() && version->lease == lease) keys.emplace_back(cursor.record()->key());
    }
    return keys;
  }

  std::vector<Item> cold;
  absl::Status damage;

 private:
  // True while the engine refuses a batch. The live counts and the leases then show changes that are not
  // visible yet.
  bool IndexIsAhead() const { return store_->applied_.revision != store_->state_.committed.revision; }

  std::optional<KeyVersion> VisibleVersion(const KeyRecord& record) const {
    const std::optional<KeyVersion> version = record.At(store_->state_.committed.revision);
    return version.has_value() && version->live() ? version : std::nullopt;
  }

  StoreImpl* const store_;
  const bool reads_disk_;
  size_t cold_bytes_ = 0;
};

absl::Status StoreImpl::ReadTables(absl::FunctionRef<void(TableReader&)> read, std::function<void()> wake) {
  if (!has_index_) return absl::AbortedError(state_.fatal.message());
  VisibleTables tables(this, /*reads_disk=*/wake == nullptr);
  read(tables);
  if (!tables.damage.ok()) {
    ReportDamage();
    return tables.damage;
  }
  if (tables.cold.empty()) return absl::OkStatus();
  const auto load = table_loads_.emplace(table_loads_.end());
  *load = values_.StartCold(tables.cold, [this, load, items = tables.cold, wake = std::move(wake)]() mutable {
    // A compaction may have removed the value meanwhile. The next read finds real damage itself.
    values_.TakeCold(**load, items).IgnoreError();
    table_loads_.erase(load);
    wake();
  });
  return absl::UnavailableError("a value is not in memory");
}

}  // namespace cairn::storage
