// What a picker chooses from, and what it is told about the request it chooses for.
//
// Thread safety: plain values.
#ifndef CAIRN_COMMON_BALANCE_CANDIDATE_H_
#define CAIRN_COMMON_BALANCE_CANDIDATE_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/types/span.h"

namespace cairn::balance {

struct Candidate {
  std::string id;         // unique in its list
  std::string zone = "";  // where it runs; may be empty
  // Its share beside the others; any value. 0: only when nobody with a weight is eligible.
  uint32_t weight = 1;
  uint32_t priority = 0;  // lower ones are used first; others only when none of the lower is eligible
  bool eligible = true;   // healthy, not draining, not ejected
};

struct PickContext {
  // Of the request's key (HashOf): ring hash and Maglev send equal keys to the same candidate. Without it
  // they pick at random.
  std::optional<uint64_t> hash = std::nullopt;
  // Where the request comes from, for zone first.
  std::string_view zone = {};
  // Requests under way at each candidate, by its index in the list; those beyond the end have none. For least
  // request.
  absl::Span<const uint32_t> outstanding = {};
  // Indexes that must not be picked: where this request has been tried already.
  absl::Span<const size_t> avoid = {};
};

uint64_t HashOf(std::string_view key);

// A candidate that takes requests: its place in the list, and its weight, at least 1.
struct Usable {
  size_t index;
  uint32_t weight;
};

// Who takes requests, ordered by id: the eligible candidates with a weight, of the lowest priority that has
// any; if none has a weight, the eligible ones of weight 0, alike. Order and content of the answer do not
// depend on the order of the list.
std::vector<Usable> UsableOf(absl::Span<const Candidate> candidates);

}  // namespace cairn::balance

#endif  // CAIRN_COMMON_BALANCE_CANDIDATE_H_
