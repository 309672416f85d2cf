#include "server/services/registry/id_conflicts.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/instance/ports.h"
#include "common/message_text.h"
#include "storage/tables/registry/instance_record.h"

namespace cairn::server {
namespace {

// A move and its rollback make one return.
constexpr int kReturnsOfConflict = 2;
constexpr size_t kMostConflictAddresses = 16;
constexpr size_t kMostMoves = 10'000;
// Clients register again within their TTL. Those without one do so about every minute.
constexpr absl::Duration kMoveMemoryWithoutTtl = absl::Minutes(2);

bool IsConflict(const IdConflicts::Conflict& moves, absl::Duration now) {
  return moves.returns >= kReturnsOfConflict && now < moves.ends;
}

}  // namespace

std::string IdConflicts::Conflict::Text() const {
  return absl::StrCat("several programs register the id ", QuotedInMessage(id), " of service ",
                      QuotedInMessage(name.service),
                      name.name_space == "default" ? "" : " in " + name.name_space, ", at ",
                      MessageText(absl::StrJoin(addresses, " and ")), ", so callers see only one of them");
}

const IdConflicts::Conflict* IdConflicts::OnChanged(const InstanceChanged& change, absl::Duration now) {
  if (change.before == nullptr || change.after == nullptr) return nullptr;
  const v1::Instance& before = change.before->shown;
  const v1::Instance& after = change.after->shown;
  if (before.address() == after.address() && meaning::MainPortOf(before) == meaning::MainPortOf(after))
    return nullptr;
  if (now - swept_at_ > absl::Seconds(10)) {
    std::erase_if(by_generation_, [now](const auto& each) { return each.second->ends <= now; });
    std::erase_if(moves_, [now](const auto& each) { return each.second.ends <= now; });
    swept_at_ = now;
  }
  const std::string key = storage::InstanceKeyOf({after.namespace_(), after.service(), after.id()});
  if (moves_.size() >= kMostMoves && !moves_.contains(key)) return nullptr;
  Conflict& moves = moves_[key];
  by_generation_.erase(moves.generation);
  // The program at the former address was dead if its TTL had run out.
  if (moves.ends <= now || before.expired())
    moves = {{after.namespace_(), after.service()}, after.id(), {meaning::AddressWithPort(before)}};
  moves.ends = now + (after.ttl_s() == 0 ? kMoveMemoryWithoutTtl
                                         : absl::Seconds(std::max(before.ttl_s(), after.ttl_s())));
  const std::string address = meaning::AddressWithPort(after);
  const bool returns = moves.addresses.contains(address);
  if (returns) ++moves.returns;
  if (moves.addresses.size() < kMostConflictAddresses) moves.addresses.insert(address);
  moves.generation = after.generation();
  if (IsConflict(moves, now)) by_generation_[moves.generation] = &moves;
  return returns && moves.returns == kReturnsOfConflict ? &moves : nullptr;
}

const IdConflicts::Conflict* IdConflicts::OfGeneration(int64_t generation) const {
  const auto found = by_generation_.find(generation);
  return found == by_generation_.end() ? nullptr : found->second;
}

std::vector<const IdConflicts::Conflict*> IdConflicts::All(absl::Duration now) const {
  std::vector<const Conflict*> conflicts;
  for (const auto& [key, moves] : moves_) {
    if (IsConflict(moves, now)) conflicts.push_back(&moves);
  }
  return conflicts;
}

}  // namespace cairn::server
