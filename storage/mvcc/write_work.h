// Estimates the work of a write from the index, before the write is proposed.
//
// Thread safety: free functions, on the store's thread.
#ifndef CAIRN_STORAGE_MVCC_WRITE_WORK_H_
#define CAIRN_STORAGE_MVCC_WRITE_WORK_H_

#include <cstdint>

#include "storage/mvcc/key_index.h"

namespace cairn::storage {

// Reading a value takes as long as visiting so many keys. A rule of the log uses this number.
inline constexpr uint64_t kValueCost = 20;

// As Store::KeysInRanges() and Store::WorkOf().
uint64_t CountKeysInRanges(const internal::Command& command, const KeyIndex& index);
WriteWork EstimateWork(const internal::Command& command, const KeyIndex& index);

// Estimates the size of the answer.
uint64_t BytesOfPreviousValues(const etcdserverpb::DeleteRangeRequest& request, const KeyIndex& index);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_MVCC_WRITE_WORK_H_
