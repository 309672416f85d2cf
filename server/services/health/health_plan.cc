#include "server/services/health/health_plan.h"

#include <xxhash.h>

#include <algorithm>

namespace cairn::server {

raft::NodeId OwnerOf(const internal::HealthPlan& plan, std::string_view key) {
  uint64_t owner = 0;
  uint64_t highest = 0;
  for (const uint64_t member : plan.member_ids()) {
    const uint64_t hash = XXH3_64bits_withSeed(key.data(), key.size(), member);
    if (owner != 0 && hash <= highest) continue;
    owner = member;
    highest = hash;
  }
  return raft::NodeId(owner);
}

std::optional<internal::HealthPlan> PlanKeeper::Next(absl::Duration now, const internal::HealthPlan& current,
                                                     const std::vector<Member>& members,
                                                     uint32_t floor_percent, bool last_resort) {
  const auto takes_part = [&current](raft::NodeId id) {
    const auto& ids = current.member_ids();
    return std::find(ids.begin(), ids.end(), id.value()) != ids.end();
  };
  internal::HealthPlan next;
  for (const Member& member : members) {
    const auto [seen, is_new] = seen_.try_emplace(member.id, Seen{now, now});
    if (member.heard) {
      if (now - seen->second.heard > kSilence) seen->second.since = now;
      seen->second.heard = now;
    }
    const bool present = now - seen->second.heard <= kSilence;
    const bool stays = member.heard && now - seen->second.since >= kStays;
    if (takes_part(member.id) ? present : stays) next.add_member_ids(member.id.value());
  }
  // A first plan takes who is there, and so does one that nobody of the former is left for.
  if (next.member_ids().empty()) {
    for (const Member& member : members) {
      if (member.heard) next.add_member_ids(member.id.value());
    }
  }
  std::erase_if(seen_, [&members](const auto& seen) {
    return std::none_of(members.begin(), members.end(), [&](const Member& m) { return m.id == seen.first; });
  });
  auto* ids = next.mutable_member_ids();
  std::sort(ids->begin(), ids->end());
  next.set_floor_percent(floor_percent);
  next.set_last_resort(last_resort);
  const bool same =
      std::equal(ids->begin(), ids->end(), current.member_ids().begin(), current.member_ids().end());
  const bool same_floor = current.floor_percent() == floor_percent && current.last_resort() == last_resort;
  if (current.epoch() != 0 && same && same_floor) return std::nullopt;
  if (ids->empty()) return std::nullopt;
  next.set_epoch(current.epoch() + 1);
  return next;
}

}  // namespace cairn::server
