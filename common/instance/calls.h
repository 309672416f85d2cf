// Which instances of a service get calls: the healthy ones of the best rank. The others are standbys.
//
// The client library uses this header without linking the folder, so everything here is inline.
//
// Thread safety: value types and pure functions.
#ifndef CAIRN_COMMON_INSTANCE_CALLS_H_
#define CAIRN_COMMON_INSTANCE_CALLS_H_

#include <compare>
#include <cstdint>
#include <optional>

#include "common/balance/candidate.h"
#include "proto/cairn/v1/registry.pb.h"

namespace cairn::meaning {

inline uint32_t WeightOf(const v1::Instance& instance) {
  return instance.has_weight() ? instance.weight() : 1;
}

// The lower rank is the better one. Weight 0 comes after every priority, as in balance::UsableOf.
struct Rank {
  static Rank Of(uint32_t weight, uint32_t priority) { return {weight == 0, priority}; }
  static Rank Of(const v1::Instance& instance) { return Of(WeightOf(instance), instance.priority()); }
  auto operator<=>(const Rank&) const = default;

  bool is_last_resort = false;
  uint32_t priority = 0;
};

// Finds the standbys among the instances that one caller chooses from.
//
// A held instance has failed, although it is shown as healthy. It must not keep calls from one that works.
class BestRank {
 public:
  // Call it for each of those instances that the caller would take as healthy.
  void Add(Rank rank, bool is_held) {
    Lower(&of_all_, rank);
    if (!is_held) Lower(&of_working_, rank);
  }
  bool IsStandby(Rank rank, bool is_held) const {
    const std::optional<Rank>& best = is_held ? of_all_ : of_working_;
    return best.has_value() && *best < rank;
  }

 private:
  static void Lower(std::optional<Rank>* best, Rank rank) {
    if (!best->has_value() || rank < **best) *best = rank;
  }

  std::optional<Rank> of_all_;
  std::optional<Rank> of_working_;
};

inline balance::Candidate CandidateOf(const v1::Instance& instance, bool eligible) {
  return {.id = instance.id(),
          .zone = instance.zone(),
          .weight = WeightOf(instance),
          .priority = instance.priority(),
          .eligible = eligible};
}

}  // namespace cairn::meaning

#endif  // CAIRN_COMMON_INSTANCE_CALLS_H_
