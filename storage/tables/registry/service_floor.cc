#include "storage/tables/registry/service_floor.h"

#include <algorithm>
#include <limits>
#include <utility>
#include <vector>

#include "common/check.h"
#include "storage/ports/old_rules.h"
#include "storage/tables/registry/health_rules.h"
#include "storage/tables/registry/instance_change.h"
#include "storage/tables/registry/instance_record.h"
#include "storage/tables/registry/last_resort.h"

namespace cairn::storage {

using cairn::internal::InstanceRecord;
using cairn::internal::ServiceCount;

namespace {

// Of one or two instances any failure would be a mass failure.
constexpr uint32_t kFewestInstances = 3;

// A long TTL must not keep dead instances beside a healthy one for long.
constexpr uint32_t kLongestSlowReleaseS = 60;

constexpr cairn::v1::InstanceState kNone = cairn::v1::INSTANCE_STATE_UNSPECIFIED;

// Somebody who was taken out by hand or with its host is not missed, nor is who has not begun.
bool IsCounted(const InstanceRecord& record) {
  if (record.draining() || record.host_is_out()) return false;
  return SetStateOf(record) == kNone ? TrueState(record) != cairn::v1::INSTANCE_STATE_STARTING
                                     : IsHealthy(SetStateOf(record));
}

bool IsTrulyHealthy(const InstanceRecord& record) {
  return SetStateOf(record) == kNone ? IsHealthy(TrueState(record)) : IsHealthy(SetStateOf(record));
}

// True if a TTL or a check has failed, and neither the owner nor an operator has taken the instance out.
bool HasFailed(const InstanceRecord& record) {
  return IsCounted(record) && !IsTrulyHealthy(record) && IsHealthy(OwnState(record));
}

bool MayBeLastResort(const InstanceRecord& record) {
  return HasFailed(record) &&
         std::ranges::none_of(record.checks(), &cairn::internal::CheckRecord::port_closed);
}

// True if a TTL has run out, and no check that members run has failed.
bool IsOnlySilent(const InstanceRecord& record) {
  return HasRunOut(record) && std::ranges::all_of(record.checks(), [](const auto& check) {
           return check.ttl_s() != 0 || IsHealthy(check.state());
         });
}

uint32_t LongestTtlS(const InstanceRecord& record) {
  uint32_t ttl_s = record.ttl_s();
  for (const cairn::internal::CheckRecord& check : record.checks()) ttl_s = std::max(ttl_s, check.ttl_s());
  return ttl_s;
}

using KeyedInstances = std::vector<std::pair<std::string, InstanceRecord>>;

constexpr size_t kAllHolds = std::numeric_limits<size_t>::max();

// An entry that rewrites more instances could block the members until an election.
size_t MostHoldsAtOnce(const TableTxn& txn) {
  return old_rules::HasNoLimitOnHolds(txn.level()) ? kAllHolds : 10'000;
}

KeyedInstances HeldInstances(const std::string& prefix, TableTxn* txn, size_t most = kAllHolds) {
  KeyedInstances held;
  txn->Visit(Space::kSystem, prefix, [&](std::string_view key, const TableValue& value) {
    InstanceRecord record = ParseInstanceRecord(value);
    if (record.held() != kNone) held.emplace_back(key, std::move(record));
    return held.size() < most;
  });
  return held;
}

void WriteHold(std::string_view key, InstanceRecord record, cairn::v1::InstanceState held, TableTxn* txn) {
  record.set_held(held);
  txn->Put(Space::kSystem, key, record.SerializeAsString(), record.lease());
}

void Add(const InstanceRecord& record, uint32_t by, ServiceCount* count) {
  if (IsCounted(record)) {
    count->set_instances(count->instances() + by);
    if (IsTrulyHealthy(record)) count->set_healthy(count->healthy() + by);
  }
  if (IsOutByRepeatedDrain(record)) count->set_repeated_drains(count->repeated_drains() + by);
  if (record.held() != kNone) count->set_held(count->held() + by);
}

bool Equal(const ServiceCount& a, const ServiceCount& b) {
  return a.instances() == b.instances() && a.healthy() == b.healthy() && a.held() == b.held() &&
         a.expects() == b.expects() && a.repeated_drains() == b.repeated_drains();
}

}  // namespace

ServiceCount CountOfService(const InstanceName& instance, TableTxn* txn) {
  ServiceCount count;
  if (const auto stored = txn->Get(Space::kSystem, ServiceCountKeyOf(instance.name_space, instance.service)))
    CAIRN_CHECK(count.ParseFromString(*stored->bytes)) << "a stored count does not parse";
  return count;
}

void SetDelaysRecovery(const InstanceName& instance, bool delays, TableTxn* txn) {
  ServiceCount count = CountOfService(instance, txn);
  if (count.delays_recovery() == delays) return;
  count.set_delays_recovery(delays);
  const std::string key = ServiceCountKeyOf(instance.name_space, instance.service);
  const std::optional<TableValue> stored = txn->Get(Space::kSystem, key);
  txn->Put(Space::kSystem, key, count.SerializeAsString(), stored.has_value() ? stored->lease : 0);
}

bool CountsAsHealthy(const InstanceRecord& record) { return IsCounted(record) && IsTrulyHealthy(record); }

bool IsOutByRepeatedDrain(const InstanceRecord& record) {
  return record.overrides().drain().was_repeated() && !record.host_is_out() && IsTrulyHealthy(record);
}

bool ServiceFloor::Concerns(const InstanceRecord* before, const InstanceRecord& after) {
  ServiceCount was;
  ServiceCount is;
  if (before != nullptr) Add(*before, 1, &was);
  Add(after, 1, &is);
  return !Equal(was, is) || was.held() > 0;
}

void ServiceFloor::ApplyNew(const cairn::internal::HealthPlan& plan, TableTxn* txn) {
  if (!plan.last_resort()) {
    for (const std::string& key : InstancesWithFailure(std::string(1, kInstanceTable), txn))
      ForgetFailure(key, txn);
  }
  std::vector<std::string> services;  // by key of an instance, as the constructor wants it
  txn->Visit(Space::kSystem, std::string(1, kServiceCountTable),
             [&services](std::string_view key, const TableValue& value) {
               ServiceCount count;
               CAIRN_CHECK(count.ParseFromString(*value.bytes)) << "a stored count does not parse";
               if (count.held() > 0) services.push_back(InstanceKeyOfCount(key));
               return true;
             });
  for (const std::string& service : services) {
    ServiceFloor floor(service, txn);
    if (plan.last_resort()) floor.LimitHolds();
    floor.Finish();
  }
}

void ServiceFloor::EndSlowRelease(std::string_view count_key, TableTxn* txn) {
  const std::string instance_key = InstanceKeyOfCount(count_key);
  ServiceFloor floor(instance_key, txn);
  CAIRN_CHECK(floor.stored_.has_value()) << "a lease holds a count that is not there";
  floor.stored_->clear_expects();
  txn->Put(Space::kSystem, count_key, floor.stored_->SerializeAsString(), 0);
  floor.release_lease_ = 0;
  floor.Finish();
}

ServiceFloor::ServiceFloor(std::string_view instance_key, TableTxn* txn)
    : txn_(txn), instance_key_(instance_key) {
  const std::optional<cairn::internal::HealthPlan> plan = CurrentHealthPlan(txn);
  if (!plan.has_value() && txn->level() < Level::kSafeChoices) return;
  counts_ = true;
  last_resort_ = plan.has_value() && plan->last_resort();
  floor_percent_ = plan.has_value() ? plan->floor_percent() : 0;
  InstanceName name;
  CAIRN_CHECK(ParseInstanceKey(instance_key, &name)) << "no key of an instance";
  name_space_ = name.name_space;
  service_ = name.service;
  const std::optional<TableValue> stored = txn->Get(Space::kSystem, ServiceCountKeyOf(name_space_, service_));
  if (stored.has_value()) {
    CAIRN_CHECK(stored_.emplace().ParseFromString(*stored->bytes)) << "a stored count does not parse";
    release_lease_ = stored->lease;
  }
}

void ServiceFloor::Expect(ServiceCount::Expected expected, uint32_t seconds) {
  if (!last_resort_) return;
  has_witness_ = seconds == 0;
  if (has_witness_) return Finish();
  count_ = stored_.has_value() ? *stored_ : Count();
  const uint32_t may_follow = expected == ServiceCount::FAILURES ? count_.healthy() : count_.held();
  if (count_.instances() < kFewestInstances || may_follow == 0 || count_.expects() == expected) return;
  count_.set_expects(expected);
  txn_->Put(Space::kSystem, ServiceCountKeyOf(name_space_, service_), count_.SerializeAsString(),
            txn_->GrantLease(std::min<int64_t>(seconds, kLongestHoldSeconds)));
  if (release_lease_ != 0) txn_->EndLease(release_lease_);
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
  if (count_.instances() < kFewestInstances) return false;
  if (last_resort_) return count_.healthy() == 0;
  return uint64_t{100} * count_.healthy() < uint64_t{floor_percent_} * count_.instances();
}

void ServiceFloor::Replace(const InstanceRecord* before, InstanceRecord* after) {
  if (!counts_) return;
  if (last_resort_ && after == nullptr) ForgetFailure(instance_key_, txn_);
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
  if (last_resort_) return DecideLastResort(before, after);
  // What a person has set is no failure that goes, nor what it was before.
  const bool by_hand = before != nullptr && IsDecidedByHand(*before);
  if (!HasFailed(*after) || by_hand || !IsHealthy(shown) || !Below()) return;
  after->set_held(shown);
  count_.set_held(count_.held() + 1);
}

void ServiceFloor::DecideLastResort(const InstanceRecord* before, InstanceRecord* after) {
  has_witness_ = IsTrulyHealthy(*after) &&
                 (before == nullptr || (!IsHealthy(TrueState(*before)) && before->held() == kNone));
  if (before == nullptr) return;
  const bool fails_now = !IsDecidedByHand(*before) && IsTrulyHealthy(*before) && HasFailed(*after);
  // A drain or a deregistration of the last healthy instance must not bring dead instances back.
  lost_last_healthy_ = fails_now && Below();
  const bool returns = before->held() != kNone && IsOnlySilent(*before) && !HasRunOut(*after);
  if (returns && IsTrulyHealthy(*after) && !old_rules::ReleasesHoldsAtOnce(txn_->level()))
    returned_ttl_s_ = std::min(LongestTtlS(*before), kLongestSlowReleaseS);
  if (!MayBeLastResort(*after)) return ForgetFailure(instance_key_, txn_);
  const bool is_remembered = fails_now && count_.instances() >= kFewestInstances;
  const bool is_expected = is_remembered && count_.expects() == ServiceCount::FAILURES;
  if (is_remembered)
    RememberFailure(instance_key_, ShownState(*before), /*is_held=*/Below() || is_expected, txn_);
  const bool stays_held = before->held() != kNone && FindFailure(instance_key_, txn_).has_value();
  const bool lingers = stays_held && release_lease_ != 0 &&
                       (IsOnlySilent(*after) || count_.expects() != ServiceCount::NOTHING);
  if (!lingers && !is_expected && (!Below() || !(fails_now || stays_held))) return;
  after->set_held(ShownState(*before));
  count_.set_held(count_.held() + 1);
}

void ServiceFloor::HoldRecentFailures() {
  for (const std::string& key : InstancesWithFailure(InstancePrefix(name_space_, service_), txn_)) {
    if (count_.held() >= MostHoldsAtOnce(*txn_)) return;
    const std::optional<cairn::internal::LastResortRecord> failure = FindFailure(key, txn_);
    const std::optional<TableValue> value = txn_->Get(Space::kSystem, key);
    if (!failure.has_value() || !value.has_value()) continue;
    InstanceRecord record = ParseInstanceRecord(*value);
    if (record.held() != kNone || !MayBeLastResort(record)) continue;
    if (!failure->was_held()) RememberFailure(key, failure->state(), /*is_held=*/true, txn_);
    WriteHold(key, std::move(record), failure->state(), txn_);
    count_.set_held(count_.held() + 1);
  }
}

// Puts the holds that `floor_percent` has begun under the rules of the last resort.
void ServiceFloor::LimitHolds() {
  count_ = stored_.value_or(ServiceCount());
  is_counted_ = true;
  if (!Below()) return;
  for (auto& [key, record] : HeldInstances(InstancePrefix(name_space_, service_), txn_)) {
    if (!MayBeLastResort(record)) {
      WriteHold(key, std::move(record), kNone, txn_);
      count_.set_held(count_.held() - 1);
    } else if (!FindFailure(key, txn_).has_value()) {
      RememberFailure(key, record.held(), /*is_held=*/true, txn_);
    }
  }
}

void ServiceFloor::Release(bool keeps_silent) {
  const size_t most = last_resort_ ? MostHoldsAtOnce(*txn_) : kAllHolds;
  // The rest follows when the count's lease ends.
  uint32_t kept = count_.held() - static_cast<uint32_t>(std::min<size_t>(count_.held(), most));
  for (auto& [key, record] : HeldInstances(InstancePrefix(name_space_, service_), txn_, most)) {
    if (keeps_silent && IsOnlySilent(record)) {
      ++kept;
      if (!old_rules::IgnoresTtlsOfHeld(txn_->level()))
        returned_ttl_s_ = std::clamp(LongestTtlS(record), returned_ttl_s_, kLongestSlowReleaseS);
    } else {
      WriteHold(key, std::move(record), kNone, txn_);
    }
  }
  count_.set_held(kept);
}

void ServiceFloor::Finish() {
  if (!counts_ || (!is_counted_ && !stored_.has_value())) return;
  if (!is_counted_) count_ = *stored_;
  // An instance that failed before the expected ones had a witness, so it is dead.
  if (lost_last_healthy_ && count_.expects() != ServiceCount::FAILURES) HoldRecentFailures();
  // Expected failures may not have begun yet.
  const bool needs_time =
      count_.expects() == ServiceCount::FAILURES
          ? !has_witness_ && count_.instances() >= kFewestInstances && (count_.held() > 0 || !Holds())
          : count_.held() > 0;
  int64_t lease = last_resort_ && needs_time && !Below() ? release_lease_ : 0;
  if (lease == 0) count_.clear_expects();
  if (count_.held() > 0 && !Below() && lease == 0) {
    Release(/*keeps_silent=*/returned_ttl_s_ > 0);
    if (count_.held() > 0) lease = txn_->GrantLease(std::max(returned_ttl_s_, 1U));
  }
  const std::string key = ServiceCountKeyOf(name_space_, service_);
  if (Equal(count_, {}) && !HasInstances()) {
    txn_->Delete(Space::kSystem, key);
  } else if (!stored_.has_value() || !Equal(count_, *stored_) || lease != release_lease_) {
    txn_->Put(Space::kSystem, key, count_.SerializeAsString(), lease);
  }
  if (release_lease_ != 0 && lease != release_lease_) txn_->EndLease(release_lease_);
}

}  // namespace cairn::storage
