#include "storage/disk/read_ahead.h"

#include <future>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/worker_pool.h"
#include "storage/disk/rocksdb_util.h"

namespace cairn::storage {
namespace {

class ReadAheadIterator final : public StateIterator {
 public:
  ReadAheadIterator(std::unique_ptr<StateIterator> rows, size_t chunk_bytes)
      : rows_(std::move(rows)), chunk_bytes_(chunk_bytes) {
    FillNext();
    if (!next_.is_last) reader_.Post(SkipPerfCounters);
    TakeNext();
  }

  bool Valid() const override { return at_ < current_.rows.size(); }
  void Next() override {
    if (++at_ < current_.rows.size() || current_.is_last) return;
    filled_.get();
    TakeNext();
  }
  std::string_view key() const override {
    const Row& row = current_.rows[at_];
    return {current_.bytes.data() + row.offset, row.key_bytes};
  }
  std::string_view value() const override {
    const Row& row = current_.rows[at_];
    return {current_.bytes.data() + row.offset + row.key_bytes, row.value_bytes};
  }
  absl::Status status() const override { return Valid() ? absl::OkStatus() : current_.status; }

 private:
  struct Row {
    size_t offset;
    size_t key_bytes;
    size_t value_bytes;
  };
  struct Chunk {
    std::string bytes;
    std::vector<Row> rows;  // Only the last chunk can be empty.
    bool is_last = false;
    absl::Status status;
  };

  void FillNext() {
    next_.bytes.clear();
    next_.rows.clear();
    for (; rows_->Valid() && next_.bytes.size() < chunk_bytes_; rows_->Next()) {
      const std::string_view key = rows_->key();
      const std::string_view value = rows_->value();
      next_.rows.push_back({next_.bytes.size(), key.size(), value.size()});
      next_.bytes.append(key).append(value);
    }
    next_.is_last = !rows_->Valid();
    next_.status = rows_->status();
  }

  void TakeNext() {
    std::swap(current_, next_);
    at_ = 0;
    if (current_.is_last) return;
    std::packaged_task<void()> fill([this] { FillNext(); });
    filled_ = fill.get_future();
    reader_.Post(std::move(fill));
  }

  // `reader_` owns `rows_` and `next_` until `filled_` is ready.
  const std::unique_ptr<StateIterator> rows_;
  const size_t chunk_bytes_;
  Chunk next_;
  Chunk current_;
  size_t at_ = 0;
  std::future<void> filled_;
  WorkerPool reader_;  // It ends first, because its work uses the other members.
};

}  // namespace

std::unique_ptr<StateIterator> ReadAhead(std::unique_ptr<StateIterator> rows, size_t chunk_bytes) {
  return std::make_unique<ReadAheadIterator>(std::move(rows), chunk_bytes);
}

}  // namespace cairn::storage
