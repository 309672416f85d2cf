#include "server/services/registry/id_conflicts.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/instance/ports.h"
#include "common/message_text.h"
#include "storage/tables/registry/instance_record.h"

namespace cairn::server {
namespace {

// During a move, the old and the new program may overlap for a heartbeat or two.
constexpr int64_t kLossesOfConflict = 3;
constexpr size_t kMostConflictAddresses = 16;
constexpr size_t kMostSuspects = 10'000;

bool IsConflict(const IdConflicts::Conflict& suspect, absl::Duration now) {
  return suspect.losses >= kLossesOfConflict && now < suspect.ends;
}

std::string SuspectKeyOf(const v1::Instance& instance) {
  return storage::InstanceKeyOf({instance.namespace_(), instance.service(), instance.id()});
}

}  // namespace

std::string IdConflicts::Conflict::Text() const {
  return absl::StrCat("several programs register the id ", QuotedInMessage(id), " of service ",
                      QuotedInMessage(name.service),
                      name.name_space == "default" ? "" : " in " + name.name_space, ", at ",
                      MessageText(absl::StrJoin(addresses, " and ")), ", so callers see only one of them");
}

const IdConflicts::Conflict* IdConflicts::OnOutdatedHeartbeat(const v1::Instance& current,
                                                              absl::Duration now) {
  if (now - swept_at_ > absl::Seconds(10)) {
    std::erase_if(by_generation_, [now](const auto& each) { return each.second->ends <= now; });
    std::erase_if(suspects_, [now](const auto& each) { return each.second.ends <= now; });
    swept_at_ = now;
  }
  const std::string key = SuspectKeyOf(current);
  if (suspects_.size() >= kMostSuspects && !suspects_.contains(key)) return nullptr;
  Conflict& suspect = suspects_[key];
  if (suspect.ends <= now) {
    by_generation_.erase(suspect.generation);
    suspect = {{current.namespace_(), current.service()}, current.id()};
  }
  // A program that only repeats its heartbeat does not fight for the id.
  if (std::exchange(suspect.lost_to, current.generation()) == current.generation()) return nullptr;
  ++suspect.losses;
  // The loser's TTL is not known before it registers again, which it does at once.
  suspect.ends = now + std::max({suspect.longest_ttl, absl::Seconds(current.ttl_s()), absl::Seconds(2)});
  NoteRegistration(current, suspect, now);
  return suspect.losses == kLossesOfConflict ? &suspect : nullptr;
}

void IdConflicts::OnChanged(const InstanceChanged& change, absl::Duration now) {
  if (change.before == nullptr) return;
  const auto found = suspects_.find(SuspectKeyOf(change.before->shown));
  if (found == suspects_.end()) return;
  if (change.after == nullptr) {
    by_generation_.erase(found->second.generation);
    suspects_.erase(found);
  } else if (now < found->second.ends) {
    NoteRegistration(change.after->shown, found->second, now);
  }
}

void IdConflicts::NoteRegistration(const v1::Instance& instance, Conflict& conflict, absl::Duration now) {
  if (conflict.addresses.size() < kMostConflictAddresses)
    conflict.addresses.insert(meaning::AddressWithPort(instance));
  if (const absl::Duration ttl = absl::Seconds(instance.ttl_s()); ttl > conflict.longest_ttl) {
    conflict.longest_ttl = ttl;
    conflict.ends = std::max(conflict.ends, now + ttl);
  }
  by_generation_.erase(std::exchange(conflict.generation, instance.generation()));
  if (IsConflict(conflict, now)) by_generation_[conflict.generation] = &conflict;
}

const IdConflicts::Conflict* IdConflicts::OfGeneration(int64_t generation) const {
  const auto found = by_generation_.find(generation);
  return found == by_generation_.end() ? nullptr : found->second;
}

std::vector<const IdConflicts::Conflict*> IdConflicts::All(absl::Duration now) const {
  std::vector<const Conflict*> conflicts;
  for (const auto& [key, suspect] : suspects_) {
    if (IsConflict(suspect, now)) conflicts.push_back(&suspect);
  }
  return conflicts;
}

}  // namespace cairn::server
