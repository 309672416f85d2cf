#include "storage/mvcc/prefix_sums.h"

#include <utility>

#include "storage/ports/growth.h"

namespace cairn::storage {

uint64_t QuotaBytesOf(const KeyRecord& record, const KeyVersion& version) {
  return version.live() ? QuotaBytesOf(record.key_bytes, version.value_bytes) : 0;
}

void PrefixSums::Change(const std::set<std::shared_ptr<QuotaUse>>& removed, std::vector<Tracked> added) {
  std::erase_if(tracked_, [&](const Tracked& one) { return removed.contains(one.use); });
  const auto kept = std::ssize(tracked_);
  std::ranges::sort(added, {}, &Tracked::prefix);
  for (Tracked& one : added) {
    ++one.use->uncounted_prefixes;
    has_uncounted_ = true;
    tracked_.push_back(std::move(one));
  }
  std::ranges::inplace_merge(tracked_, tracked_.begin() + kept, {}, &Tracked::prefix);
  const Tracked* outer = nullptr;
  for (Tracked& one : tracked_) {
    while (outer != nullptr && !one.prefix.starts_with(outer->prefix)) outer = outer->outer;
    one.outer = std::exchange(outer, &one);
  }
}

void PrefixSums::OnChange(const KeyRecord& record, const KeyVersion& next) {
  // For a key that shrinks, the difference wraps around, and so does the sum.
  const uint64_t difference = QuotaBytesOf(record, next) - QuotaBytesOf(record, record.newest());
  if (difference == 0) return;
  for (const Tracked* one = Find(record.key()); one != nullptr; one = one->outer) {
    if (one->HasCounted(record.key())) one->use->used_bytes += difference;
  }
}

void PrefixSums::AddHistory(std::string_view key, HistorySize added) {
  for (const Tracked* one = Find(key); one != nullptr; one = one->outer) {
    if (one->HasCounted(key)) one->use->history += added;
  }
}

HistorySize PrefixSums::OwnHistory(const Tracked& one) const {
  if (one.use->uncounted_prefixes != 0) return {};
  HistorySize own = one.use->history;
  for (const Tracked* inner = &one + 1;
       inner != std::to_address(tracked_.end()) && inner->prefix.starts_with(one.prefix); ++inner) {
    if (inner->outer != &one || inner->use == one.use) continue;
    own.disk -= std::min(own.disk, inner->use->history.disk);
    own.memory -= std::min(own.memory, inner->use->history.memory);
  }
  return own;
}

bool PrefixSums::Count(const CountedTree& tree, WorkBudget* budget) {
  if (!has_uncounted_) return false;
  for (Tracked& one : tracked_) {
    if (!one.uncounted_from.has_value()) continue;
    for (auto cursor = tree.Seek(*one.uncounted_from); cursor.Valid(); cursor.Next()) {
      const KeyRecord& record = *cursor.record();
      if (!record.key().starts_with(one.prefix)) break;
      if (budget->spent()) {
        one.uncounted_from = record.key();
        return true;
      }
      budget->Spend(kVisitKeyNs);
      one.use->used_bytes += QuotaBytesOf(record, record.newest());
      one.use->history += HistoryOf(record);
    }
    one.uncounted_from.reset();
    --one.use->uncounted_prefixes;
  }
  has_uncounted_ = false;
  return false;
}

}  // namespace cairn::storage
