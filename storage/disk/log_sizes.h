// The payload bytes of every entry of the log, so that what is kept can be counted when its ends move: four
// bytes an entry.
//
// Thread safety: none.
#ifndef CAIRN_STORAGE_DISK_LOG_SIZES_H_
#define CAIRN_STORAGE_DISK_LOG_SIZES_H_

#include <algorithm>
#include <cstdint>
#include <deque>
#include <span>

#include "raft/types.h"

namespace cairn::storage {

class LogSizes {
 public:
  // A log that begins at `first` and has `count` entries of about `bytes_each`.
  void Reset(raft::LogIndex first, uint64_t count = 0, uint64_t bytes_each = 0) {
    first_ = first;
    sizes_.assign(count, static_cast<uint32_t>(std::min<uint64_t>(bytes_each, UINT32_MAX)));
    total_ = count * (sizes_.empty() ? 0 : sizes_.front());
  }
  // Replaces everything from the first one's index on.
  void Append(std::span<const raft::Entry> entries) {
    while (!entries.empty() && first_ + sizes_.size() > entries.front().index) {
      total_ -= sizes_.back();
      sizes_.pop_back();
    }
    for (const raft::Entry& entry : entries) {
      sizes_.push_back(static_cast<uint32_t>(entry.size_bytes()));
      total_ += sizes_.back();
    }
  }
  void Cut(raft::LogIndex last) {
    for (; first_ <= last && !sizes_.empty(); ++first_) {
      total_ -= sizes_.front();
      sizes_.pop_front();
    }
  }
  uint64_t total() const { return total_; }

 private:
  raft::LogIndex first_{1};
  std::deque<uint32_t> sizes_;
  uint64_t total_ = 0;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_DISK_LOG_SIZES_H_
