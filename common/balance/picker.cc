#include "common/balance/picker.h"

#include <algorithm>
#include <array>

#include "common/balance/maglev.h"
#include "common/balance/pickers.h"
#include "common/balance/ring_hash.h"
#include "common/balance/smooth_weighted.h"
#include "common/balance/zone_first.h"

namespace cairn::balance {
namespace {

constexpr std::array kPolicies = {Policy::kRoundRobin,   Policy::kSmoothWeighted, Policy::kWeightedRandom,
                                  Policy::kLeastRequest, Policy::kRingHash,       Policy::kMaglev};

// How often chance is asked before the list is searched for somebody who need not be avoided.
constexpr int kDraws = 8;

bool Contains(absl::Span<const size_t> indexes, size_t index) {
  return std::find(indexes.begin(), indexes.end(), index) != indexes.end();
}

}  // namespace

void Picker::Update(absl::Span<const Candidate> candidates) {
  usable_ = UsableOf(candidates);
  Rebuild(candidates);
}

std::optional<size_t> Picker::Pick(const PickContext& context) {
  if (usable_.empty()) return std::nullopt;
  if (context.avoid.empty()) return Draw(context);
  PickContext next = context;
  for (int i = 0; i < kDraws; ++i) {
    const size_t index = Draw(next);
    if (!Contains(context.avoid, index)) return index;
    // Another place for the key, the same each time: its second, third, … choice.
    if (next.hash.has_value()) next.hash = Mix(*next.hash + 1);
  }
  // From a place that the key or chance decides, so that not all who are refused meet at the same one.
  const size_t begin = static_cast<size_t>((next.hash.has_value() ? *next.hash : random_.Next()) %
                                           static_cast<uint64_t>(usable_.size()));
  for (size_t i = 0; i < usable_.size(); ++i) {
    const size_t index = usable_[(begin + i) % usable_.size()].index;
    if (!Contains(context.avoid, index)) return index;
  }
  return std::nullopt;
}

std::unique_ptr<Picker> MakePicker(const PickerOptions& options) {
  if (options.zone_first) return std::make_unique<ZoneFirst>(options);
  switch (options.policy) {
    case Policy::kRoundRobin:
      return std::make_unique<RoundRobin>(options.seed);
    case Policy::kSmoothWeighted:
      return std::make_unique<SmoothWeighted>(options.seed);
    case Policy::kWeightedRandom:
      return std::make_unique<WeightedRandom>(options.seed);
    case Policy::kLeastRequest:
      return std::make_unique<LeastRequest>(options.seed);
    case Policy::kRingHash:
      return std::make_unique<RingHash>(options.seed, options.ring_points);
    case Policy::kMaglev:
      return std::make_unique<Maglev>(options.seed, options.maglev_size);
  }
  return nullptr;
}

std::string_view PolicyName(Policy policy) {
  switch (policy) {
    case Policy::kRoundRobin:
      return "round-robin";
    case Policy::kSmoothWeighted:
      return "smooth-weighted";
    case Policy::kWeightedRandom:
      return "weighted-random";
    case Policy::kLeastRequest:
      return "least-request";
    case Policy::kRingHash:
      return "ring-hash";
    case Policy::kMaglev:
      return "maglev";
  }
  return "";
}

std::optional<Policy> ParsePolicy(std::string_view name) {
  const auto found = std::find_if(kPolicies.begin(), kPolicies.end(),
                                  [&](Policy policy) { return PolicyName(policy) == name; });
  return found == kPolicies.end() ? std::nullopt : std::optional<Policy>(*found);
}

absl::Span<const Policy> AllPolicies() { return kPolicies; }

}  // namespace cairn::balance
