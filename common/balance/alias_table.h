// Draws one of n items by weight in constant time (Walker's alias method, in Vose's form), with whole numbers
// alone: each item is drawn with exactly its share.
//
// Thread safety: none needed for Draw; it changes only the generator.
#ifndef CAIRN_COMMON_BALANCE_ALIAS_TABLE_H_
#define CAIRN_COMMON_BALANCE_ALIAS_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "common/balance/random.h"

namespace cairn::balance {

class AliasTable {
 public:
  AliasTable() = default;
  // Weights of at least 1.
  explicit AliasTable(const std::vector<uint32_t>& weights);

  // The position of an item; there must be one.
  size_t Draw(Random& random) const {
    const Column& column = columns_[random.Below(columns_.size())];
    return random.Below(total_) < column.own ? static_cast<size_t>(&column - columns_.data()) : column.other;
  }

 private:
  // Each column is as high as the sum of all weights: the lower part is its own item's, the rest one other's.
  struct Column {
    uint64_t own;
    size_t other;
  };
  std::vector<Column> columns_;
  uint64_t total_ = 0;
};

}  // namespace cairn::balance

#endif  // CAIRN_COMMON_BALANCE_ALIAS_TABLE_H_
