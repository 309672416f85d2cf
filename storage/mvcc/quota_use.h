// How much of a quota is used, and what a command would add to it.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_STORAGE_MVCC_QUOTA_USE_H_
#define CAIRN_STORAGE_MVCC_QUOTA_USE_H_

#include <cstddef>
#include <cstdint>
#include <memory>

#include "absl/container/inlined_vector.h"
#include "proto/internal/auth.pb.h"

namespace cairn::storage {

// Estimated bytes of old versions. A difference may wrap around, and a sum with it then wraps back.
struct HistorySize {
  uint64_t disk = 0;
  uint64_t memory = 0;

  HistorySize operator+(HistorySize other) const { return {disk + other.disk, memory + other.memory}; }
  HistorySize operator-(HistorySize other) const { return {disk - other.disk, memory - other.memory}; }
  HistorySize& operator+=(HistorySize other) { return *this = *this + other; }
};

struct QuotaUse {
  internal::QuotaRecord quota;
  uint64_t used_bytes = 0;
  size_t uncounted_prefixes = 0;  // `used_bytes` is too low until this is 0.
  uint64_t proposed_bytes = 0;    // The member keeps the charges of its unanswered commands here.
  HistorySize history = {};       // It does not count toward the quota.
};

struct QuotaCharge {
  std::shared_ptr<QuotaUse> use;
  uint64_t bytes = 0;  // above 0
};
// Has at most one charge for each quota.
using QuotaCharges = absl::InlinedVector<QuotaCharge, 1>;

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_MVCC_QUOTA_USE_H_
