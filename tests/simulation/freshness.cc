#include "tests/simulation/freshness.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace cairn::sim {
namespace {

// The manual promises that an age of 0 means less than this time plus the election timeout.
constexpr absl::Duration kAgeShownAsZero = absl::Seconds(2);
// A member's clock can be slow by 5 %, and its loop can be busy.
constexpr double kSlowestClock = 0.95;
constexpr absl::Duration kBusyLoop = absl::Milliseconds(20);

}  // namespace

// A confirmation that the member asked for just before a quarantine may still count.
void Freshness::ExpectCatchUp(const Member& member) {
  needs_until_[member.id()] = scheduler_.now() - 2 * election_timeout_;
}

void Freshness::Check(Member& member) {
  const absl::Duration now = scheduler_.now();
  const uint64_t commit = member.raft().commit().value();
  if (member.leads() && commit > committed_at_.size()) committed_at_.resize(commit, now);
  const uint64_t applied = member.store().applied_index().value();
  if (applied >= committed_at_.size() || now - committed_at_[applied] < kBusyLoop) return;
  const server::Node& node = member.node();
  if (node.IsNew() || (node.needs_catch_up() && !node.GetIntegrity().quarantine.empty())) return;
  CheckAge(member, now - committed_at_[applied]);
  const auto needed = needs_until_.find(member.id());
  if (needed == needs_until_.end() || committed_at_[applied] >= needed->second) return;
  violate_(absl::StrCat("member ", member.id().value(), " is new or rebuilt, lacks entry ", applied + 1,
                        " from before that, and serves data"));
}

void Freshness::CheckAge(Member& member, absl::Duration true_age) {
  const absl::Duration stated = member.node().StateAge();
  // A reader's max_age_ms is compared with the bound.
  const absl::Duration promised =
      std::min(member.node().StateAgeBound(),
               stated == absl::ZeroDuration() ? kAgeShownAsZero + election_timeout_ : stated);
  if (true_age * kSlowestClock - kBusyLoop <= promised) return;
  violate_(absl::StrCat("member ", member.id().value(), " states an age of ", absl::FormatDuration(stated),
                        ", and lacks an entry that was committed ", absl::FormatDuration(true_age), " ago"));
}

}  // namespace cairn::sim
