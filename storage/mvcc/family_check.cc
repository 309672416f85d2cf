#include "storage/mvcc/family_check.h"

#include <xxhash.h>

#include <array>
#include <memory>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "storage/mvcc/wire.h"
#include "storage/ports/coding.h"

namespace cairn::storage {
namespace {

constexpr std::string_view kFamiliesKey = "families";
constexpr size_t kFamilyFieldBytes = 32;
constexpr size_t kFamilyRecordBytes = kFamilyFieldBytes + 8;

}  // namespace

void PutFamilyRecord(const FamilyRecord& record, StateBatch* batch) {
  std::array<char, kFamilyRecordBytes> bytes;
  char* to = bytes.data();
  StoreLittle64(to, record.applied_index);
  StoreLittle64(to + 8, static_cast<uint64_t>(record.newest_event.main.value()));
  StoreLittle64(to + 16, static_cast<uint64_t>(record.newest_event.sub));
  StoreLittle64(to + 24, record.lease_checksum);
  StoreLittle64(to + kFamilyFieldBytes, XXH3_64bits(to, kFamilyFieldBytes));
  batch->Put(Family::kMeta, kFamiliesKey, {to, bytes.size()});
}

absl::StatusOr<std::optional<FamilyRecord>> ReadFamilyRecord(const StateEngine& engine,
                                                             const StateRecord& state) {
  std::string bytes;
  absl::Status status = engine.Get(Family::kMeta, kFamiliesKey, ReadTier::kAll, &bytes);
  if (absl::IsNotFound(status)) return std::nullopt;
  if (!status.ok()) return status;
  const char* from = bytes.data();
  if (bytes.size() != kFamilyRecordBytes ||
      LoadLittle64(from + kFamilyFieldBytes) != XXH3_64bits(from, kFamilyFieldBytes)) {
    return absl::DataLossError("the state's record of its column families is damaged");
  }
  FamilyRecord record;
  record.applied_index = LoadLittle64(from);
  record.newest_event.main = Revision(static_cast<int64_t>(LoadLittle64(from + 8)));
  record.newest_event.sub = static_cast<int64_t>(LoadLittle64(from + 16));
  record.lease_checksum = LoadLittle64(from + 24);
  if (record.applied_index != state.applied_index) return std::nullopt;
  return record;
}

absl::Status CheckFamilies(const StateEngine& engine, const StateRecord& state, uint64_t lease_checksum,
                           EventPosition* newest_event) {
  const absl::StatusOr<std::optional<FamilyRecord>> read = ReadFamilyRecord(engine, state);
  if (!read.ok()) return read.status();
  const std::optional<FamilyRecord>& record = *read;
  if (!record) return absl::OkStatus();
  if (record->lease_checksum != lease_checksum) {
    return absl::DataLossError(absl::StrCat(
        "the state's column families disagree: the leases are not those of entry ", state.applied_index));
  }
  *newest_event = record->newest_event;
  // After a restore, the newest event can lie below the compact revision, where it may have been removed.
  const int64_t revision = newest_event->main.value();
  if (revision == 0 || revision < state.compact_revision) return absl::OkStatus();
  const EventKey key = EncodeEventKey(*newest_event);
  const std::unique_ptr<StateIterator> events = engine.Scan(Family::kEvents, View(key), {});
  if (events->Valid() && events->key() == View(key)) return absl::OkStatus();
  if (!events->status().ok()) return events->status();
  return absl::DataLossError(absl::StrCat(
      "the state's column families disagree: the newest event, of revision ", revision, ", is missing"));
}

}  // namespace cairn::storage
