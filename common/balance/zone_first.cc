#include "common/balance/zone_first.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace cairn::balance {
namespace {

// The usable ones of a side. The others stay in the list, not eligible, so that indexes do not change.
template <typename Belongs>
std::vector<Candidate> Side(absl::Span<const Candidate> candidates, const std::vector<Usable>& usable,
                            const Belongs& belongs) {
  std::vector<Candidate> side(candidates.begin(), candidates.end());
  for (Candidate& candidate : side) candidate.eligible = false;
  for (const Usable& each : usable) side[each.index].eligible = belongs(side[each.index]);
  return side;
}

// Of the zone's weight at the priority in use, the part that can be used.
double UsablePart(absl::Span<const Candidate> candidates, const std::vector<Usable>& usable,
                  const std::string& zone) {
  if (usable.empty()) return 0;
  const uint32_t priority = candidates[usable.front().index].priority;
  double all = 0, part = 0;
  for (const Candidate& candidate : candidates) {
    if (candidate.zone == zone && candidate.priority == priority) all += candidate.weight;
  }
  for (const Usable& each : usable) {
    if (candidates[each.index].zone == zone) part += each.weight;
  }
  return part > 0 ? part / std::max(all, part) : 0;  // all may be 0: nobody has a weight
}

}  // namespace

ZoneFirst::ZoneFirst(const PickerOptions& options) : Picker(options.seed), options_(options) {
  options_.zone_first = false;
  everywhere_ = NewPicker();
}

std::unique_ptr<Picker> ZoneFirst::NewPicker() {
  options_.seed = random().Next();
  return MakePicker(options_);
}

void ZoneFirst::Rebuild(absl::Span<const Candidate> candidates) {
  everywhere_->Update(candidates);
  std::map<std::string, Zone, std::less<>> zones;
  for (const Candidate& candidate : candidates) {
    if (candidate.zone.empty() || zones.count(candidate.zone) > 0) continue;
    const std::string& name = candidate.zone;
    const auto known = zones_.find(name);
    Zone zone = known != zones_.end() ? std::move(known->second) : Zone{0, NewPicker(), NewPicker()};
    const auto is_inside = [&](const Candidate& each) { return each.zone == name; };
    const auto is_outside = [&](const Candidate& each) { return each.zone != name; };
    zone.stays = std::min(1.0, UsablePart(candidates, usable(), name) * kHeadroom);
    zone.inside->Update(Side(candidates, usable(), is_inside));
    zone.outside->Update(Side(candidates, usable(), is_outside));
    zones.emplace(name, std::move(zone));
  }
  zones_ = std::move(zones);
}

size_t ZoneFirst::Draw(const PickContext& context) {
  constexpr uint64_t kAnotherHash = 0x5bd1e9955bd1e995;  // not the one the pickers within place the key by
  PickContext within = context;
  within.avoid = {};  // the caller looks after it
  if (const auto found = zones_.find(context.zone); found != zones_.end()) {
    const Zone& zone = found->second;
    const uint64_t chance = context.hash.has_value() ? Mix(*context.hash ^ kAnotherHash) : random().Next();
    const bool stays = static_cast<double>(chance >> 11) * 0x1p-53 < zone.stays;
    std::optional<size_t> picked = (stays ? zone.inside : zone.outside)->Pick(within);
    if (!picked.has_value()) picked = (stays ? zone.outside : zone.inside)->Pick(within);
    if (picked.has_value()) return *picked;
  }
  return *everywhere_->Pick(within);  // it has all that are usable, and somebody is
}

}  // namespace cairn::balance
