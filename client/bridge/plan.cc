#include "client/bridge/plan.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"

namespace cairn::client::bridge {
namespace {

constexpr absl::Duration kFirstPause = absl::Seconds(1), kLongestPause = absl::Seconds(60);
// Eureka's own self-preservation begins at the same share.
constexpr size_t kMassLossPercent = 15, kSmallestMassLoss = 3;

bool IsUpToDate(const Instance& copy, const Instance& wanted) {
  return copy.digest == wanted.digest && copy.health == std::min(wanted.health, Health::kFailing);
}

bool IsSameWrite(const Write& a, const Write& b) {
  return (a.kind == Write::Kind::kRemove) == (b.kind == Write::Kind::kRemove) && IsUpToDate(a.copy, b.copy);
}

class Planner {
 public:
  Planner(const Rules& rules, absl::Time now, Memory& memory) : rules_(rules), now_(now), memory_(memory) {}

  std::vector<Write> Plan(const Listing& source, const Listing& target) && {
    ReadTarget(target);
    if (rules_.trusts_source || !rules_.source_has_anchor) memory_.seen.clear();
    const size_t copy_count = copies_.size();
    for (const auto& [name, instances] : source.services) {
      if (!rules_.selection.has(name)) continue;
      for (const Instance& instance : *instances) {
        if (instance.is_original()) Follow(name, instance);
      }
    }
    RemoveOrphans(copy_count);
    std::erase_if(memory_.refused,
                  [this](const auto& entry) { return !still_refused_.contains(entry.first); });
    std::ranges::stable_sort(writes_, {}, &Write::kind);
    return std::move(writes_);
  }

 private:
  void ReadTarget(const Listing& target) {
    for (const auto& [name, instances] : target.services) {
      if (!rules_.selection.has(name)) continue;
      for (const Instance& instance : *instances) {
        if (instance.is_copy_by(rules_.bridge)) copies_[instance.id] = &instance;
        if (!instance.is_original()) continue;
        if (instance.is_healthy()) served_.insert(name);
        const bool counts = instance.is_healthy() || instance.health == Health::kDrained;
        if (counts && rules_.suppresses_up_to >= instance.health) present_.insert(ProgramOf(instance));
      }
    }
    std::erase_if(memory_.recent,
                  [this](const auto& entry) { return now_ - entry.second.at >= rules_.target_lag; });
    for (const auto& [id, done] : memory_.recent) {
      if (done.write.kind == Write::Kind::kRemove) {
        copies_.erase(id);
      } else {
        copies_[id] = &done.write.copy;
      }
    }
  }

  // Takes the original's copy out of `copies_`, so that only orphans remain there.
  void Follow(const std::string& service, const Instance& original) {
    if (!rules_.trusts_source && rules_.source_has_anchor) memory_.seen.insert(original.copy_id);
    const auto found = copies_.extract(original.copy_id);
    const Instance* copy = found ? found.mapped() : nullptr;
    if (present_.contains(ProgramOf(original))) {
      if (copy != nullptr) Add({Write::Kind::kRemove, *copy});
      return;
    }
    if (original.is_healthy()) served_.insert(service);
    if (copy != nullptr && IsUpToDate(*copy, original)) return;
    if (Add({copy == nullptr ? Write::Kind::kAdd : Write::Kind::kUpdate, CopyOf(original, rules_.bridge)}))
      return;
    // If the target will never take this update, the old copy must not draw calls to a dead address.
    // Consul refuses with status 500, which can also be a passing fault. So that counts only when it recurs.
    const Memory::Refusal& refusal = memory_.refused.at(original.copy_id);
    const bool is_final = absl::IsInvalidArgument(refusal.why) ||
                          (absl::IsInternal(refusal.why) && refusal.pause > 2 * kFirstPause);
    if (copy != nullptr && is_final && (!original.is_healthy() || ProgramOf(*copy) != ProgramOf(original)))
      writes_.push_back({Write::Kind::kRemove, *copy});
  }

  void RemoveOrphans(size_t copy_count) {
    const auto lost = static_cast<size_t>(std::ranges::count_if(copies_, [this](const auto& entry) {
      return entry.second->is_healthy() && !present_.contains(ProgramOf(*entry.second));
    }));
    const bool is_mass_loss = rules_.source_can_list_a_part && lost >= kSmallestMassLoss &&
                              lost * 100 > copy_count * kMassLossPercent;
    std::map<std::string, Memory::Missing> all_missing;
    for (const auto& [id, copy] : copies_) {
      const auto known = memory_.missing.find(copy->id);
      Memory::Missing missing =
          known == memory_.missing.end() ? Memory::Missing{now_, copy->service} : known->second;
      missing.is_of_mass_loss = missing.is_of_mass_loss || is_mass_loss;
      if (rules_.trusts_source || rules_.source_has_anchor) all_missing.emplace(id, missing);
      const bool is_doubtful =
          copy->is_healthy() &&
          (missing.is_of_mass_loss || !served_.contains(absl::AsciiStrToLower(copy->service)));
      const bool is_gone = rules_.trusts_source || memory_.seen.contains(copy->id);
      // The copy's own wait goes on, however often the source is doubted anew.
      const bool has_waited =
          (rules_.trusts_source || rules_.source_has_anchor) && now_ - missing.since >= rules_.settle;
      if (present_.contains(ProgramOf(*copy)) || (is_gone && !is_doubtful) || has_waited)
        Add({Write::Kind::kRemove, *copy});
    }
    memory_.missing = std::move(all_missing);
  }

  // Returns false while the write waits after a refusal.
  bool Add(Write write) {
    if (const auto refusal = memory_.refused.find(write.copy.id); refusal != memory_.refused.end()) {
      still_refused_.insert(write.copy.id);
      if (IsSameWrite(write, refusal->second.write) && now_ < refusal->second.retry_at) return false;
    }
    writes_.push_back(std::move(write));
    return true;
  }

  const Rules& rules_;
  const absl::Time now_;
  Memory& memory_;
  std::map<std::string_view, const Instance*> copies_;  // in the target, by id
  std::set<Program> present_;                           // These need no copy.
  std::set<std::string> served_;  // The target has, or will have, a healthy instance of these services.
  std::set<std::string> still_refused_;
  std::vector<Write> writes_;
};

}  // namespace

std::vector<Write> PlanWrites(const Listing& source, const Listing& target, const Rules& rules,
                              absl::Time now, Memory* memory) {
  return Planner(rules, now, *memory).Plan(source, target);
}

void AddWaitingServices(const Memory& memory, std::set<std::string>* names) {
  for (const auto& [id, done] : memory.recent) names->insert(absl::AsciiStrToLower(done.write.copy.service));
  for (const auto& [id, refusal] : memory.refused)
    names->insert(absl::AsciiStrToLower(refusal.write.copy.service));
  for (const auto& [id, missing] : memory.missing) names->insert(absl::AsciiStrToLower(missing.service));
}

bool RecordWrite(Write write, const absl::Status& outcome, absl::Time now, Memory* memory) {
  if (absl::IsUnavailable(outcome)) return false;
  const std::string id = write.copy.id;
  write.copy.metadata.clear();
  std::string().swap(write.copy.details);
  if (outcome.ok()) {
    // After a removal, the next plan decides whether the refused registration is still wanted.
    if (write.kind != Write::Kind::kRemove) memory->refused.erase(id);
    memory->recent.insert_or_assign(id, Memory::Done{std::move(write), now});
    return false;
  }
  const auto [entry, is_new] = memory->refused.try_emplace(id);
  const absl::Duration pause = is_new ? kFirstPause : std::min(2 * entry->second.pause, kLongestPause);
  entry->second = {std::move(write), outcome, now + pause, pause};
  return is_new;
}

}  // namespace cairn::client::bridge
