// Bounds the answer to one command. The state never depends on an answer: if the answer is too large or needs
// a damaged value, the command is still applied, and only its caller gets an error.
#ifndef CAIRN_STORAGE_MVCC_ANSWER_BUILDER_H_
#define CAIRN_STORAGE_MVCC_ANSWER_BUILDER_H_

#include <span>
#include <string>
#include <utility>

#include "common/check.h"
#include "storage/mvcc/txn_range_bytes.h"
#include "storage/mvcc/value_fetcher.h"

namespace cairn::storage {

class AnswerBuilder {
 public:
  AnswerBuilder(ValueFetcher& values, size_t max_bytes) : values_(values), max_bytes_(max_bytes) {}

  void Reset(size_t store_bytes) {
    bytes_ = 0;
    reading_ = absl::ZeroDuration();
    has_free_range_ = true;
    ranges_ = TxnRangeBytes(store_bytes);
    error_ = ClientError::kOk;
  }
  ClientError error() const { return error_; }
  bool ok() const { return error_ == ClientError::kOk; }
  void SetDamaged() { error_ = ClientError::kAnswerDamaged; }

  // Fails the answer unless `bytes` more fit. Returns ok().
  bool HasRoom(size_t bytes) {
    if (ok() && bytes_ + bytes > max_bytes_) error_ = ClientError::kAnswerTooLarge;
    return ok();
  }
  void Count(size_t bytes) { bytes_ += HasRoom(bytes) ? bytes : 0; }
  // The same for the range of a transaction that has `bytes` so far.
  bool HasRoomForRange(size_t bytes) {
    if (ok() && !ranges_.Fits(bytes)) error_ = ClientError::kTxnAnswerTooLarge;
    return ok();
  }
  void CountRange(size_t bytes) {
    if (HasRoomForRange(bytes)) ranges_.Add(bytes);
  }
  // Store::WorkOf() counts only live keys, but a range at an earlier revision also visits the deleted ones.
  // The first such range is free, and the others may together read as much as WorkOf() admits.
  bool TakeFreeRange() { return std::exchange(has_free_range_, false); }
  void CountReading(absl::Duration estimate, absl::Duration of_store) {
    reading_ += estimate;
    if (ok() && reading_ > 2 * (kLongestReading + of_store)) error_ = ClientError::kTxnReadsTooLong;
  }
  bool Fetch(std::span<Item> items) {
    if (!values_.FetchAll(items).ok()) SetDamaged();
    return ok();
  }

  // Appends the field prev_kvs of a DeleteRangeResponse.
  void AppendPreviousValues(std::span<Item> items, std::string* body) {
    size_t bytes = body->size();
    for (const Item& item : items) bytes += item.record->key_bytes + item.version.value_bytes;
    if (!HasRoom(bytes) || !Fetch(items)) return;
    for (const Item& item : items) {
      EventView event;
      CAIRN_CHECK(ParseEventWire(*item.wire, &event)) << "stored event does not parse";
      AppendMessageField(body, 3, event.key_value);
    }
  }

 private:
  static constexpr absl::Duration kLongestReading = absl::Milliseconds(700);  // as WorkBudget estimates it

  ValueFetcher& values_;
  const size_t max_bytes_;
  size_t bytes_ = 0;  // of the finished operations of a transaction
  TxnRangeBytes ranges_{0};
  absl::Duration reading_;
  bool has_free_range_ = true;
  ClientError error_ = ClientError::kOk;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_MVCC_ANSWER_BUILDER_H_
