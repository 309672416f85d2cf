// The system space as the rules of its tables change it while a command is applied.
#include "storage/ports/tables.h"

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/check.h"
#include "storage/mvcc/store_impl.h"
#include "storage/mvcc/wire.h"
#include "storage/tables/all/all_tables.h"

namespace cairn::storage {

namespace {
// For the leases of one transaction.
constexpr int kLeaseOrdinalBits = 20;

struct SoleKey {
  std::string_view key;
  const TableRules* rules = nullptr;  // null unless the lease is internal and has one key of a table
};

SoleKey SoleKeyOf(const LeaseTable& leases, LeaseId id) {
  const Lease* lease = IsInternal(id) ? leases.Find(id.value()) : nullptr;
  if (lease == nullptr || lease->keys.size() != 1) return {};
  const KeyRecord& leased = **lease->keys.begin();
  return {leased.key(), leased.space == Space::kSystem ? RulesOfLeasedKey(leased.key()) : nullptr};
}

}  // namespace

class StoreImpl::Tables final : public TableTxn {
 public:
  // `outcome` nullptr: for rules that neither grant nor end leases.
  Tables(StoreImpl* store, WriteTxn* txn, Outcome* outcome) : store_(store), txn_(txn), outcome_(outcome) {}

  std::optional<TableValue> Get(Space space, std::string_view key) override {
    const KeyRecord* record = store_->state_.keys.of(space).Find(key);
    if (record == nullptr || !record->live()) return std::nullopt;
    return ValueOf(record);
  }

  void Visit(Space space, std::string_view prefix,
             const std::function<bool(std::string_view key, const TableValue& value)>& visit) override {
    auto cursor = store_->state_.keys.of(space).Seek(prefix);
    for (; cursor.Valid(); cursor.Next()) {
      const KeyRecord* record = cursor.record();
      if (!record->key().starts_with(prefix)) return;
      if (record->live() && !visit(record->key(), ValueOf(record))) return;
    }
  }

  void VisitKeysFrom(Space space, std::string_view prefix, std::string_view from,
                     const std::function<bool(std::string_view key)>& visit) override {
    store_->state_.keys.of(space).VisitLive(prefix, from, visit);
  }

  uint64_t CountKeys(Space space, std::string_view prefix) override {
    return store_->state_.keys.of(space).CountLive(prefix);
  }

  LeaseSize SizeOfLease(int64_t id) override {
    const Lease* lease = store_->leases_.Find(id);
    return lease == nullptr ? LeaseSize() : LeaseSize{lease->keys.size(), lease->key_bytes};
  }

  std::vector<std::string> KeysOfLease(int64_t lease) override {
    return store_->leases_.SortedKeys(lease, Space::kSystem);
  }

  void Put(Space space, std::string_view key, std::string_view value, int64_t lease) override {
    store_->PutKey(space, key, value, lease, txn_);
    NoteChange(space, key);
  }

  bool Delete(Space space, std::string_view key) override {
    const KeyRecord* record = store_->state_.keys.of(space).Find(key);
    if (record == nullptr || !record->live()) return false;
    store_->DeleteKey(record, txn_);
    NoteChange(space, key);
    return true;
  }

  Revision revision() const override { return Revision(txn_->begin_revision + 1); }
  void EndRevision() override {
    if (txn_->changes == 0) return;
    store_->EndTxn(txn_, outcome_);
    *txn_ = WriteTxn(store_->applied_.revision);
  }
  Level level() const override { return store_->level(); }

  int64_t GrantLease(int64_t ttl_s) override {
    // From what all members have alike. No other transaction has this revision, unless this one changes
    // nothing.
    // Always negative: revisions go on from the time of a restore, and have more bits than are left here.
    const uint64_t first = static_cast<uint64_t>(txn_->begin_revision + 1) << kLeaseOrdinalBits;
    int64_t id = 0;
    do {
      id = static_cast<int64_t>((uint64_t{0} - first - granted_++) | uint64_t{1} << 63);
    } while (store_->leases_.Find(id) != nullptr);
    store_->GrantLease(id, ttl_s, outcome_);
    return id;
  }

  void EndLease(int64_t id) override { store_->ForgetLease(id, outcome_); }

  void Note(ChangeNote&& note) override { txn_->notes.push_back(std::move(note)); }

  void ReportChanges() {
    for (const std::string& key : followed_) FollowerOf(key)->on_changed(key, this);
  }

 private:
  void NoteChange(Space space, std::string_view key) {
    if (space == Space::kSystem && FollowerOf(key) != nullptr) followed_.emplace(key);
  }

  TableValue ValueOf(const KeyRecord* record) {
    Item item{record, record->newest(), nullptr};
    store_->FetchNow({&item, 1});
    EventView event;
    CAIRN_CHECK(ParseEventWire(*item.wire, &event)) << "stored event does not parse";
    return ToTableValue(event);
  }

  StoreImpl* const store_;
  WriteTxn* const txn_;
  Outcome* const outcome_;
  uint64_t granted_ = 0;
  std::set<std::string> followed_;
};

ClientError StoreImpl::ApplyToTable(const TableCommand& command, std::string_view user, std::string* body,
                                    WriteTxn* txn, Outcome* outcome) {
  Tables tables(this, txn, outcome);
  const ClientError error = command.Apply(user, &tables, body);
  if (error == ClientError::kOk) tables.ReportChanges();
  return error;
}

void StoreImpl::ExpireRecords(std::span<const KeyRecord* const> records, WriteTxn* txn, Outcome* outcome) {
  const TableRules* rules = RulesOfLeasedKey(records.front()->key());
  CAIRN_CHECK(rules != nullptr) << "a record of an unknown table was attached to a lease";
  Tables tables(this, txn, outcome);
  if (rules->note_expiry != nullptr)
    rules->note_expiry(records.front()->key(), records.back()->key(), records.size(), &tables);
  std::vector<std::string> keys;
  for (const KeyRecord* record : records) {
    keys.emplace_back(record->key());
    if (keys.size() < TableTxn::kKeysAtOnce && record != records.back()) continue;
    rules->expire(keys, &tables);
    keys.clear();
  }
  tables.ReportChanges();
}

absl::Duration StoreImpl::EstimateExpiry(LeaseId id) const {
  constexpr int64_t kNanosecondsPerKey = 3'000;
  constexpr int64_t kNanosecondsPerRewrite = 25'000;
  constexpr int64_t kNanosecondsPerRewrittenByte = 60;
  const Lease* lease = leases_.Find(id.value());
  if (lease == nullptr) return absl::ZeroDuration();
  int64_t nanoseconds = kNanosecondsPerKey * static_cast<int64_t>(1 + lease->keys.size());
  // A lease that causes a rewrite has exactly one key.
  if (IsInternal(id) && lease->keys.size() == 1) {
    const KeyRecord& leased = **lease->keys.begin();
    const TableRules* rules = leased.space == Space::kSystem ? RulesOfLeasedKey(leased.key()) : nullptr;
    if (rules != nullptr && rules->rewritten_by_expiry != nullptr) {
      const KeyRecord* record = state_.keys.of(Space::kSystem).Find(rules->rewritten_by_expiry(leased.key()));
      if (record != nullptr)
        nanoseconds += kNanosecondsPerRewrite + kNanosecondsPerRewrittenByte * record->newest().value_bytes;
    }
  }
  return absl::Nanoseconds(nanoseconds);
}

absl::Duration StoreImpl::GraceOf(LeaseId id) {
  const auto [key, rules] = SoleKeyOf(leases_, id);
  if (rules == nullptr || rules->may_have_grace == nullptr || !rules->may_have_grace(key))
    return absl::ZeroDuration();
  const absl::StatusOr<std::optional<TableValue>> value = FindSystem(key);
  return absl::Seconds(value.ok() && value->has_value() ? rules->grace_s(**value) : 0);
}

bool StoreImpl::IsHeartbeatLease(LeaseId id) {
  const auto [key, rules] = SoleKeyOf(leases_, id);
  // A new leader asks this once for every instance, which must not fill the caches.
  const auto find = [this](std::string_view wanted) {
    return FindSystemIn(ReadTier::kOnce, wanted).value_or(std::nullopt);
  };
  return rules != nullptr && rules->has_heartbeats != nullptr && rules->has_heartbeats(key, find);
}

std::string_view StoreImpl::SoleKeyOfLease(LeaseId id) const { return SoleKeyOf(leases_, id).key; }

bool StoreImpl::HasDependants(LeaseId id) const {
  const auto [key, rules] = SoleKeyOf(leases_, id);
  if (rules == nullptr || rules->rewritten_by_expiry == nullptr) return false;
  const std::string rewritten = rules->rewritten_by_expiry(key);
  const TableRules* follower = FollowerOf(rewritten);
  return follower != nullptr && state_.keys.of(Space::kSystem).CountLive(follower->dependants(rewritten)) > 0;
}

void StoreImpl::ForgetMark(std::string_view key, WriteTxn* txn) {
  if (state_.keys.of(Space::kSystem).live_keys() == 0) return;
  Tables tables(this, txn, nullptr);
  OnEtcdKeyDeleted(key, &tables);
}

}  // namespace cairn::storage
