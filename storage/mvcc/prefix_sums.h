// Keeps the use of quotas up to date, for the prefixes of one key space.
//
// The existing keys of a new prefix are counted in slices. Meanwhile, only a change of a key that has been
// counted changes the sum.
//
// Thread safety: none; belongs to the key index.
#ifndef CAIRN_STORAGE_MVCC_PREFIX_SUMS_H_
#define CAIRN_STORAGE_MVCC_PREFIX_SUMS_H_

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "storage/mvcc/counted_tree.h"
#include "storage/mvcc/quota_use.h"
#include "storage/mvcc/work_budget.h"

namespace cairn::storage {

class PrefixSums {
 public:
  struct Tracked {
    std::string prefix;
    std::shared_ptr<QuotaUse> use;
    std::optional<std::string> uncounted_from = prefix;
    const Tracked* outer = nullptr;  // the longest other prefix that this one begins with

    bool HasCounted(std::string_view key) const {
      return !uncounted_from.has_value() || key < *uncounted_from;
    }
  };

  bool empty() const { return tracked_.empty(); }
  void Change(const std::set<std::shared_ptr<QuotaUse>>& removed, std::vector<Tracked> added);

  // Returns the longest prefix of `key`, or null. `outer` leads to the shorter ones.
  const Tracked* Find(std::string_view key) const {
    const auto above = std::ranges::upper_bound(
        tracked_, key, {}, [](const Tracked& one) -> std::string_view { return one.prefix; });
    const Tracked* found = above == tracked_.begin() ? nullptr : &*(above - 1);
    while (found != nullptr && !key.starts_with(found->prefix)) found = found->outer;
    return found;
  }

  void OnChange(const KeyRecord& record, const KeyVersion& next);
  void AddHistory(std::string_view key, HistorySize added);
  // Returns the history of its quota without that of the quotas inside it.
  HistorySize OwnHistory(const Tracked& one) const;
  // Counts existing keys. Returns true if some are left.
  bool Count(const CountedTree& tree, WorkBudget* budget);

 private:
  std::vector<Tracked> tracked_;  // sorted by prefix
  bool has_uncounted_ = false;
};

// Returns the bytes that this version of a key counts toward a quota.
uint64_t QuotaBytesOf(const KeyRecord& record, const KeyVersion& version);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_MVCC_PREFIX_SUMS_H_
