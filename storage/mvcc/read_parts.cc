#include "storage/mvcc/read_parts.h"

#include <algorithm>
#include <bit>
#include <limits>
#include <utility>

namespace cairn::storage {

using etcdserverpb::Compare;
using etcdserverpb::RangeRequest;
using Step = ReadRun::Step;

namespace {

constexpr uint64_t kNoLimit = std::numeric_limits<uint64_t>::max();

std::string_view ValueOf(const Item& item) {
  EventView event;
  return ParseEventWire(*item.wire, &event) ? event.value : std::string_view();
}

}  // namespace

ClientError ReadableRevision(int64_t wanted, int64_t current, int64_t compact_revision, int64_t* revision) {
  if (wanted > current) return ClientError::kFutureRevision;
  *revision = wanted <= 0 ? current : wanted;
  return *revision < compact_revision ? ClientError::kCompacted : ClientError::kOk;
}

ClientError CheckTxnRange(const RangeRequest& request, int64_t current, int64_t compact_revision) {
  if (request.revision() == 0) return ClientError::kOk;
  if (request.revision() > current) return ClientError::kFutureRevision;
  return request.revision() < compact_revision ? ClientError::kCompacted : ClientError::kOk;
}

Step ItemFetch::Run(ValueFetcher* values, std::span<Item> items, ReadTurn* turn, absl::Status* status) {
  if (turn->mode == ReadMode::kAtOnce) {
    *status = values->FetchAll(items);
    return Step::kDone;
  }
  if (cold_ != nullptr) {
    if (!cold_->ready) return Step::kWait;
    *status = values->TakeCold(*std::exchange(cold_, nullptr), items);
    return Step::kDone;
  }
  turn->budget.Spend(static_cast<int64_t>(items.size()) * kReadValueNs);
  *status = values->FetchHot(items);
  if (!absl::IsUnavailable(*status)) return Step::kDone;
  *status = absl::OkStatus();
  cold_ = values->StartCold(items, turn->wake);
  return Step::kWait;
}

void ItemScan::Run(const KeyIndex& index, size_t max, WorkBudget* budget, std::vector<Item>* items) {
  if (done_) return;
  if (range_.single) {
    const KeyRecord* record = index.Find(range_.begin);
    const std::optional<KeyVersion> version = record == nullptr ? std::nullopt : record->At(revision_);
    if (version.has_value() && (tombstones_ || version->live()))
      items->push_back({record, *version, nullptr});
    budget->Spend(kVisitKeyNs);
    done_ = true;
    return;
  }
  size_t value_bytes = 0;
  auto cursor = index.Seek(next_);
  const bool skips_deleted = !tombstones_ && revision_ >= index.last_deletion();
  for (; cursor.Valid(); skips_deleted ? index.NextLive(&cursor) : cursor.Next()) {
    const KeyRecord* record = cursor.record();
    if (!range_.to_the_end && record->key() >= range_.end) break;
    if (items->size() >= max || value_bytes >= kBatchBytes || budget->spent()) {
      next_.assign(record->key());
      return;
    }
    budget->Spend(kVisitKeyNs);
    const std::optional<KeyVersion> version = record->At(revision_);
    if (!version.has_value() || !(tombstones_ || version->live())) continue;
    items->push_back({record, *version, nullptr});
    value_bytes += version->value_bytes;
  }
  done_ = true;
}

// --- Compare ---

CompareRead::CompareRead(const Compare* compare, int64_t revision)
    : compare_(compare), scan_(KeyRange::Of(compare->key(), compare->range_end()), revision) {}

bool CompareRead::Holds(const Item* item) const {
  const KeyVersion version = item == nullptr ? KeyVersion() : item->version;
  const auto order = [](int64_t a, int64_t b) { return a < b ? -1 : a > b ? 1 : 0; };
  int result = 0;
  switch (compare_->target()) {
    case Compare::VERSION:
      result = order(version.version, compare_->version());
      break;
    case Compare::CREATE:
      result = order(version.create, compare_->create_revision());
      break;
    case Compare::MOD:
      result = order(version.mod, compare_->mod_revision());
      break;
    case Compare::LEASE:
      result = order(version.lease, compare_->lease());
      break;
    case Compare::VALUE:
      // No value is not an empty value: nothing can be said of a key that does not exist.
      if (item == nullptr) return false;
      result = ValueOf(*item).compare(compare_->value());
      break;
    default:
      break;
  }
  switch (compare_->result()) {
    case Compare::EQUAL:
      return result == 0;
    case Compare::NOT_EQUAL:
      return result != 0;
    case Compare::GREATER:
      return result > 0;
    case Compare::LESS:
      return result < 0;
    default:
      return true;
  }
}

Step CompareRead::Run(const ReadSource& source, ReadTurn* turn, absl::Status* status) {
  for (;;) {
    if (!scanned_) {
      scan_.Run(*source.index, kBatchItems, &turn->budget, &items_);
      scanned_ = true;
    }
    if (compare_->target() == Compare::VALUE && !items_.empty()) {
      const Step step = fetch_.Run(source.values, items_, turn, status);
      if (step != Step::kDone || !status->ok()) return step;
    }
    for (const Item& item : items_) {
      any_ = true;
      holds_ = holds_ && Holds(&item);
    }
    items_.clear();
    scanned_ = false;
    if (scan_.done() || !holds_) {
      if (!any_) holds_ = Holds(nullptr);
      return Step::kDone;
    }
    if (turn->budget.spent()) return Step::kYield;
  }
}

// --- Range ---

RangeRead::RangeRead(const RangeRequest* request, int64_t revision, const ReadSource& source,
                     std::string* body)
    : request_(request),
      body_(body),
      scan_(KeyRange::Of(request->key(), request->range_end()), revision),
      limit_(request->limit() > 0 ? static_cast<uint64_t>(request->limit()) : kNoLimit) {
  const KeyRange range = KeyRange::Of(request->key(), request->range_end());
  const bool filtered = request->min_mod_revision() != 0 || request->max_mod_revision() != 0 ||
                        request->min_create_revision() != 0 || request->max_create_revision() != 0;
  const bool ordered = request->sort_order() != RangeRequest::NONE;
  by_key_ = request->sort_target() == RangeRequest::KEY;
  by_value_ = request->sort_target() == RangeRequest::VALUE;
  sorted_ = !range.single && (!by_key_ || request->sort_order() == RangeRequest::DESCEND);
  // One more than the limit, to know whether there is more. Without an explicit order etcd takes the first
  // keys and sorts only those, unless there are filters.
  const bool first_keys = !sorted_ || !(ordered || filtered);
  collect_max_ = first_keys && limit_ != kNoLimit ? limit_ + 1 : kNoLimit;
  if (request->count_only()) collect_max_ = 0;
  counting_ = range.single || revision < source.newest_revision;
  if (!counting_) count_ = source.index->CountLive(range.begin, range.end, range.to_the_end);
}

bool RangeRead::PassesFilters(const KeyVersion& version) const {
  const RangeRequest& r = *request_;
  return (r.max_mod_revision() == 0 || version.mod <= r.max_mod_revision()) &&
         (r.min_mod_revision() == 0 || version.mod >= r.min_mod_revision()) &&
         (r.max_create_revision() == 0 || version.create <= r.max_create_revision()) &&
         (r.min_create_revision() == 0 || version.create >= r.min_create_revision());
}

// Collects until a batch is full or all is collected.
void RangeRead::Scan(const ReadSource& source, WorkBudget* budget) {
  while (!budget->spent() && !scanned_all() && items_.size() < kBatchItems) {
    batch_.clear();
    // At least a few at a time, so that filters which drop most keys do not make tiny batches.
    const uint64_t wanted = counting_ ? kBatchItems : std::max<uint64_t>(collect_max_ - collected_, 16);
    scan_.Run(*source.index, std::min<uint64_t>(kBatchItems, wanted), budget, &batch_);
    for (Item& item : batch_) {
      if (counting_) ++count_;
      if (collected_ < collect_max_ && PassesFilters(item.version)) {
        ++collected_;
        items_.push_back(std::move(item));
      }
    }
  }
}

// Of items_, from at_ on: the same until at_ moves.
std::span<Item> RangeRead::NextBatch() {
  size_t count = 0;
  size_t bytes = 0;
  for (; count < kBatchItems && bytes < kBatchBytes && at_ + count < items_.size(); ++count) {
    bytes += items_[at_ + count].version.value_bytes;
  }
  return {items_.data() + at_, count};
}

// Of equal ones the smaller key does.
bool RangeRead::ComesBefore(const Item& a, const Item& b) const {
  const auto order = [](int64_t x, int64_t y) { return x < y ? -1 : x > y ? 1 : 0; };
  int result = 0;
  switch (request_->sort_target()) {
    case RangeRequest::VERSION:
      result = order(a.version.version, b.version.version);
      break;
    case RangeRequest::CREATE:
      result = order(a.version.create, b.version.create);
      break;
    case RangeRequest::VALUE:
      result = ValueOf(a).compare(ValueOf(b));
      break;
    default:
      result = order(a.version.mod, b.version.mod);
      break;
  }
  if (result == 0) return a.record->key() < b.record->key();
  return (result < 0) != (request_->sort_order() == RangeRequest::DESCEND);
}

// To put an item in its place among so many.
int64_t RangeRead::SortNs(size_t items) const {
  return static_cast<int64_t>(std::bit_width(items)) * (by_value_ ? kSortValueStepNs : kSortStepNs);
}

// A heap, and sorted out of it item by item: both can stop anywhere, and what comes too late in the order to
// be in the answer need not be kept.
Step RangeRead::Gather(const ReadSource& source, ReadTurn* turn, absl::Status* status) {
  const auto before = [this](const Item& a, const Item& b) { return ComesBefore(a, b); };
  while (at_ < items_.size()) {
    const std::span<Item> batch = NextBatch();
    if (by_value_) {
      const Step step = fetch_.Run(source.values, batch, turn, status);
      if (step != Step::kDone || !status->ok()) return step;
    }
    for (Item& item : batch) {
      if (by_value_) {
        held_value_bytes_ += item.wire->size();
        turn->budget.SpendBytes(item.wire->size());
      }
      gathered_.push_back(std::move(item));
      if (by_key_) continue;
      std::push_heap(gathered_.begin(), gathered_.end(), before);
      if (gathered_.size() - 1 <= limit_) continue;
      turn->budget.Spend(SortNs(gathered_.size()));
      std::pop_heap(gathered_.begin(), gathered_.end(), before);
      if (by_value_) held_value_bytes_ -= gathered_.back().wire->size();
      gathered_.pop_back();
    }
    // By key, the last ones come first. Not at each batch: what stays is moved.
    if (by_key_ && gathered_.size() / 2 > limit_) {
      gathered_.erase(gathered_.begin(), gathered_.end() - static_cast<int64_t>(limit_ + 1));
    }
    at_ += batch.size();
    turn->budget.Spend(static_cast<int64_t>(batch.size()) * SortNs(1));
    if (turn->budget.spent()) return Step::kYield;
  }
  items_.clear();
  at_ = 0;
  heap_size_ = gathered_.size();
  phase_ = scanned_all() ? Phase::kSort : Phase::kScan;
  return Step::kDone;
}

Step RangeRead::Sort(WorkBudget* budget) {
  if (by_key_) std::reverse(gathered_.begin(), gathered_.end());
  for (; !by_key_ && heap_size_ > 1; --heap_size_) {
    if (budget->spent()) return Step::kYield;
    std::pop_heap(gathered_.begin(), gathered_.begin() + static_cast<int64_t>(heap_size_),
                  [this](const Item& a, const Item& b) { return ComesBefore(a, b); });
    budget->Spend(SortNs(heap_size_));
  }
  items_.swap(gathered_);
  phase_ = Phase::kEmit;
  return Step::kDone;
}

void RangeRead::Emit(const Item& item) {
  if (request_->keys_only()) {
    AppendKeyValueField(body_, 2, item.record->key(), item.version, {});
  } else {
    body_->append(*item.wire);  // a put's event is field 2 with the KeyValue: just what `kvs` is
  }
}

Step RangeRead::EmitAll(const ReadSource& source, ReadTurn* turn, absl::Status* status) {
  while (at_ < items_.size() && emitted_ < limit_) {
    std::span<Item> batch = NextBatch();
    batch = batch.first(std::min<uint64_t>(batch.size(), limit_ - emitted_));
    if (!request_->keys_only()) {
      const Step step = fetch_.Run(source.values, batch, turn, status);
      if (step != Step::kDone || !status->ok()) return step;
    }
    const size_t bytes_before = body_->size();
    for (Item& item : batch) {
      Emit(item);
      if (sorted_ && by_value_) held_value_bytes_ -= item.wire->size();
      item.wire.reset();
    }
    turn->budget.SpendBytes(body_->size() - bytes_before);
    at_ += batch.size();
    emitted_ += batch.size();
    if (turn->budget.spent()) return Step::kYield;
  }
  if (at_ < items_.size()) more_ = true;
  items_.clear();
  at_ = 0;
  phase_ = scanned_all() ? Phase::kFinished : Phase::kScan;
  return Step::kDone;
}

Step RangeRead::Run(const ReadSource& source, ReadTurn* turn, absl::Status* status) {
  for (;;) {
    Step step = Step::kDone;
    switch (phase_) {
      case Phase::kScan:
        Scan(source, &turn->budget);
        if (!scanned_all() && items_.size() < kBatchItems) return Step::kYield;
        phase_ = sorted_ ? Phase::kGather : Phase::kEmit;
        break;
      case Phase::kGather:
        step = Gather(source, turn, status);
        break;
      case Phase::kSort:
        step = Sort(&turn->budget);
        break;
      case Phase::kEmit:
        step = EmitAll(source, turn, status);
        break;
      case Phase::kFinished:
        if (more_) AppendIntField(body_, 3, 1);
        AppendIntField(body_, 4, static_cast<int64_t>(count_));
        return Step::kDone;
    }
    if (step != Step::kDone || !status->ok()) return step;
    if (phase_ != Phase::kFinished && turn->budget.spent()) return Step::kYield;
  }
}

}  // namespace cairn::storage
