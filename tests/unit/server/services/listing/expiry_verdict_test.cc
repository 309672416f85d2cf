// Each case changes one fact, so that an earlier rule decides than in the case before.
#include "server/services/listing/expiry_verdict.h"

#include <functional>
#include <vector>

#include "gtest/gtest.h"

namespace cairn::server {
namespace {

// The instance was last seen at 90 s. Its two siblings are silent too, and are due.
ExpiryFacts FactsOfSilentService() {
  ExpiryFacts facts{.now = absl::Seconds(100), .own = {}, .longest_delay = absl::Minutes(1)};
  facts.own.seen_at = absl::Seconds(90);
  facts.own.ttl = absl::Seconds(10);
  facts.own.deadline = facts.now;
  facts.service = {.any_seen_at = absl::Seconds(90),
                   .all_due_at = facts.now,
                   .period = facts.own.ttl,
                   .instances = 3,
                   .listed = 3};
  facts.store_can_hold = true;
  return facts;
}

TEST(ExpiryVerdictTest, EachRuleOutranksAllLaterOnes) {
  using enum ExpiryReason;
  struct Case {
    std::function<void(ExpiryFacts&)> change;
    ExpiryReason reason;
    int waits_until_s = 0;
  };
  const std::vector<Case> cases = {
      {[](ExpiryFacts&) {}, kNeedsHold, 160},
      {[](ExpiryFacts& facts) { facts.service.all_due_at = absl::Seconds(101); }, kSiblingsAreNotDue, 160},
      {[](ExpiryFacts& facts) { facts.hold_is_ready = true; }, kHoldIsReady},
      {[](ExpiryFacts& facts) { facts.service.instances = 2; }, kCannotBeHeld},
      {[](ExpiryFacts& facts) { facts.service.any_seen_at = absl::Seconds(97); }, kTooFewLive, 160},
      {[](ExpiryFacts& facts) { facts.fleet_wait_ends = absl::Seconds(170); }, kFleetIsSilent, 160},
      {[](ExpiryFacts& facts) { facts.service.enough_seen_at = absl::Seconds(97); }, kSiblingsLive},
      {[](ExpiryFacts& facts) { facts.service.newest = {absl::Seconds(92), absl::Seconds(97)}; }, kReplaced},
      {[](ExpiryFacts& facts) { facts.address_is_taken = true; }, kAddressIsTaken},
      {[](ExpiryFacts& facts) { facts.fresh_ttl_ends = absl::Seconds(105); }, kMemberWasLost, 105},
      {[](ExpiryFacts& facts) { facts.has_session = true; }, kSessionNeedsExactTime},
      {[](ExpiryFacts& facts) { facts.now = absl::Seconds(160); }, kDelayIsOver},
  };
  ExpiryFacts facts = FactsOfSilentService();
  for (const Case& each : cases) {
    SCOPED_TRACE(TextOf(each.reason).sentence);
    each.change(facts);
    const ExpiryVerdict verdict = JudgeExpiry(facts);
    EXPECT_EQ(verdict.reason, each.reason);
    EXPECT_EQ(verdict.waits, each.waits_until_s != 0);
    EXPECT_EQ(verdict.until, verdict.waits ? absl::Seconds(each.waits_until_s) : listing_limits::kNever);
    EXPECT_EQ(*TextOf(each.reason).rule != 0, verdict.waits);
  }
}

TEST(ExpiryVerdictTest, LifeFromBeforeTheMissedHeartbeatProvesNothing) {
  ExpiryFacts facts = FactsOfSilentService();
  facts.service.any_seen_at = facts.service.enough_seen_at = absl::Seconds(96);
  facts.service.newest = {.granted_at = absl::Seconds(92), .seen_at = absl::Seconds(96)};
  EXPECT_EQ(JudgeExpiry(facts).reason, ExpiryReason::kNeedsHold);
  facts.service.any_seen_at = facts.service.enough_seen_at = absl::Seconds(98);
  facts.own.interval = absl::Seconds(8);
  EXPECT_EQ(JudgeExpiry(facts).reason, ExpiryReason::kNeedsHold);
}

TEST(ExpiryVerdictTest, NothingWaitsForAHoldThatCannotCome) {
  const std::vector<std::function<void(ExpiryFacts&)>> changes = {
      [](ExpiryFacts& facts) { facts.store_can_hold = false; },
      [](ExpiryFacts& facts) { facts.service.listed = 1; },
      [](ExpiryFacts& facts) { facts.service.period = absl::Seconds(71); },
  };
  for (const auto& change : changes) {
    ExpiryFacts facts = FactsOfSilentService();
    change(facts);
    EXPECT_EQ(JudgeExpiry(facts).reason, ExpiryReason::kCannotBeHeld);
  }
}

}  // namespace
}  // namespace cairn::server
