#include "storage/tables/registry/last_resort.h"

#include "common/check.h"
#include "storage/tables/registry/instance_change.h"
#include "storage/tables/registry/instance_record.h"

namespace cairn::storage {

using cairn::internal::LastResortRecord;

namespace {

std::string InstanceKeyOfFailure(std::string_view failure_key) {
  std::string key(failure_key);
  key[0] = kInstanceTable;
  return key;
}

}  // namespace

std::string FailureKeyOf(std::string_view instance_key) {
  std::string key(instance_key);
  key[0] = kLastResortTable;
  return key;
}

std::optional<LastResortRecord> FindFailure(std::string_view instance_key, TableTxn* txn) {
  const std::optional<TableValue> value = txn->Get(Space::kSystem, FailureKeyOf(instance_key));
  if (!value.has_value()) return std::nullopt;
  LastResortRecord failure;
  CAIRN_CHECK(failure.ParseFromString(*value->bytes)) << "a stored failure does not parse";
  return failure;
}

std::vector<std::string> InstancesWithFailure(std::string_view instance_prefix, TableTxn* txn) {
  std::vector<std::string> keys;
  txn->VisitKeys(Space::kSystem, FailureKeyOf(instance_prefix), [&keys](std::string_view key) {
    keys.push_back(InstanceKeyOfFailure(key));
    return true;
  });
  return keys;
}

void RememberFailure(std::string_view instance_key, cairn::v1::InstanceState before, bool is_held,
                     TableTxn* txn) {
  const std::string key = FailureKeyOf(instance_key);
  const std::optional<TableValue> former = txn->Get(Space::kSystem, key);
  LastResortRecord failure;
  failure.set_state(before);
  failure.set_was_held(is_held);
  const int64_t lease = txn->GrantLease(is_held ? kLongestHoldSeconds : kMassFailureSeconds);
  txn->Put(Space::kSystem, key, failure.SerializeAsString(), lease);
  if (former.has_value()) txn->EndLease(former->lease);
}

void ForgetFailure(std::string_view instance_key, TableTxn* txn) {
  const std::string key = FailureKeyOf(instance_key);
  const std::optional<TableValue> value = txn->Get(Space::kSystem, key);
  if (!value.has_value()) return;
  txn->Delete(Space::kSystem, key);
  txn->EndLease(value->lease);
}

void ExpireFailure(const std::string& failure_key, TableTxn* txn) {
  txn->Delete(Space::kSystem, failure_key);
  InstanceChange change(InstanceKeyOfFailure(failure_key), txn);
  CAIRN_CHECK(change.found()) << "an instance left its failure behind";
  // Put asks the floor, which does not hold an instance without a failure.
  if (change.record().held() != cairn::v1::INSTANCE_STATE_UNSPECIFIED) change.Put();
}

}  // namespace cairn::storage
