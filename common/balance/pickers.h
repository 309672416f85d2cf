// The pickers that need little state: round robin, weighted random, least request.
//
// Thread safety: none, as Picker.
#ifndef CAIRN_COMMON_BALANCE_PICKERS_H_
#define CAIRN_COMMON_BALANCE_PICKERS_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "common/balance/alias_table.h"
#include "common/balance/picker.h"

namespace cairn::balance {

// One after the other in the order of ids, whatever their weights. Begins anywhere; an update goes on behind
// the one picked last, so that changes of the list favour nobody.
class RoundRobin final : public Picker {
 public:
  explicit RoundRobin(uint64_t seed) : Picker(seed) {}

 private:
  void Rebuild(absl::Span<const Candidate> candidates) override;
  size_t Draw(const PickContext& context) override;

  std::vector<std::string> ids_;  // of usable(), in its order
  size_t next_ = 0;
};

// Each with the probability of its share, whatever was picked before.
class WeightedRandom final : public Picker {
 public:
  explicit WeightedRandom(uint64_t seed) : Picker(seed) {}

 private:
  void Rebuild(absl::Span<const Candidate> candidates) override;
  size_t Draw(const PickContext& context) override;

  AliasTable table_;
};

// Two choices: one drawn by weight, one of the others at random; the one with fewer requests under way for
// its weight gets this one, the first when they are equal. So idle candidates are used by weight, and the
// longest queue grows with log log n instead of log n (Mitzenmacher 1996).
class LeastRequest final : public Picker {
 public:
  explicit LeastRequest(uint64_t seed) : Picker(seed) {}

 private:
  void Rebuild(absl::Span<const Candidate> candidates) override;
  size_t Draw(const PickContext& context) override;

  AliasTable table_;
};

}  // namespace cairn::balance

#endif  // CAIRN_COMMON_BALANCE_PICKERS_H_
