#include "server/services/listing/mass_silence.h"

#include <utility>

namespace cairn::server {

bool MassSilence::Update(Counts counts, absl::Duration now) {
  counts_ = std::move(counts);
  total_ = {};
  for (const auto& [ttl, count] : counts_) {
    total_.instances += count.instances;
    total_.silent += count.silent;
  }
  bool has_ended = false;
  for (auto each = states_.begin(); each != states_.end();) {
    auto& [ttl, state] = *each;
    const bool most_are_silent = MostAreSilent(ttl);
    if (most_are_silent && state.back_since.has_value())
      state.latest_end = now + longest_wait_;  // a new outage
    state.back_since = most_are_silent ? std::nullopt : std::optional(state.back_since.value_or(now));
    const bool is_over = now >= state.latest_end || (state.back_since && now >= *state.back_since + ttl);
    if (is_over && !std::exchange(state.is_spent, true)) has_ended = true;
    each = state.is_spent && !most_are_silent ? states_.erase(each) : std::next(each);
  }
  return has_ended;
}

absl::Duration MassSilence::OnDue(absl::Duration ttl, absl::Duration now) {
  const auto is_mass = [](Count count) {
    return count.silent >= listing_limits::kFewestInMassFailure && count.is_mostly_silent();
  };
  // A few instances with another TTL share the fate of the fleet.
  if (MostAreSilent(ttl) && (is_mass(CountOf(ttl)) || is_mass(total_)))
    states_.try_emplace(ttl, State{.latest_end = now + longest_wait_});
  return WaitEnds(ttl);
}

absl::Duration MassSilence::WaitEnds(absl::Duration ttl) const {
  const auto state = states_.find(ttl);
  return state == states_.end() || state->second.is_spent ? listing_limits::kNever : state->second.latest_end;
}

size_t MassSilence::awaited() const {
  size_t awaited = 0;
  for (const auto& [ttl, state] : states_) awaited += state.is_spent ? 0 : CountOf(ttl).silent;
  return awaited;
}

MassSilence::Count MassSilence::CountOf(absl::Duration ttl) const {
  const auto count = counts_.find(ttl);
  return count == counts_.end() ? Count() : count->second;
}

}  // namespace cairn::server
