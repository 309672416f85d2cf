#include "common/balance/maglev.h"

#include <xxhash.h>

#include <algorithm>
#include <functional>
#include <utility>

namespace cairn::balance {
namespace {

bool IsPrime(uint32_t number) {
  if (number < 4) return number > 1;
  if (number % 2 == 0) return false;
  for (uint32_t divisor = 3; divisor <= number / divisor; divisor += 2) {
    if (number % divisor == 0) return false;
  }
  return true;
}

uint32_t PrimeFrom(uint32_t number) {
  while (!IsPrime(number)) ++number;
  return number;
}

// When a candidate is to take its next place: turn / weight, in units of 2^-32.
struct Next {
  uint64_t when;
  uint32_t position;
  auto operator<=>(const Next&) const = default;
};

}  // namespace

Maglev::Maglev(uint64_t seed, uint32_t size)
    : Picker(seed), size_(PrimeFrom(std::min(size == 0 ? kDefaultSize : size, kGreatestSize))) {}

void Maglev::Rebuild(absl::Span<const Candidate> candidates) {
  std::vector<Owner> owners;
  owners.reserve(usable().size());
  for (const Usable& each : usable()) owners.push_back({candidates[each.index].id, each.weight});
  if (owners == owners_) return;
  owners_ = std::move(owners);
  Fill();
}

void Maglev::Fill() {
  constexpr uint32_t kFree = ~uint32_t{0};
  struct Order {  // of places: at, at + step, at + 2 * step, …
    uint32_t at, step;
  };
  constexpr uint64_t kStepSeed = 1;
  std::vector<Order> orders;
  std::vector<Next> turns;  // heap, the earliest on top
  for (const Owner& owner : owners_) {
    const uint64_t at = XXH3_64bits(owner.id.data(), owner.id.size());
    const uint64_t step = XXH3_64bits_withSeed(owner.id.data(), owner.id.size(), kStepSeed);
    orders.push_back(
        {static_cast<uint32_t>(at % size_), static_cast<uint32_t>(1 + step % (std::max(size_, 2u) - 1))});
    turns.push_back({0, static_cast<uint32_t>(turns.size())});
  }
  std::vector<uint32_t> taken(owners_.size(), 0);
  table_.assign(owners_.empty() ? 0 : size_, kFree);
  for (size_t filled = 0; filled < table_.size(); ++filled) {
    std::pop_heap(turns.begin(), turns.end(), std::greater<>());
    const uint32_t position = turns.back().position;
    Order& order = orders[position];
    while (table_[order.at] != kFree) {
      order.at = order.at >= size_ - order.step ? order.at - (size_ - order.step) : order.at + order.step;
    }
    table_[order.at] = position;
    turns.back().when = (uint64_t{++taken[position]} << 32) / owners_[position].weight;
    std::push_heap(turns.begin(), turns.end(), std::greater<>());
  }
}

size_t Maglev::Draw(const PickContext& context) {
  const uint64_t hash = context.hash.has_value() ? *context.hash : random().Next();
  return usable()[table_[hash % size_]].index;
}

}  // namespace cairn::balance
