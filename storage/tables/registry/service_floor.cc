#include "storage/tables/registry/service_floor.h"

#include <utility>
#include <vector>

#include "common/check.h"
#include "storage/tables/registry/health_rules.h"
#include "storage/tables/registry/instance_change.h"
#include "storage/tables/registry/instance_record.h"

namespace cairn::storage {

using cairn::internal::InstanceRecord;
using cairn::internal::ServiceCount;

namespace {

// Of one or two instances any failure would be a mass failure.
constexpr uint32_t kFewestInstances = 3;

constexpr cairn::v1::InstanceState kNone = cairn::v1::INSTANCE_STATE_UNSPECIFIED;

// Somebody who was taken out by hand is not missed, nor is who has not begun.
bool IsCounted(const InstanceRecord& record) {
  if (record.draining()) return false;
  return record.set_state() == kNone ? TrueState(record) != cairn::v1::INSTANCE_STATE_STARTING
                                     : IsHealthy(record.set_state());
}

bool IsTrulyHealthy(const InstanceRecord& record) {
  return record.set_state() == kNone ? IsHealthy(TrueState(record)) : IsHealthy(record.set_state());
}

void Add(const InstanceRecord& record, uint32_t by, ServiceCount* count) {
  if (IsCounted(record)) {
    count->set_instances(count->instances() + by);
    if (IsTrulyHealthy(record)) count->set_healthy(count->healthy() + by);
  }
  if (record.held() != kNone) count->set_held(count->held() + by);
}

bool Equal(const ServiceCount& a, const ServiceCount& b) {
  return a.instances() == b.instances() && a.healthy() == b.healthy() && a.held() == b.held();
}

}  // namespace

bool ServiceFloor::Concerns(const InstanceRecord* before, const InstanceRecord& after) {
  ServiceCount was;
  ServiceCount is;
  if (before != nullptr) Add(*before, 1, &was);
  Add(after, 1, &is);
  return !Equal(was, is) || was.held() > 0;
}

void ServiceFloor::ApplyNew(TableTxn* txn) {
  std::vector<std::string> services;  // by key of an instance, as the constructor wants it
  txn->Visit(Space::kSystem, std::string(1, kServiceCountTable),
             [&services](std::string_view key, const TableValue& value) {
               ServiceCount count;
               CAIRN_CHECK(count.ParseFromString(*value.bytes)) << "a stored count does not parse";
               if (count.held() > 0) services.push_back(InstanceKeyOfCount(key));
               return true;
             });
  for (const std::string& service : services) ServiceFloor(service, txn).Finish();
}

ServiceFloor::ServiceFloor(std::string_view instance_key, TableTxn* txn) : txn_(txn) {
  const std::optional<cairn::internal::HealthPlan> plan = CurrentHealthPlan(txn);
  if (!plan.has_value()) return;
  counts_ = true;
  floor_percent_ = plan->floor_percent();
  InstanceName name;
  CAIRN_CHECK(ParseInstanceKey(instance_key, &name)) << "no key of an instance";
  name_space_ = name.name_space;
  service_ = name.service;
  const std::optional<TableValue> stored = txn->Get(Space::kSystem, ServiceCountKeyOf(name_space_, service_));
  if (stored.has_value()) {
    CAIRN_CHECK(stored_.emplace().ParseFromString(*stored->bytes)) << "a stored count does not parse";
  }
}

ServiceCount ServiceFloor::Count() const {
  ServiceCount count;
  txn_->Visit(Space::kSystem, InstancePrefix(name_space_, service_),
              [&count](std::string_view, const TableValue& value) {
                Add(ParseInstanceRecord(value), 1, &count);
                return true;
              });
  return count;
}

bool ServiceFloor::HasInstances() const {
  bool has = false;
  txn_->Visit(Space::kSystem, InstancePrefix(name_space_, service_),
              [&has](std::string_view, const TableValue&) {
                has = true;
                return false;
              });
  return has;
}

bool ServiceFloor::Below() const {
  return count_.instances() >= kFewestInstances &&
         uint64_t{100} * count_.healthy() < uint64_t{floor_percent_} * count_.instances();
}

void ServiceFloor::Replace(const InstanceRecord* before, InstanceRecord* after) {
  if (!counts_) return;
  ServiceCount was;
  if (before != nullptr) Add(*before, 1, &was);
  // Who never counted goes without being counted.
  if (after == nullptr && Equal(was, {})) return;
  count_ = stored_.has_value() ? *stored_ : Count();
  is_counted_ = true;
  const cairn::v1::InstanceState shown = before == nullptr ? kNone : ShownState(*before);
  if (before != nullptr) Add(*before, static_cast<uint32_t>(-1), &count_);
  if (after == nullptr) return;
  after->set_held(kNone);
  Add(*after, 1, &count_);
  const bool has_failed = IsCounted(*after) && !IsTrulyHealthy(*after) && IsHealthy(OwnState(*after));
  // What a person has set is no failure that goes, nor what it was before.
  const bool by_hand = before != nullptr && (before->draining() || before->set_state() != kNone);
  if (!has_failed || by_hand || !IsHealthy(shown) || !Below()) return;
  after->set_held(shown);
  count_.set_held(count_.held() + 1);
}

void ServiceFloor::Release() {
  std::vector<std::pair<std::string, TableValue>> held;
  txn_->Visit(Space::kSystem, InstancePrefix(name_space_, service_),
              [&held](std::string_view key, const TableValue& value) {
                if (ParseInstanceRecord(value).held() != kNone) held.emplace_back(key, value);
                return true;
              });
  for (const auto& [key, value] : held) {
    InstanceRecord record = ParseInstanceRecord(value);
    record.set_held(kNone);
    txn_->Put(Space::kSystem, key, record.SerializeAsString(), record.lease());
  }
  count_.set_held(0);
}

void ServiceFloor::Finish() {
  if (!counts_ || (!is_counted_ && !stored_.has_value())) return;
  if (!is_counted_) count_ = *stored_;
  if (count_.held() > 0 && !Below()) Release();
  const std::string key = ServiceCountKeyOf(name_space_, service_);
  if (Equal(count_, {}) && !HasInstances()) {
    txn_->Delete(Space::kSystem, key);
  } else if (!stored_.has_value() || !Equal(count_, *stored_)) {
    txn_->Put(Space::kSystem, key, count_.SerializeAsString(), 0);
  }
}

}  // namespace cairn::storage
