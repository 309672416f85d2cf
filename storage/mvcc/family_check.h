// The record in the family `meta` that says what the families `events` and `lease` must hold.
//
// Every commit writes the record, so a flush that left out a family is noticed. The record is not part of the
// state hash. An older build neither reads nor updates it, and its applied index then shows that it is stale.
//
// Thread safety: free functions; reads block.
#ifndef CAIRN_STORAGE_MVCC_FAMILY_CHECK_H_
#define CAIRN_STORAGE_MVCC_FAMILY_CHECK_H_

#include <cstdint>
#include <optional>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "storage/mvcc/state_record.h"
#include "storage/mvcc/store.h"
#include "storage/ports/state_engine.h"

namespace cairn::storage {

struct FamilyRecord {
  uint64_t applied_index = 0;
  EventPosition newest_event;   // zero if there is none, or if an older build wrote that event
  uint64_t lease_checksum = 0;  // LeaseTable::checksum()
};

void PutFamilyRecord(const FamilyRecord& record, StateBatch* batch);
// Returns nullopt if the record is missing or stale.
absl::StatusOr<std::optional<FamilyRecord>> ReadFamilyRecord(const StateEngine& engine,
                                                             const StateRecord& state);

// Returns DATA_LOSS if the leases differ from the record, or the newest event is missing. Events above the
// revision are no error, because the log brings them again. Sets `newest_event` if the record is current.
absl::Status CheckFamilies(const StateEngine& engine, const StateRecord& state, uint64_t lease_checksum,
                           EventPosition* newest_event);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_MVCC_FAMILY_CHECK_H_
