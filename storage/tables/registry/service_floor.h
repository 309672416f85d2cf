// The floor against mass failure: when so much of a service fails that less than a part of it would be left
// (the plan's floor_percent; services of three instances or more), it is more likely that those who look are
// wrong than that all is lost. What fails beyond the floor is *held*: shown as it was, and marked. Who falls
// first is not held, so what is shown is the last list above the floor.
//
// Only failures are held: TTLs that ran out, and checks. What an owner or a person says (deregistration,
// draining, a state set or reported) counts at once. When the floor is reached again, by recoveries, new
// instances or removals, all that is held is shown as it is. Until then no expiry removes an instance of the
// service, or the removal of those that fell first would bring it back. One that is starting neither counts
// nor fails.
//
// How many instances of a service there are and are truly healthy stands in a record of its own
// (ServiceCount), so that a change costs the same however many there are. Before there is a plan nothing is
// counted or held.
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

namespace cairn::storage {

class ServiceFloor {
 public:
  // Whether the change of an instance (nullptr: there was none) means anything here. Most do not, and need
  // not pay for it. Every removal does.
  static bool Concerns(const cairn::internal::InstanceRecord* before,
                       const cairn::internal::InstanceRecord& after);

  // The plan has another floor now: shows what is held by the former one alone. What was shown as failed
  // stays so.
  static void ApplyNew(TableTxn* txn);

  // One change of one instance; `instance_key` is borrowed.
  ServiceFloor(std::string_view instance_key, TableTxn* txn);

  // Before the record is written: counts it and decides whether it is held. nullptr: there was none, or is
  // none any more.
  void Replace(const cairn::internal::InstanceRecord* before, cairn::internal::InstanceRecord* after);
  // After it has been written: shows what need not be held any longer.
  void Finish();
  // Whether failures of the service are held back.
  bool Holds() const { return stored_.has_value() && stored_->held() > 0; }

 private:
  cairn::internal::ServiceCount Count() const;
  bool Below() const;
  bool HasInstances() const;
  void Release();

  TableTxn* const txn_;
  bool counts_ = false;  // there is a plan
  uint32_t floor_percent_ = 0;
  std::string name_space_;
  std::string service_;
  std::optional<cairn::internal::ServiceCount> stored_;
  cairn::internal::ServiceCount count_;  // if is_counted_, or from Finish on
  bool is_counted_ = false;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_REGISTRY_SERVICE_FLOOR_H_
