// How long an operator's decisions about an instance last.
//
//   state        Until it is cleared. An unhealthy one from cairn's own API outlasts a removal, and only that
//                API replaces or clears it, so that a deploy tool cannot end it by accident.
//   maintenance  Until it is ended, or Consul's API or a critical check removes the instance. It outlasts
//                other removals, because an agent deregisters the services of its file when it stops. One
//                that stands for the host's maintenance outlasts every removal.
//   drain, edit  Until a removal, or a registration that may be a new run of the program: it differs from the
//                last one, or the instance has failed since the decision. Eureka's override outlasts all of
//                Eureka's registrations. returns.h can end a drain too.
//
// What outlasts a removal waits for a week, for the same id at the same address.
//
// Thread safety: none; the store's thread, while it applies.
#ifndef CAIRN_STORAGE_TABLES_REGISTRY_OVERRIDES_H_
#define CAIRN_STORAGE_TABLES_REGISTRY_OVERRIDES_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "proto/internal/registry.pb.h"
#include "storage/ports/tables.h"

namespace cairn::storage {

inline constexpr int64_t kDecisionsOutlastRemovalS = int64_t{7} * 24 * 3600;

// The key of a RemovedInstanceRecord.
std::string RemovedKeyOf(std::string_view instance_key);

// These three return false if the record was as the command wants it.
bool Decide(const internal::InstanceDrain& command, std::string_view user, internal::InstanceRecord* record);
bool Decide(const internal::InstanceStatus& command, std::string_view user, internal::InstanceRecord* record);
bool Decide(const internal::InstanceEdit& command, std::string_view user, internal::InstanceRecord* record);

// Ends the decisions that do not outlast this registration.
void EndDecisions(const internal::InstanceRegistration& command, internal::InstanceRecord* record);
// Call it before each write of a record. It notes a failure, and drops the details of what has ended.
void UpdateOverrides(internal::InstanceRecord* record);

// The instance is being removed. The cause is kept for its agent.
void RememberDecisions(std::string_view instance_key, const internal::InstanceRecord& record,
                       internal::RemovalCause cause, TableTxn* txn);
// The instance was not registered. `record` has its new spec.
void RecallDecisions(std::string_view instance_key, internal::InstanceRecord* record, TableTxn* txn);
// Returns false if none was remembered.
bool ForgetDecisions(std::string_view instance_key, TableTxn* txn);
// The lease of a RemovedInstanceRecord has expired.
void ExpireDecisions(const std::string& removed_key, TableTxn* txn);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_REGISTRY_OVERRIDES_H_
