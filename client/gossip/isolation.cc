#include "client/gossip/isolation.h"

namespace cairn::gossip {
namespace {

constexpr Millis kSilence = 4 * kSecond;
// Losses within this time count as one event.
constexpr Millis kLossWindow = 2 * kMinute;
// The loss of a single peer is an ordinary crash, even in a pool of two.
constexpr size_t kFewestLosses = 2;

bool FailedSince(const Member& member, Millis time) {
  return (member.state == SUSPECT || member.state == DEAD) && member.lost_at >= time;
}

}  // namespace

bool Isolation::HearsNobody(Millis now) const { return now - heard_at_ >= kSilence; }

bool Isolation::NeedsUpdate(Millis now) const { return cut_off_at_ || HearsNobody(now); }

void Isolation::Update(const Table& table, Millis now) {
  const Millis since = cut_off_at_.value_or(now) - kLossWindow;
  size_t lost = 0;
  size_t alive = 0;
  table.ForEach([&](const Member& member) {
    lost += FailedSince(member, since) ? 1 : 0;
    alive += member.state == ALIVE && &member != &table.self() ? 1 : 0;
  });
  const bool is_silent = HearsNobody(now) && table.peer_count() >= kFewestLosses;
  if (!is_silent && (lost < kFewestLosses || lost <= alive)) {
    cut_off_at_.reset();
    degraded_ = false;
    return;
  }
  const Millis cut_off_at = cut_off_at_.value_or(now);
  cut_off_at_ = cut_off_at;
  degraded_ = now - cut_off_at < kHoldTime;
  // Later losses are a new event.
  if (!degraded_ && !is_silent) cut_off_at_.reset();
}

bool Isolation::Holds(const Member& member) const {
  return degraded_ && cut_off_at_ && FailedSince(member, *cut_off_at_ - kLossWindow);
}

}  // namespace cairn::gossip
