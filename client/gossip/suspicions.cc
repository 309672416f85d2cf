#include "client/gossip/suspicions.h"

#include <algorithm>
#include <cmath>

namespace cairn::gossip {
namespace {

// In a pool of up to ten agents. It grows with the logarithm of the pool's size.
constexpr double kShortestSuspicion = 4 * kSecond;
constexpr double kUnconfirmedFactor = 6;
constexpr size_t kEnoughAccusers = 3;
constexpr int kLastCalls = 4;
constexpr Millis kLastCallInterval = 200;

}  // namespace

bool Suspicions::Accuse(const Member& member, const std::string& accuser, Millis now) {
  const auto [place, is_new] = suspicions_.try_emplace(member.id);
  Suspicion& suspicion = place->second;
  const bool starts = is_new || suspicion.version != member.version;
  if (starts) {
    suspicion = Suspicion();
    suspicion.version = member.version;
    suspicion.started = now;
  }
  const bool confirms = !accuser.empty() && suspicion.accusers.size() < kEnoughAccusers &&
                        suspicion.accusers.insert(accuser).second;
  Schedule(&suspicion);
  return starts || confirms;
}

void Suspicions::NoteReportedDeath(const Member& member, Millis now) {
  if (Accuse(member, "", now)) outbox_.TellAbout(member, member.run);
  Suspicion& suspicion = suspicions_.at(member.id);
  suspicion.reported_dead = true;
  Schedule(&suspicion);
}

void Suspicions::Schedule(Suspicion* suspicion) const {
  if (suspicion->last_calls > 0) return;
  const size_t agents = table_.peer_count() + 1;
  const double shortest = kShortestSuspicion * std::max(1.0, std::log10(static_cast<double>(agents)));
  double factor = 1;
  if (!suspicion->reported_dead && agents > kEnoughAccusers) {
    const auto accusers = static_cast<double>(std::max<size_t>(1, suspicion->accusers.size()));
    const double confirmed = std::log(accusers) / std::log(static_cast<double>(kEnoughAccusers));
    factor = kUnconfirmedFactor - (kUnconfirmedFactor - 1) * confirmed;
  }
  suspicion->next_step =
      suspicion->started + static_cast<Millis>(shortest * factor) - kLastCalls * kLastCallInterval;
}

std::vector<const Member*> Suspicions::Tick(Millis now) {
  std::vector<const Member*> dead;
  for (auto each = suspicions_.begin(); each != suspicions_.end();) {
    Suspicion& suspicion = each->second;
    if (now < suspicion.next_step) {
      ++each;
      continue;
    }
    const Member* member = table_.Find(each->first);
    const bool is_open =
        member != nullptr && member->state == SUSPECT && member->version == suspicion.version;
    if (is_open && suspicion.last_calls < kLastCalls) {
      // A call that the send rate would drop must not count.
      if (outbox_.Room() > 0) {
        outbox_.TellAbout(*member, member->run);
        ++suspicion.last_calls;
        suspicion.next_step = now + kLastCallInterval - kTickInterval / 2;
      }
      ++each;
      continue;
    }
    if (is_open) dead.push_back(member);
    each = suspicions_.erase(each);
  }
  return dead;
}

}  // namespace cairn::gossip
