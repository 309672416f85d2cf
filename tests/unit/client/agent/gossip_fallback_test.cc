#include "client/agent/services/gossip_fallback.h"

#include <string>

#include "gtest/gtest.h"

namespace cairn::agent {
namespace {

v1::Instance InstanceIn(v1::InstanceState state, int64_t generation = 0) {
  v1::Instance instance;
  instance.set_id("a");
  instance.set_address("10.0.0.1");
  instance.set_state(state);
  instance.set_generation(generation);
  return instance;
}

v1::Instance Merged(GossipFallback& fallback, const v1::Instance& cached,
                    const GossipFallback::Instances& gossiped, bool may_add = true) {
  fallback.NoteOwners({cached}, gossiped);
  const GossipFallback::Instances merged = fallback.Merge({cached}, gossiped, may_add);
  EXPECT_EQ(merged.size(), 1U);
  return merged[0];
}

TEST(GossipFallback, AnInstanceStaysOutOfUseAfterGossipHasForgottenItsAgent) {
  GossipFallback fallback;
  const v1::Instance cached = InstanceIn(v1::INSTANCE_STATE_PASSING, 1);
  EXPECT_EQ(Merged(fallback, cached, {}).state(), v1::INSTANCE_STATE_PASSING);
  EXPECT_EQ(Merged(fallback, cached, {InstanceIn(v1::INSTANCE_STATE_DRAINING)}).state(),
            v1::INSTANCE_STATE_DRAINING);
  EXPECT_EQ(Merged(fallback, cached, {}).state(), v1::INSTANCE_STATE_CRITICAL);
  // Another owner has registered the id.
  EXPECT_EQ(Merged(fallback, InstanceIn(v1::INSTANCE_STATE_PASSING, 2), {}).state(),
            v1::INSTANCE_STATE_PASSING);
}

TEST(GossipFallback, DrainsAndManualStatesOverrideGossip) {
  GossipFallback fallback;
  v1::Instance drained = InstanceIn(v1::INSTANCE_STATE_DRAINING);
  drained.set_draining(true);
  EXPECT_EQ(Merged(fallback, drained, {InstanceIn(v1::INSTANCE_STATE_PASSING)}).state(),
            v1::INSTANCE_STATE_DRAINING);
  v1::Instance by_hand = InstanceIn(v1::INSTANCE_STATE_PASSING);
  by_hand.set_set_state(v1::INSTANCE_STATE_PASSING);
  EXPECT_EQ(Merged(fallback, by_hand, {InstanceIn(v1::INSTANCE_STATE_CRITICAL)}).state(),
            v1::INSTANCE_STATE_PASSING);
}

TEST(GossipFallback, ARestartOfTheAgentKeepsTheCachedState) {
  GossipFallback fallback;
  for (const v1::InstanceState state : {v1::INSTANCE_STATE_PASSING, v1::INSTANCE_STATE_CRITICAL}) {
    EXPECT_EQ(Merged(fallback, InstanceIn(state), {InstanceIn(v1::INSTANCE_STATE_STARTING)}).state(), state);
  }
}

TEST(GossipFallback, NoInstanceIsHeldBesideOneThatNoAgentOwns) {
  GossipFallback fallback;
  const v1::Instance cached = InstanceIn(v1::INSTANCE_STATE_PASSING);
  v1::Instance held = cached;
  held.set_held(true);
  EXPECT_TRUE(Merged(fallback, cached, {held}).held());
  v1::Instance other = cached;
  other.set_id("b");
  EXPECT_EQ(fallback.Merge({cached, other}, {held}, /*may_add=*/true)[0].state(),
            v1::INSTANCE_STATE_CRITICAL);
}

TEST(GossipFallback, AnAddressChangesOnlyIfGossipMayAddInstances) {
  GossipFallback fallback;
  const v1::Instance cached = InstanceIn(v1::INSTANCE_STATE_PASSING);
  v1::Instance moved = cached;
  moved.set_address("10.0.0.2");
  EXPECT_EQ(Merged(fallback, cached, {moved}).address(), "10.0.0.2");
  const v1::Instance kept = Merged(fallback, cached, {moved}, /*may_add=*/false);
  EXPECT_EQ(kept.address(), "10.0.0.1");
  EXPECT_EQ(kept.state(), v1::INSTANCE_STATE_CRITICAL);
}

}  // namespace
}  // namespace cairn::agent
