#include "common/balance/alias_table.h"

namespace cairn::balance {

AliasTable::AliasTable(const std::vector<uint32_t>& weights) {
  for (const uint32_t weight : weights) total_ += weight;
  // n columns of height `total_`: an item of weight w fills n * w of it. Below 2^64 for 2^16 items of the
  // greatest weight, or 2^31 items of weight 1.
  std::vector<size_t> low, high;
  for (size_t i = 0; i < weights.size(); ++i) {
    columns_.push_back({static_cast<uint64_t>(weights[i]) * weights.size(), i});
    (columns_[i].own < total_ ? low : high).push_back(i);
  }
  while (!low.empty()) {
    const size_t short_one = low.back();
    const size_t tall_one = high.back();  // there is one: the mean is the height
    low.pop_back();
    columns_[short_one].other = tall_one;
    columns_[tall_one].own -= total_ - columns_[short_one].own;
    if (columns_[tall_one].own < total_) {
      high.pop_back();
      low.push_back(tall_one);
    }
  }
}

}  // namespace cairn::balance
