#include "common/balance/ring_hash.h"

#include <xxhash.h>

#include <algorithm>
#include <bit>
#include <iterator>
#include <tuple>
#include <utility>

namespace cairn::balance {
namespace {

constexpr auto kBefore = [](const auto& a, const auto& b) {
  return std::tie(a.place, a.owner) < std::tie(b.place, b.owner);
};

}  // namespace

RingHash::RingHash(uint64_t seed, uint32_t points)
    : Picker(seed), points_of_heaviest_(std::min(points == 0 ? kDefaultPoints : points, kMostPoints)) {}

void RingHash::Rebuild(absl::Span<const Candidate> candidates) {
  uint64_t greatest = 1;
  for (const Usable& each : usable()) greatest = std::max<uint64_t>(greatest, each.weight);
  const uint64_t scale = std::bit_ceil(greatest);
  std::vector<Owner> owners;
  owners.reserve(usable().size());
  for (const Usable& each : usable()) {
    const uint64_t points = std::max<uint64_t>(points_of_heaviest_ * uint64_t{each.weight} / scale, 1);
    owners.push_back({candidates[each.index].id, each.index, static_cast<uint32_t>(points)});
  }
  Take(std::move(owners));
  BuildIndex();
}

void RingHash::Take(std::vector<Owner> owners) {
  constexpr uint32_t kGone = ~uint32_t{0};
  std::vector<uint32_t> now(owners_.size(), kGone);  // by position before
  std::vector<uint32_t> there(owners.size(), 0);     // points that stay, by position now
  for (size_t before = 0, after = 0; before < owners_.size() && after < owners.size();) {
    const int order = owners_[before].id.compare(owners[after].id);
    if (order == 0) {
      now[before] = static_cast<uint32_t>(after);
      there[after] = std::min(owners_[before].points, owners[after].points);
    }
    before += order <= 0 ? 1 : 0;
    after += order >= 0 ? 1 : 0;
  }
  // Both lists are ordered by id, so renamed owners leave the points in order.
  const auto gone = [&](Point& point) {
    point.owner = now[point.owner];
    return point.owner == kGone || point.ordinal >= there[point.owner];
  };
  points_.erase(std::remove_if(points_.begin(), points_.end(), gone), points_.end());

  std::vector<Point> added;
  for (size_t i = 0; i < owners.size(); ++i) {
    for (uint32_t ordinal = there[i]; ordinal < owners[i].points; ++ordinal) {
      const uint64_t place = XXH3_64bits_withSeed(owners[i].id.data(), owners[i].id.size(), ordinal);
      added.push_back({place, static_cast<uint32_t>(i), ordinal});
    }
  }
  std::sort(added.begin(), added.end(), kBefore);
  std::vector<Point> merged;
  merged.reserve(points_.size() + added.size());
  std::merge(points_.begin(), points_.end(), added.begin(), added.end(), std::back_inserter(merged), kBefore);
  points_ = std::move(merged);
  owners_ = std::move(owners);
}

// Places are spread evenly, so a table over their leading bits leads to within a point or two.
void RingHash::BuildIndex() {
  const int bits = std::max(static_cast<int>(std::bit_width(points_.size())), 1);
  shift_ = 64 - bits;
  first_.assign(size_t{1} << bits, static_cast<uint32_t>(points_.size()));
  for (size_t i = points_.size(); i-- > 0;) first_[points_[i].place >> shift_] = static_cast<uint32_t>(i);
  for (size_t i = first_.size() - 1; i-- > 0;) first_[i] = std::min(first_[i], first_[i + 1]);
  if (points_.empty()) return;
  for (size_t bits_of_place = 0; bits_of_place < first_.size(); ++bits_of_place) {
    const size_t next = first_[bits_of_place];
    if (next == points_.size() || points_[next].place >> shift_ != bits_of_place)
      first_[bits_of_place] = kSettled | static_cast<uint32_t>(CandidateAt(next));
  }
}

size_t RingHash::CandidateAt(size_t point) const {
  return owners_[points_[point < points_.size() ? point : 0].owner].index;
}

size_t RingHash::Draw(const PickContext& context) {
  const uint64_t place = context.hash.has_value() ? *context.hash : random().Next();
  size_t i = first_[place >> shift_];
  if ((i & kSettled) != 0) return i - kSettled;
  while (i < points_.size() && points_[i].place < place) ++i;
  return CandidateAt(i);
}

}  // namespace cairn::balance
