// Maglev hashing (Eisenbud et al., "Maglev: A Fast and Reliable Software Network Load Balancer", NSDI 2016,
// §3.4): a table of places, each filled by a candidate; a key goes to the candidate at its place. Candidates
// take turns, as often as their weight says; each takes the first free place in an order of its own.
//
// Evenness:   a share is exact to one place of the table: 1 % while there are a hundred places for each
//             candidate, which the default size has for 655 of them. Each usable candidate has a place while
//             there are enough.
// Disruption: when one of n goes, its keys move, and a few of the others' as well. Measured at the default
//             size, of 10, 100 and 1000 equal candidates: 1.7 %, 0.5 % and 0.3 % of all keys (balance_test
//             holds it to that). The table depends on ids and weights alone, so all who have the same list
//             agree.
// Cost:       4 bytes a place; a pick is one lookup; an update fills the table anew (milliseconds).
//
// Thread safety: none, as Picker.
#ifndef CAIRN_COMMON_BALANCE_MAGLEV_H_
#define CAIRN_COMMON_BALANCE_MAGLEV_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "common/balance/picker.h"

namespace cairn::balance {

class Maglev final : public Picker {
 public:
  static constexpr uint32_t kDefaultSize = 65537;
  static constexpr uint32_t kGreatestSize = 5'000'011;

  // `size` is raised to the next prime; 0: the default.
  Maglev(uint64_t seed, uint32_t size);

  uint32_t size() const { return size_; }

 private:
  // Who filled the table as it is, to leave it when nothing has changed.
  struct Owner {
    std::string id;
    uint32_t weight;
    bool operator==(const Owner&) const = default;
  };

  void Rebuild(absl::Span<const Candidate> candidates) override;
  size_t Draw(const PickContext& context) override;
  void Fill();

  const uint32_t size_;          // a prime, so that every order of places comes by all of them
  std::vector<Owner> owners_;    // of usable(), in its order
  std::vector<uint32_t> table_;  // positions in usable()
};

}  // namespace cairn::balance

#endif  // CAIRN_COMMON_BALANCE_MAGLEV_H_
