// Finds a second cluster in a numbered set, and decides which of the two serves.
//
// A cluster counts once a majority of its voters has answered, also if it has no leader yet. The cluster with
// more voters wins. Both sides read that from the member tables, so they agree although they reach different
// members.
//
// Thread safety: pure functions.

#ifndef CAIRN_SERVER_CORE_MEMBER_SET_SET_RIVALS_H_
#define CAIRN_SERVER_CORE_MEMBER_SET_SET_RIVALS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "common/member_set.h"
#include "proto/internal/member_set.pb.h"

namespace cairn::server {

// The last answer of each number. It stays while that member is silent, so that a restart does not change the
// winner.
using KnownAnswers = std::map<size_t, internal::SetAnswer>;

struct Rival {
  bool wins = false;
  std::string advice;  // for the operator
};

// `own` has this member's table.
std::optional<Rival> FindRival(const MemberSet& set, const internal::SetAnswer& own,
                               const KnownAnswers& known);

// Returns the id of the cluster that takes over the set, or 0.
uint64_t ClusterTakingOver(const KnownAnswers& known);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_MEMBER_SET_SET_RIVALS_H_
