// Smooth weighted round robin: each candidate gets its share, and gets it evenly.
//
// Time runs in picks. A candidate of weight w among a total of W is due once in every W / w picks: its k-th
// turn may be taken from pick k * W / w on and must be by pick (k + 1) * W / w. Of those whose turn has come,
// the one that must be served first is picked; so every turn is served in its time (Tijdeman, "The chairman
// assignment problem", 1980). With weights 4, 1, 1, 1:
//
//   pick     0  1  2  3  4  5  6     a: from 0, 1.75, 3.5, 5.25    b, c, d: from 0
//            a  b  a  c  a  d  a
//
// Promise: among any m picks in a row without an update, a candidate gets m * w / W to within 2. O(log n) a
// pick, whatever the weights. An update keeps how far each is along its turn; newcomers begin anywhere within
// theirs.
//
// Thread safety: none, as Picker.
#ifndef CAIRN_COMMON_BALANCE_SMOOTH_WEIGHTED_H_
#define CAIRN_COMMON_BALANCE_SMOOTH_WEIGHTED_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "common/balance/picker.h"

namespace cairn::balance {

class SmoothWeighted final : public Picker {
 public:
  explicit SmoothWeighted(uint64_t seed) : Picker(seed) {}

 private:
  // One candidate's next turn. Exact: it may begin at pick start + rest / weight, and has to be over one
  // period, `every` + `every_rest` / weight picks, later.
  struct Turn {
    std::string id;
    size_t index;  // in the list
    uint64_t weight;
    int64_t start;
    uint64_t rest;
    int64_t every;
    uint64_t every_rest;

    void Advance();
    int64_t deadline() const;  // the first pick that is too late
  };
  struct Due {
    int64_t pick;
    size_t turn;
  };

  void Rebuild(absl::Span<const Candidate> candidates) override;
  size_t Draw(const PickContext& context) override;
  // How long until its turn begins, in its own periods, negative when it has begun.
  double Phase(const Turn& turn) const;

  std::vector<Turn> turns_;   // ordered by id
  std::vector<Due> waiting_;  // heap: turns that have not begun, by their start
  std::vector<Due> ready_;    // heap: turns that have, by their deadline
  int64_t now_ = 0;           // picks so far
};

}  // namespace cairn::balance

#endif  // CAIRN_COMMON_BALANCE_SMOOTH_WEIGHTED_H_
