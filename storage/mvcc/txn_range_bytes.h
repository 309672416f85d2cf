// Bounds the answers to the ranges of one transaction, because a small request can read the same values many
// times. The largest range is free, since a Range call returns as much. The others may return the whole store
// once, so that ranges that do not overlap fit.
//
// Thread safety: none.
#ifndef CAIRN_STORAGE_MVCC_TXN_RANGE_BYTES_H_
#define CAIRN_STORAGE_MVCC_TXN_RANGE_BYTES_H_

#include <algorithm>
#include <cstddef>

namespace cairn::storage {

class TxnRangeBytes {
 public:
  // The text of ClientError::kTxnAnswerTooLarge names this limit.
  static constexpr size_t kMaxBeyondStore = 32 << 20;

  explicit TxnRangeBytes(size_t store_bytes) : limit_(store_bytes + kMaxBeyondStore) {}

  // True if the transaction can return one more range of this size.
  bool Fits(size_t bytes) const { return beside_largest_ + std::min(bytes, largest_) <= limit_; }

  void Add(size_t bytes) {
    beside_largest_ += std::min(bytes, largest_);
    largest_ = std::max(bytes, largest_);
  }

 private:
  size_t limit_;
  size_t largest_ = 0;
  size_t beside_largest_ = 0;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_MVCC_TXN_RANGE_BYTES_H_
