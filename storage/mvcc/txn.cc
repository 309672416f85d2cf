// Transactions, and the changes of keys that puts, deletions and revoked leases come down to.
#include <algorithm>
#include <limits>
#include <set>

#include "common/check.h"
#include "storage/mvcc/store_impl.h"
#include "storage/mvcc/wire.h"

namespace cairn::storage {

using etcdserverpb::RequestOp;
using etcdserverpb::TxnRequest;

namespace {

const auto& TakenBranch(const TxnRequest& request, bool succeeded) {
  return succeeded ? request.success() : request.failure();
}

// Keys that are deleted at a time: their values may be wanted for the answer.
constexpr size_t kDeletedAtOnce = 256;
// After about so much of a range's answer its size is looked at.
constexpr absl::Duration kAnswerSlice = absl::Milliseconds(1);

// Keys that the comparisons of one transaction may look at: all members stand still meanwhile.
constexpr uint64_t kMostCompared = 2'000'000;
constexpr uint64_t kLeastOfRange = 20'000;  // deleted keys are looked at, too, and differ between members

bool AsksForPreviousPair(const etcdserverpb::PutRequest& put) {
  return put.prev_kv() || put.ignore_value() || put.ignore_lease();
}

bool MayNeedExistingKey(const TxnRequest& request) {
  const auto may_need = [](const RequestOp& op) {
    return op.has_request_txn() || op.request_put().ignore_value() || op.request_put().ignore_lease();
  };
  return std::ranges::any_of(request.success(), may_need) || std::ranges::any_of(request.failure(), may_need);
}

// As WorkBudget estimates it, for all keys that any revision has.
absl::Duration TimeToReadAll(const KeyIndex& index) {
  return absl::Nanoseconds((index.live_keys() + index.old_versions()) * (kVisitKeyNs + kReadValueNs) +
                           index.live_bytes());
}

ReadTurn AtOnce() { return {ReadMode::kAtOnce, WorkBudget::Unlimited(), nullptr}; }

// Checks of the branches taken, before anything is written. First all puts, then all ranges, as etcd does: it
// decides which error wins.
class TxnChecker {
 public:
  TxnChecker(const KeyIndex* index, const LeaseTable* leases, const StateRecord* state)
      : index_(index), leases_(leases), state_(state) {}

  ClientError Run(const TxnRequest& request, const std::vector<bool>& path) {
    size_t at = 0;
    tracks_puts_ = MayNeedExistingKey(request);
    const ClientError error = Walk(request, path, &at, true);
    at = 0;
    return error != ClientError::kOk ? error : Walk(request, path, &at, false);
  }

 private:
  ClientError Walk(const TxnRequest& request, const std::vector<bool>& path, size_t* at, bool writes) {
    for (const RequestOp& op : TakenBranch(request, path[(*at)++])) {
      ClientError error = ClientError::kOk;
      if (op.has_request_txn()) {
        error = Walk(op.request_txn(), path, at, writes);
      } else if (op.has_request_range() && !writes) {
        error = CheckTxnRange(op.request_range(), state_->revision, state_->compact_revision);
      } else if (op.has_request_put() && writes) {
        error = CheckOnePut(op.request_put());
      } else if (op.has_request_delete_range() && writes) {
        NoteDelete(op.request_delete_range());
      }
      if (error != ClientError::kOk) return error;
    }
    return ClientError::kOk;
  }

  // Whether the key would exist when the put's turn comes: earlier operations of the transaction count.
  bool WouldExist(std::string_view key) const {
    if (put_.contains(key)) return true;
    if (deleted_.Contains(key)) return false;
    const KeyRecord* record = index_->Find(key);
    return record != nullptr && record->live();
  }

  ClientError CheckOnePut(const etcdserverpb::PutRequest& put) {
    if ((put.ignore_value() || put.ignore_lease()) && !WouldExist(put.key()))
      return ClientError::kKeyNotFound;
    if (!leases_->MayAttach(put.lease())) return ClientError::kLeaseNotFound;
    if (tracks_puts_) put_.insert(put.key());
    index_->Prefetch(put.key());
    return ClientError::kOk;
  }

  void NoteDelete(const etcdserverpb::DeleteRangeRequest& request) {
    const KeyRange range = KeyRange::Of(request.key(), request.range_end());
    deleted_.Add(range);
    for (auto it = put_.lower_bound(range.begin); it != put_.end() && range.Contains(*it);)
      it = put_.erase(it);
  }

  const KeyIndex* const index_;
  const LeaseTable* const leases_;
  const StateRecord* const state_;
  bool tracks_puts_ = false;
  std::set<std::string_view> put_;  // by this transaction, and not deleted by it since
  KeyRangeSet deleted_;
};

}  // namespace

void StoreImpl::FetchNow(std::span<Item> items) {
  const absl::Status status = values_.FetchAll(items);
  if (!status.ok()) throw UnreadableValue{status};
}

ClientError StoreImpl::ApplyTxn(const TxnRequest& request, std::string* body, WriteTxn* txn) {
  // The member that took it has held it to its own limit, which may differ from this one's.
  ClientError error = CheckTxn(request, std::numeric_limits<int>::max());
  if (error == ClientError::kOk && Compared(request) > kMostCompared) error = ClientError::kTooManyOps;
  if (error != ClientError::kOk) return error;
  std::vector<bool> path;
  ChoosePath(request, &path, txn);
  error = TxnChecker(&index_, &leases_, &applied_).Run(request, path);
  if (error != ClientError::kOk) return error;
  size_t at = 0;
  RunTxn(request, path, &at, true, body, txn);
  return ClientError::kOk;
}

// By the keys that live, on which all members agree.
uint64_t StoreImpl::Compared(const TxnRequest& request) const {
  uint64_t keys = 0;
  for (const auto& compare : request.compare()) {
    const KeyRange range = KeyRange::Of(compare.key(), compare.range_end());
    const uint64_t live =
        range.single ? 1
                     : std::max(kLeastOfRange, index_.CountLive(range.begin, range.end, range.to_the_end));
    keys += compare.target() == etcdserverpb::Compare::VALUE ? live * kValueCost : live;
  }
  for (const auto* branch : {&request.success(), &request.failure()}) {
    for (const RequestOp& op : *branch) {
      if (op.has_request_txn()) keys += Compared(op.request_txn());
    }
  }
  return keys;
}

bool StoreImpl::ComparesHold(const TxnRequest& request, WriteTxn* txn) {
  for (const auto& compare : request.compare()) {
    ++txn->checks;
    CompareRead read(&compare, applied_.revision);
    ReadTurn turn = AtOnce();
    absl::Status status;
    read.Run(Source(), &turn, &status);
    if (!status.ok()) throw UnreadableValue{status};
    if (!read.holds()) return false;
  }
  return true;
}

// Which branch each transaction takes, nested ones in the order they are met: all decided on the state before
// the first write.
void StoreImpl::ChoosePath(const TxnRequest& request, std::vector<bool>* path, WriteTxn* txn) {
  const bool succeeded = ComparesHold(request, txn);
  path->push_back(succeeded);
  for (const RequestOp& op : TakenBranch(request, succeeded)) {
    if (op.has_request_txn()) ChoosePath(op.request_txn(), path, txn);
  }
}

void StoreImpl::RunTxn(const TxnRequest& request, const std::vector<bool>& path, size_t* at, bool outermost,
                       std::string* body, WriteTxn* txn) {
  const bool succeeded = path[(*at)++];
  if (body != nullptr) {
    if (!outermost) AppendMessageField(body, 1, {});  // a nested transaction's header is there, but empty
    AppendIntField(body, 2, succeeded ? 1 : 0);
  }
  std::string inner, op_body;
  for (const RequestOp& op : TakenBranch(request, succeeded)) {
    if (!answer_.ok()) body = nullptr;
    inner.clear();
    std::string* inner_body = body == nullptr ? nullptr : &inner;
    int field = 0;
    switch (op.request_case()) {
      case RequestOp::kRequestRange:
        field = 1;
        ++txn->operations.ranges;
        if (body != nullptr) {
          AppendRevisionHeader(&inner, txn->revision());
          RunRange(op.request_range(), &inner, txn);
        }
        break;
      case RequestOp::kRequestPut:
        field = 2;
        if (AsksForPreviousPair(op.request_put())) ++txn->checks;
        if (body != nullptr) AppendRevisionHeader(&inner, txn->begin_revision + 1);
        RunPut(op.request_put(), inner_body, txn);
        break;
      case RequestOp::kRequestDeleteRange: {
        field = 3;
        std::string rest;
        RunDeleteRange(op.request_delete_range(), body == nullptr ? nullptr : &rest, txn);
        if (body != nullptr) AppendRevisionHeader(&inner, txn->revision());
        inner.append(rest);
        break;
      }
      case RequestOp::kRequestTxn:
        field = 4;
        RunTxn(op.request_txn(), path, at, false, inner_body, txn);
        break;
      case RequestOp::REQUEST_NOT_SET:
        CAIRN_CHECK(false) << "empty operation passed the checks";
    }
    if (body == nullptr) continue;
    if (!op.has_request_txn()) answer_.Count(inner.size());
    if (!answer_.ok()) continue;
    op_body.clear();
    AppendMessageField(&op_body, field, inner);
    AppendMessageField(body, 3, op_body);
  }
}

void StoreImpl::RunRange(const etcdserverpb::RangeRequest& request, std::string* body, WriteTxn* txn) {
  const int64_t revision = request.revision() > 0 ? request.revision() : txn->revision();
  ReadSource source = Source();
  source.newest_revision = txn->revision();
  RangeRead read(&request, revision, source, body);
  absl::Status status;
  const bool is_timed = request.revision() > 0 && !answer_.TakeFreeRange();
  ReadRun::Step step = ReadRun::Step::kYield;
  while (step != ReadRun::Step::kDone && answer_.HasRoom(body->size() + read.held_bytes()) &&
         answer_.HasRoomForRange(body->size())) {
    ReadTurn turn{ReadMode::kAtOnce, WorkBudget(kAnswerSlice), nullptr};
    step = read.Run(source, &turn, &status);
    if (is_timed) answer_.CountReading(kAnswerSlice - turn.budget.left(), TimeToReadAll(index_));
  }
  answer_.CountRange(body->size());
  if (!status.ok()) answer_.SetDamaged();
}

void StoreImpl::RunPut(const etcdserverpb::PutRequest& request, std::string* body, WriteTxn* txn) {
  std::string_view value = request.value();
  int64_t lease = request.lease();
  Item before;
  EventView event;
  if (AsksForPreviousPair(request)) ++txn->operations.ranges;
  const bool answers_value = request.prev_kv() && body != nullptr;
  if (request.ignore_value() || request.ignore_lease() || answers_value) {
    before.record = index_.Find(request.key());
    const bool exists = before.record != nullptr && before.record->live();
    CAIRN_CHECK(exists || !(request.ignore_value() || request.ignore_lease()))
        << "put of a missing key passed the checks";
    if (exists) {
      before.version = before.record->newest();
      if (request.ignore_lease()) lease = before.version.lease;
      if (request.ignore_value()) {
        FetchNow({&before, 1});
        CAIRN_CHECK(ParseEventWire(*before.wire, &event)) << "stored event does not parse";
        value = event.value;
      } else if (answers_value) {
        answer_.Fetch({&before, 1});
      }
    }
  }
  if (answers_value && before.wire != nullptr) body->append(*before.wire);  // field 2 too
  PutKey(Space::kEtcd, request.key(), value, lease, txn);
}

void StoreImpl::RunDeleteRange(const etcdserverpb::DeleteRangeRequest& request, std::string* body,
                               WriteTxn* txn) {
  ItemScan scan(KeyRange::Of(request.key(), request.range_end()), txn->begin_revision + 1);
  std::vector<Item> items;
  WorkBudget budget = WorkBudget::Unlimited();
  int64_t deleted = 0;
  // Reserve the whole answer, because a string that grows leaves twice its size behind in the allocator.
  if (body != nullptr && request.prev_kv() && !request.range_end().empty())
    body->reserve(
        std::min<uint64_t>(BytesOfPreviousValues(request, index_), state_.options.max_answer_bytes));
  const uint64_t deletes_before = txn->operations.deletes;
  while (!scan.done()) {
    // A deleted key stays in the index, with a tombstone: the scan goes on behind it.
    items.clear();
    scan.Run(index_, kDeletedAtOnce, &budget, &items);
    if (body != nullptr && request.prev_kv()) answer_.AppendPreviousValues(items, body);
    for (const Item& item : items) DeleteKey(item.record, txn);
    deleted += static_cast<int64_t>(items.size());
  }
  txn->operations.deletes = deletes_before + 1;  // The request counts once, however many keys it deletes.
  if (request.prev_kv()) ++txn->operations.ranges;
  if (body == nullptr) return;
  std::string count;
  AppendIntField(&count, 2, deleted);
  body->insert(0, count);
}

void StoreImpl::PutKey(Space space, std::string_view key, std::string_view value, int64_t lease,
                       WriteTxn* txn) {
  KeyIndex& index = state_.keys.of(space);
  const KeyRecord* known = index.Find(key);
  KeyVersion version;
  version.mod = txn->begin_revision + 1;
  version.sub = txn->changes;
  version.create = version.mod;
  version.version = 1;
  version.lease = lease;
  version.value_bytes = static_cast<uint32_t>(value.size());
  int64_t old_lease = 0;
  if (known != nullptr && known->live()) {
    version.create = known->newest().create;
    version.version = known->newest().version + 1;
    old_lease = known->newest().lease;
  }
  const KeyRecord* record = known;
  if (known != nullptr) {
    index.Apply(known, version);
  } else {
    record = index.Apply(key, version);
  }
  leases_.Move(record, old_lease, lease);
  if (IsOneOfManyRewrites(space, version.position())) CountTowardTail(*record, version, txn);
  AddChange(*record, version, value, txn);
  if (space != Space::kEtcd) return;
  ++txn->operations.puts;
  txn->operations.put_bytes += key.size() + value.size();
}

void StoreImpl::DeleteKey(const KeyRecord* record, WriteTxn* txn) {
  const int64_t old_lease = record->newest().lease;
  KeyVersion tombstone;
  tombstone.mod = txn->begin_revision + 1;
  tombstone.sub = txn->changes;
  state_.keys.of(record->space).Apply(record, tombstone);
  leases_.Move(record, old_lease, 0);
  CountTowardTail(*record, tombstone, txn);
  AddChange(*record, tombstone, {}, txn);
  if (record->space != Space::kEtcd) return;
  ++txn->operations.deletes;
  ForgetMark(record->key(), txn);
}

void StoreImpl::CountTowardTail(const KeyRecord& record, const KeyVersion& version, WriteTxn* txn) {
  deletion_bytes_ += MemoryOfDeletionEvent(record.key());
  if (deletion_bytes_ <= state_.options.deletion_bytes || txn->tail != nullptr) return;
  txn->tail = std::make_shared<AppliedTail>(version.position());
  values_.AddPending(txn->tail);
  tail_writer_.Add(txn->tail);
}

void StoreImpl::AddChange(const KeyRecord& record, const KeyVersion& version, std::string_view value,
                          WriteTxn* txn) {
  std::string wire = version.live() ? PutEventWire(record.key(), version, value)
                                    : DeleteEventWire(record.key(), version.mod);
  HashEffect(wire);
  // Nothing for etcd's, so that the chain is what it was before there were other spaces.
  const Space space = record.space;
  if (space != Space::kEtcd) HashEffect({reinterpret_cast<const char*>(&space), 1});
  ++txn->changes;
  if (txn->tail != nullptr) return txn->tail->Add(record, value);

  const EventPosition position = version.position();
  Event event = MakeEvent(record, version, std::move(wire));
  EncodeEventRecord(position, {event.is_delete, space, event.previous, *event.wire}, &record_buffer_);
  batch_->Put(Family::kEvents, View(EncodeEventKey(position)), record_buffer_);
  if (version.live()) values_.AddPending(position, event.wire);  // nobody asks for the value of a deletion
  txn->events.push_back(std::move(event));
}

}  // namespace cairn::storage
