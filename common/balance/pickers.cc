#include "common/balance/pickers.h"

#include <algorithm>
#include <utility>

namespace cairn::balance {
namespace {

AliasTable TableOf(const std::vector<Usable>& usable) {
  std::vector<uint32_t> weights;
  weights.reserve(usable.size());
  for (const Usable& each : usable) weights.push_back(each.weight);
  return AliasTable(weights);
}

}  // namespace

void RoundRobin::Rebuild(absl::Span<const Candidate> candidates) {
  std::vector<std::string> ids;
  ids.reserve(usable().size());
  for (const Usable& each : usable()) ids.push_back(candidates[each.index].id);
  if (ids_.empty() && !ids.empty()) {
    next_ = random().Below(ids.size());
  } else if (!ids.empty()) {
    const std::string& last = ids_[(next_ + ids_.size() - 1) % ids_.size()];
    next_ = static_cast<size_t>(std::upper_bound(ids.begin(), ids.end(), last) - ids.begin());
  }
  ids_ = std::move(ids);
}

size_t RoundRobin::Draw(const PickContext&) {
  if (next_ >= usable().size()) next_ = 0;
  return usable()[next_++].index;
}

void WeightedRandom::Rebuild(absl::Span<const Candidate>) { table_ = TableOf(usable()); }

size_t WeightedRandom::Draw(const PickContext&) { return usable()[table_.Draw(random())].index; }

void LeastRequest::Rebuild(absl::Span<const Candidate>) { table_ = TableOf(usable()); }

size_t LeastRequest::Draw(const PickContext& context) {
  const size_t first = table_.Draw(random());
  const size_t count = usable().size();
  if (count == 1) return usable()[first].index;
  const size_t second = (first + 1 + random().Below(count - 1)) % count;
  const auto outstanding = [&](size_t position) -> uint64_t {
    const size_t index = usable()[position].index;
    return index < context.outstanding.size() ? context.outstanding[index] : 0;
  };
  // a / wa > b / wb, without division.
  const bool second_is_less =
      outstanding(first) * usable()[second].weight > outstanding(second) * usable()[first].weight;
  return usable()[second_is_less ? second : first].index;
}

}  // namespace cairn::balance
