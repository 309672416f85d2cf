// The floor against mass failure. If most of a service fails at once, faulty checks are more likely than a
// dead service. The floor then *holds* failed instances: they keep their healthy state and are marked. It
// needs three instances. A starting instance neither counts nor fails. The health plan selects one of two
// rules:
//
//   last_resort    The service is below the floor while it has no healthy instance. When its last healthy
//                  instance fails, all instances that have just failed are held (last_resort.h). An instance
//                  whose check has found its port closed is not held.
//   floor_percent  The service is below the floor while a smaller part of it is healthy. Each instance that
//                  fails below the floor is held. Those that failed earlier are not.
//
// Only expired TTLs and failed checks are held. Deregistration, draining and states that are set or reported
// count at once. When the service reaches the floor again, every hold ends. Until then no expiry removes an
// instance, because removals could leave too few instances for a floor.
//
// The last resort has one exception, the *slow release*. If a held instance returns from an expired TTL, the
// other silent instances probably return soon too. Their holds then last for one more TTL. A lease on the
// service's count measures that time.
//
// From level 13 on, members can begin such a time, because only they see heartbeats and runs of checks. They
// do so when no instance shows life, and when an unreachable one returns (ServiceCount.expects).
//
// How many instances of a service there are and are truly healthy stands in a record of its own
// (ServiceCount), so that a change costs the same however many there are. Before there is a plan nothing is
// held, and below level 15 nothing is counted.
//
// Thread safety: none; the store's thread, while it applies.
#ifndef CAIRN_STORAGE_TABLES_REGISTRY_SERVICE_FLOOR_H_
#define CAIRN_STORAGE_TABLES_REGISTRY_SERVICE_FLOOR_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "proto/internal/registry.pb.h"
#include "storage/ports/tables.h"
#include "storage/tables/registry/instance_record.h"

namespace cairn::storage {

// All is 0 if the instance's service is not counted.
cairn::internal::ServiceCount CountOfService(const InstanceName& instance, TableTxn* txn);
// The service must be counted, and have no ServiceFloor at present.
void SetDelaysRecovery(const InstanceName& instance, bool delays, TableTxn* txn);
// True if the instance is among ServiceCount.healthy, or among ServiceCount.repeated_drains.
bool CountsAsHealthy(const cairn::internal::InstanceRecord& record);
bool IsOutByRepeatedDrain(const cairn::internal::InstanceRecord& record);

class ServiceFloor {
 public:
  // Whether the change of an instance (nullptr: there was none) means anything here. Most do not, and need
  // not pay for it. Every removal does.
  static bool Concerns(const cairn::internal::InstanceRecord* before,
                       const cairn::internal::InstanceRecord& after);

  // The plan has another floor now. Ends the holds that the new floor does not allow, and begins none.
  static void ApplyNew(const cairn::internal::HealthPlan& plan, TableTxn* txn);

  // The lease of a service's count has expired.
  static void EndSlowRelease(std::string_view count_key, TableTxn* txn);

  // One change of one instance; `instance_key` is borrowed.
  ServiceFloor(std::string_view instance_key, TableTxn* txn);

  // Before the record is written: counts it and decides whether it is held. nullptr: there was none, or is
  // none any more.
  void Replace(const cairn::internal::InstanceRecord* before, cairn::internal::InstanceRecord* after);
  // After it has been written: begins or ends the holds of the other instances.
  void Finish();
  // Instead of Replace() and Finish(). It does not extend a time of the same kind. 0 seconds end a time of
  // failures.
  void Expect(cairn::internal::ServiceCount::Expected expected, uint32_t seconds);

  // Whether failures of the service are held back.
  bool Holds() const { return stored_.has_value() && stored_->held() > 0; }

 private:
  cairn::internal::ServiceCount Count() const;
  bool Below() const;
  bool HasInstances() const;
  void DecideLastResort(const cairn::internal::InstanceRecord* before,
                        cairn::internal::InstanceRecord* after);
  void HoldRecentFailures();
  void LimitHolds();
  void Release(bool keeps_silent);

  TableTxn* const txn_;
  const std::string_view instance_key_;
  bool counts_ = false;
  bool last_resort_ = false;
  bool has_witness_ = false;        // This change shows life of an instance that was not held.
  bool lost_last_healthy_ = false;  // by this change, and through a failure
  uint32_t returned_ttl_s_ = 0;     // Not 0 if this change brings a held instance back from an expired TTL.
  int64_t release_lease_ = 0;       // Not 0 during a slow release.
  uint32_t floor_percent_ = 0;
  std::string name_space_;
  std::string service_;
  std::optional<cairn::internal::ServiceCount> stored_;
  cairn::internal::ServiceCount count_;  // if is_counted_, or from Finish on
  bool is_counted_ = false;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_REGISTRY_SERVICE_FLOOR_H_
