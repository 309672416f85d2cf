#include "storage/mvcc/write_work.h"

#include <algorithm>

#include "storage/mvcc/request_check.h"

namespace cairn::storage {
namespace {

using etcdserverpb::RequestOp;
using etcdserverpb::TxnRequest;

// The unit of work is a visited key. This much takes about half of the default election timeout.
constexpr uint64_t kMostReadingWork = 8'000'000;
constexpr uint64_t kBytesPerUnitOfWork = 16;
constexpr uint64_t kKeyCost = 3;        // of returning a key without its value
constexpr uint64_t kSortCost = 10;      // of sorting a key that is returned
constexpr uint64_t kPairOverhead = 32;  // bytes in an answer

// A write may read all keys twice, as a range and a delete with previous values do. Only further reading
// counts toward the limit.
uint64_t MostWorkOn(const KeyIndex& index) {
  return kMostReadingWork +
         2 * (index.live_keys() * (1 + kValueCost) + index.live_bytes() / kBytesPerUnitOfWork);
}

// Returns 0 for a single key.
template <typename Request>
uint64_t KeysInRangeOf(const Request& request, const KeyIndex& index) {
  if (request.range_end().empty()) return 0;
  const KeyRange range = KeyRange::Of(request.key(), request.range_end());
  return index.CountLive(range.begin, range.end, range.to_the_end);
}

uint64_t KeysReadBy(const etcdserverpb::RangeRequest& request, const KeyIndex& index) {
  const uint64_t keys = KeysInRangeOf(request, index);
  using Range = etcdserverpb::RangeRequest;
  const bool sorts = request.sort_order() == Range::DESCEND ||
                     (request.sort_order() != Range::NONE && request.sort_target() != Range::KEY);
  const bool visits_all = request.revision() > 0 || sorts || request.min_mod_revision() != 0 ||
                          request.max_mod_revision() != 0 || request.min_create_revision() != 0 ||
                          request.max_create_revision() != 0;
  if (visits_all) return keys;
  if (request.count_only()) return 0;
  return request.limit() > 0 ? std::min(keys, static_cast<uint64_t>(request.limit())) : keys;
}

uint64_t KeysInRangesOf(const TxnRequest& request, const KeyIndex& index) {
  uint64_t compared = 0;
  for (const auto& compare : request.compare())
    compared +=
        KeysInRangeOf(compare, index) * (compare.target() == etcdserverpb::Compare::VALUE ? kValueCost : 1);
  uint64_t in_larger_branch = 0;
  for (const auto* branch : {&request.success(), &request.failure()}) {
    uint64_t keys = 0;
    for (const RequestOp& op : *branch) {
      if (op.has_request_range()) keys += KeysReadBy(op.request_range(), index);
      if (op.has_request_delete_range()) keys += KeysInRangeOf(op.request_delete_range(), index);
      if (op.has_request_txn()) keys += KeysInRangesOf(op.request_txn(), index);
    }
    in_larger_branch = std::max(in_larger_branch, keys);
  }
  return compared + in_larger_branch;
}

struct Work {
  uint64_t reading = 0;
  uint64_t deleted_keys = 0;
  uint64_t rewritten_bytes = 0;
  uint64_t answer_bytes = 0;
};

class WorkCounter {
 public:
  explicit WorkCounter(const KeyIndex& index) : index_(index) {}

  WriteWork result() const {
    return {work_.reading > most_work_, work_.deleted_keys, work_.rewritten_bytes, work_.answer_bytes};
  }

  void Add(const etcdserverpb::PutRequest& put) {
    if (!put.ignore_value() && !put.prev_kv()) return;
    const uint64_t bytes = BytesOfFirst(1, KeyRange::Of(put.key(), ""));
    work_.reading += bytes / kBytesPerUnitOfWork;
    if (put.ignore_value()) work_.rewritten_bytes += bytes;
    if (put.prev_kv()) work_.answer_bytes += bytes;
  }

  void Add(const etcdserverpb::DeleteRangeRequest& request) {
    const uint64_t keys = KeysInRangeOf(request, index_);
    work_.deleted_keys += keys;
    if (!request.prev_kv()) return;
    work_.reading += keys * (1 + kValueCost);
    work_.answer_bytes += AddBytes(request, keys) + keys * kPairOverhead;
  }

  void Add(const etcdserverpb::RangeRequest& request) {
    using Range = etcdserverpb::RangeRequest;
    const uint64_t visited = KeysReadBy(request, index_);
    work_.reading += visited;
    if (request.count_only()) return;
    const uint64_t returned =
        request.limit() > 0 ? std::min(visited, static_cast<uint64_t>(request.limit())) : visited;
    if (request.sort_target() != Range::KEY) work_.reading += visited + returned * kSortCost;
    work_.answer_bytes += returned * kPairOverhead;
    if (request.keys_only()) {
      work_.reading += returned * kKeyCost;
      work_.answer_bytes +=
          returned * (index_.key_bytes() / (index_.live_keys() + index_.old_versions() + 1));
    }
    if (request.keys_only() && request.sort_target() != Range::VALUE) return;
    const uint64_t values = request.sort_target() == Range::VALUE ? visited : returned;
    work_.reading += values * kValueCost;
    const uint64_t bytes = AddBytes(request, values);
    work_.answer_bytes += values == returned ? bytes : bytes / values * returned;
  }

  // Apply has its own limit on the keys that comparisons visit.
  void Add(const TxnRequest& request) {
    for (const etcdserverpb::Compare& compare : request.compare()) {
      if (compare.target() == etcdserverpb::Compare::VALUE) AddBytes(compare, KeysInRangeOf(compare, index_));
    }
    const Work before = work_;
    AddBranch(request.success());
    const Work success = std::exchange(work_, before);
    AddBranch(request.failure());
    work_ = {std::max(work_.reading, success.reading), std::max(work_.deleted_keys, success.deleted_keys),
             std::max(work_.rewritten_bytes, success.rewritten_bytes),
             std::max(work_.answer_bytes, success.answer_bytes)};
  }

 private:
  void AddBranch(const google::protobuf::RepeatedPtrField<RequestOp>& ops) {
    for (const RequestOp& op : ops) {
      if (op.has_request_put()) Add(op.request_put());
      if (op.has_request_range()) Add(op.request_range());
      if (op.has_request_delete_range()) Add(op.request_delete_range());
      if (op.has_request_txn()) Add(op.request_txn());
    }
  }

  // `keys` is 0 for a single key. The first keys of a range stand for those that an order or a filter
  // selects.
  template <typename Request>
  uint64_t AddBytes(const Request& request, uint64_t keys) {
    if (work_.reading > most_work_ || keys > keys_to_look_at_) return 0;
    keys_to_look_at_ -= keys;
    const uint64_t bytes = BytesOfFirst(keys, KeyRange::Of(request.key(), request.range_end()));
    work_.reading += bytes / kBytesPerUnitOfWork;
    return bytes;
  }

  uint64_t BytesOfFirst(uint64_t keys, const KeyRange& range) const {
    if (range.single) {
      const KeyRecord* record = index_.Find(range.begin);
      return record == nullptr ? 0 : record->newest().value_bytes;
    }
    uint64_t bytes = 0;
    for (auto cursor = index_.SeekLive(range.begin); keys > 0; --keys, index_.NextLive(&cursor))
      bytes += cursor.record()->key_bytes + cursor.record()->newest().value_bytes;
    return bytes;
  }

  const KeyIndex& index_;
  const uint64_t most_work_ = MostWorkOn(index_);
  Work work_;
  // This is enough for both branches of any transaction that passes the limits.
  uint64_t keys_to_look_at_ = 3 * most_work_ / kValueCost;
};

}  // namespace

uint64_t CountKeysInRanges(const internal::Command& command, const KeyIndex& index) {
  if (command.has_txn()) return KeysInRangesOf(command.txn(), index);
  return command.has_delete_range() ? KeysInRangeOf(command.delete_range(), index) : 0;
}

uint64_t BytesOfPreviousValues(const etcdserverpb::DeleteRangeRequest& request, const KeyIndex& index) {
  WorkCounter counter(index);
  counter.Add(request);
  return counter.result().answer_bytes;
}

WriteWork EstimateWork(const internal::Command& command, const KeyIndex& index) {
  WorkCounter counter(index);
  if (command.has_put()) counter.Add(command.put());
  if (command.has_delete_range()) counter.Add(command.delete_range());
  if (command.has_txn()) counter.Add(command.txn());
  return counter.result();
}

}  // namespace cairn::storage
