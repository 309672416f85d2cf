// Remembers which failed instances may serve as a last resort. service_floor.h decides when they do.
//
// A failure is a record that is attached to a lease, so that no rule reads a clock. The lease lasts one
// minute. When the instance is held for the first time, the lease is replaced by one of 15 minutes. Nothing
// extends that lease. An instance without the record is never held. The records exist only while the health
// plan has `last_resort`.
//
// Thread safety: none; the store's thread, while it applies.
#ifndef CAIRN_STORAGE_TABLES_REGISTRY_LAST_RESORT_H_
#define CAIRN_STORAGE_TABLES_REGISTRY_LAST_RESORT_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "proto/internal/registry.pb.h"
#include "storage/ports/tables.h"

namespace cairn::storage {

// Failures that are at most this far apart count as one mass failure.
inline constexpr int64_t kMassFailureSeconds = 60;
inline constexpr int64_t kLongestHoldSeconds = 900;

std::string FailureKeyOf(std::string_view instance_key);

std::optional<cairn::internal::LastResortRecord> FindFailure(std::string_view instance_key, TableTxn* txn);

// Returns the keys of the instances that have a failure and begin with `instance_prefix`.
std::vector<std::string> InstancesWithFailure(std::string_view instance_prefix, TableTxn* txn);

// Stores a failure with a new lease. `before` is the healthy state that a hold shows.
void RememberFailure(std::string_view instance_key, cairn::v1::InstanceState before, bool is_held,
                     TableTxn* txn);
void ForgetFailure(std::string_view instance_key, TableTxn* txn);

// The lease of a failure has expired. Ends the instance's hold, if it has one.
void ExpireFailure(const std::string& failure_key, TableTxn* txn);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_REGISTRY_LAST_RESORT_H_
