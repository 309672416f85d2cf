#include "server/services/listing/expiry_verdict.h"

#include <algorithm>

namespace cairn::server {
namespace {

// An instance has registered after this one's last life, and has lived since the missed heartbeat.
bool HasSuccessor(const ExpiryFacts& facts) {
  const SignsOfLife& newest = facts.service.newest;
  return newest.granted_at > LastLifeOf(facts.own) + listing_limits::kRegisteredTogether &&
         newest.seen_at > MissedAt(facts.own);
}

// A sibling with a much longer TTL would not fall due in time.
bool MayBeHeld(const ExpiryFacts& facts) {
  const ServiceLife& service = facts.service;
  return facts.store_can_hold && service.instances >= listing_limits::kFewestToHold && service.listed > 1 &&
         service.period <= facts.own.ttl + facts.longest_delay;
}

}  // namespace

// The first rule that applies decides.
ExpiryVerdict JudgeExpiry(const ExpiryFacts& facts) {
  using enum ExpiryReason;
  const absl::Duration latest = facts.own.deadline + facts.longest_delay;
  const auto leaves = [](ExpiryReason reason) { return ExpiryVerdict{reason}; };
  const auto waits = [latest](ExpiryReason reason, absl::Duration until) {
    return ExpiryVerdict{reason, /*waits=*/true, std::min(until, latest)};
  };
  if (facts.now >= latest) return leaves(kDelayIsOver);
  if (facts.has_session) return leaves(kSessionNeedsExactTime);
  if (facts.now < facts.fresh_ttl_ends) return waits(kMemberWasLost, facts.fresh_ttl_ends);
  if (facts.address_is_taken) return leaves(kAddressIsTaken);
  if (HasSuccessor(facts)) return leaves(kReplaced);
  if (facts.service.enough_seen_at > MissedAt(facts.own)) return leaves(kSiblingsLive);
  if (facts.now < facts.fleet_wait_ends) return waits(kFleetIsSilent, facts.fleet_wait_ends);
  if (facts.service.any_seen_at > MissedAt(facts.own)) return waits(kTooFewLive, latest);
  if (!MayBeHeld(facts)) return leaves(kCannotBeHeld);
  if (facts.hold_is_ready) return leaves(kHoldIsReady);
  if (facts.now < facts.service.all_due_at) return waits(kSiblingsAreNotDue, latest);
  return waits(kNeedsHold, latest);
}

// A new leader counts from the last checkpoint, which is rounded up and at least two seconds after the
// renewal.
absl::Duration LastLifeOf(const LeaseTimes& own) {
  if (own.seen_at != listing_limits::kNever) return own.seen_at;
  return own.deadline - own.ttl - listing_limits::FirstCheckpointAfter(own.ttl) - absl::Seconds(2);
}

absl::Duration MissedAt(const LeaseTimes& own) {
  return own.deadline - own.ttl + listing_limits::LateAfter(own.ttl, own.interval);
}

ReasonText TextOf(ExpiryReason reason) {
  using enum ExpiryReason;
  switch (reason) {
    case kDelayIsOver:
      return {"", "--max-expiry-delay has passed"};
    case kSessionNeedsExactTime:
      return {"", "a session depends on it"};
    case kMemberWasLost:
      return {"member-lost", "a member was lost or the leader has changed, so clients get time to reconnect"};
    case kAddressIsTaken:
      return {"", "a newer instance has its address and port"};
    case kReplaced:
      return {"", "a new instance of the service sends heartbeats"};
    case kSiblingsLive:
      return {"", "other instances of the service send heartbeats"};
    case kFleetIsSilent:
      return {"fleet-silent", "most instances with its TTL are silent, so the network may have failed"};
    case kTooFewLive:
      return {"few-alive", "over 90% of the service is silent, so the network may have failed"};
    case kCannotBeHeld:
      return {"", "no other rule keeps it, and its service cannot be held"};
    case kHoldIsReady:
      return {"", "the whole service is silent, and is held"};
    case kSiblingsAreNotDue:
    case kNeedsHold:
      break;
  }
  return {"siblings-silent", "all instances of the service are silent, so the network may have failed"};
}

}  // namespace cairn::server
