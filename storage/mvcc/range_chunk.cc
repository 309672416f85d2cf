// Reads one chunk of a streamed range. It never looks at the keys behind the chunk, so a whole stream costs
// as much as one range.
#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "storage/mvcc/failed_run.h"
#include "storage/mvcc/store_impl.h"
#include "storage/mvcc/wire.h"

namespace cairn::storage {
namespace {

// An upper estimate of a pair's tags, lengths, revisions and lease.
constexpr size_t kPairOverheadBytes = 56;

class RangeChunkRun final : public ReadRun {
 public:
  RangeChunkRun(StoreImpl* store, const etcdserverpb::RangeRequest& request, int64_t current,
                int64_t revision)
      : store_(store),
        pin_(store->compactor(), revision),
        current_(current),
        keys_only_(request.keys_only()),
        wanted_pairs_(request.limit() > 0 ? static_cast<uint64_t>(request.limit())
                                          : std::numeric_limits<uint64_t>::max()),
        scan_(KeyRange::Of(request.key(), request.range_end()), revision) {}

  Step Resume(absl::Duration budget, std::function<void()> wake) override {
    ReadTurn turn{ReadMode::kSliced, WorkBudget(budget), std::move(wake)};
    for (;;) {
      if (items_.empty()) Collect(&turn.budget);
      if (!keys_only_ && !items_.empty()) {
        const Step step = fetch_.Run(store_->Source().values, items_, &turn, &status_);
        if (step != Step::kDone || !status_.ok()) return step;
      }
      Emit(&turn.budget);
      if (more_ || scan_.done()) return Step::kDone;
      if (turn.budget.spent()) return Step::kYield;
    }
  }

  Result TakeResult() override {
    if (!status_.ok()) return {ClientError::kCorrupt, Revision(current_)};
    AppendIntField(&body_, etcdserverpb::RangeResponse::kMoreFieldNumber, more_ ? 1 : 0);
    return {ClientError::kOk, Revision(current_), std::move(body_)};
  }

  size_t answer_bytes() const override { return body_.size(); }

 private:
  // Takes the next keys that fit into the chunk. The first key always fits.
  void Collect(WorkBudget* budget) {
    scan_.Run(*store_->Source().index, kBatchItems, budget, &items_);
    size_t taken = 0;
    for (; taken < items_.size() && wanted_pairs_ > 0; ++taken, --wanted_pairs_) {
      const Item& item = items_[taken];
      const size_t bytes =
          kPairOverheadBytes + item.record->key().size() + (keys_only_ ? 0 : item.version.value_bytes);
      if (chunk_bytes_ > 0 && chunk_bytes_ + bytes > kRangeChunkBytes) break;
      chunk_bytes_ += bytes;
    }
    more_ = taken < items_.size();
    items_.resize(taken);
  }

  void Emit(WorkBudget* budget) {
    const size_t bytes_before = body_.size();
    for (const Item& item : items_) {
      if (keys_only_) {
        AppendKeyValueField(&body_, etcdserverpb::RangeResponse::kKvsFieldNumber, item.record->key(),
                            item.version, {});
      } else {
        body_.append(*item.wire);  // A put's event has its pair in the same field as a response.
      }
    }
    budget->SpendBytes(body_.size() - bytes_before);
    items_.clear();
  }

  StoreImpl* const store_;
  const Pin pin_;
  const int64_t current_;
  const bool keys_only_;
  uint64_t wanted_pairs_;
  ItemScan scan_;
  ItemFetch fetch_;
  std::vector<Item> items_;  // collected, and not yet in `body_`
  size_t chunk_bytes_ = 0;   // the estimate for all collected pairs
  bool more_ = false;
  std::string body_;
  absl::Status status_;
};

}  // namespace

std::unique_ptr<ReadRun> StoreImpl::StartRangeChunk(const etcdserverpb::RangeRequest& request) {
  const int64_t current = state_.committed.revision;
  int64_t revision = 0;
  const ClientError error =
      ReadableRevision(request.revision(), current, state_.committed.compact_revision, &revision);
  if (error != ClientError::kOk) return std::make_unique<FailedRun>(error, Revision(current));
  return std::make_unique<RangeChunkRun>(this, request, current, revision);
}

}  // namespace cairn::storage
