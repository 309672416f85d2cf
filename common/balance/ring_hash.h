// Ring hash (consistent hashing): each candidate owns points on a ring of 64-bit values; a key goes to the
// owner of the next point.
//
// Disruption: when a candidate goes, its keys are spread over the others and no other key moves; when one
//             comes, it takes its share and no other key moves. Points depend on a candidate's own id and
//             weight alone, until the greatest weight passes a power of two: the scale of all points changes
//             there.
// Evenness:   with p points a share strays from its weight by 1 / sqrt(p) of itself (one standard
//             deviation): 6 % for 256 points, 3 % for 1024. Maglev is more even, and moves a few more keys.
// Cost:       20 bytes a point; a pick looks at a point or two; an update touches each once and sorts only
//             the new ones.
//
// Thread safety: none, as Picker.
#ifndef CAIRN_COMMON_BALANCE_RING_HASH_H_
#define CAIRN_COMMON_BALANCE_RING_HASH_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "common/balance/picker.h"

namespace cairn::balance {

class RingHash final : public Picker {
 public:
  static constexpr uint32_t kDefaultPoints = 256;
  static constexpr uint32_t kMostPoints = 65536;

  // A candidate whose weight is a power of two, and the greatest, has `points`; others in proportion, but at
  // least one. 0: the default.
  RingHash(uint64_t seed, uint32_t points);

 private:
  struct Point {
    uint64_t place;
    uint32_t owner;    // position in owners_
    uint32_t ordinal;  // which of its owner's points
  };
  struct Owner {
    std::string id;
    size_t index;  // in the list
    uint32_t points;
  };

  void Rebuild(absl::Span<const Candidate> candidates) override;
  size_t Draw(const PickContext& context) override;
  // Keeps the points of those who are still there, and adds the missing ones.
  void Take(std::vector<Owner> owners);
  void BuildIndex();
  size_t CandidateAt(size_t point) const;

  // Marks an entry of first_ whose leading bits no point has. It holds the candidate itself, which saves a
  // large ring a miss of the cache.
  static constexpr uint32_t kSettled = 1U << 31;

  const uint32_t points_of_heaviest_;
  std::vector<Owner> owners_;    // ordered by id
  std::vector<Point> points_;    // ordered by place, then owner
  std::vector<uint32_t> first_;  // for each value of a place's leading bits: the first point not before it
  int shift_ = 63;               // what leaves the leading bits
};

}  // namespace cairn::balance

#endif  // CAIRN_COMMON_BALANCE_RING_HASH_H_
