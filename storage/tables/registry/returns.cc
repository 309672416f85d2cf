#include "storage/tables/registry/returns.h"

#include <string>
#include <vector>

#include "storage/tables/registry/flap_damping.h"
#include "storage/tables/registry/instance_change.h"
#include "storage/tables/registry/service_floor.h"

namespace cairn::storage {
namespace {

void EndRepeatedDrains(const std::string& prefix, TableTxn* txn) {
  std::vector<std::string> drained;
  txn->Visit(Space::kSystem, prefix, [&drained](std::string_view key, const TableValue& value) {
    if (IsOutByRepeatedDrain(ParseInstanceRecord(value))) drained.emplace_back(key);
    return true;
  });
  for (const std::string& key : drained) {
    InstanceChange change(key, txn);
    change.record().set_draining(false);
    change.record().set_note("it has registered since its drain, and too few other instances are healthy");
    change.Put();
  }
}

}  // namespace

void ReturnNeededInstances(const InstanceName& changed, TableTxn* txn) {
  const internal::ServiceCount count = CountOfService(changed, txn);
  if (count.repeated_drains() > count.healthy()) {
    EndRepeatedDrains(InstancePrefix(changed.name_space, changed.service), txn);
  } else if (count.delays_recovery() && count.healthy() == 0) {
    SetDelaysRecovery(changed, /*delays=*/false, txn);
    ShowDelayedRecoveries(InstancePrefix(changed.name_space, changed.service), txn);
  }
}

}  // namespace cairn::storage
