// Gossip. Each part of an input is a message for one agent, as if a holder of the pool's key had sent it.
#include <array>
#include <optional>
#include <string>

#include "client/gossip/node.h"
#include "client/gossip/seal.h"
#include "client/gossip/wire.h"
#include "gtest/gtest.h"
#include "tests/fuzz/target.h"

namespace cairn::fuzz {
namespace {

constexpr gossip::Millis kGossipStep = 300;

gossip::Node GossipAgent(size_t number) {
  return {{.id = "10.0.0." + std::to_string(number + 1) + ":7380",
           .seed = number + 1,
           .record = std::string(number * 700, 'r')},
          0};
}

void FuzzGossip(std::string_view input) {
  static gossip::Seal seal("10.0.0.1:7380", {gossip::Key{}});
  std::string opened;
  EXPECT_EQ(seal.Open(input, &opened), gossip::Seal::Verdict::kUnreadable);

  gossip::Node node = GossipAgent(0);
  for (gossip::Millis now = 0; !input.empty(); now += kGossipStep) {
    node.Tick(now);
    if (const std::optional<gossip::Message> message = gossip::ParseMessage(TakePart(&input)))
      node.Receive(*message, now);
    for (const gossip::Outgoing& outgoing : node.TakeOutgoing()) {
      EXPECT_LE(outgoing.message.ByteSizeLong() + gossip::kSealBytes, gossip::kDatagramBytes);
      EXPECT_TRUE(gossip::ParseId(outgoing.to).has_value()) << outgoing.to;
    }
    for (const std::string& id : node.TakeChanged()) {
      const gossip::Member* member = node.table().Find(id);
      if (member == nullptr || member->record == nullptr) continue;
      EXPECT_EQ(gossip::HashOf(*member->record), member->record_digest);
    }
    EXPECT_EQ(node.table().self().state, gossip::ALIVE);
  }
}

// Records what the first of three agents hears. The third falls silent after a while.
Inputs GossipSeeds() {
  std::array<gossip::Node, 3> agents = {GossipAgent(0), GossipAgent(1), GossipAgent(2)};
  for (size_t i = 1; i < agents.size(); ++i) agents[i].SetJoin({"10.0.0.1:7380"});
  Inputs seeds;
  std::string heard;
  for (gossip::Millis now = 0; now < 20'000; now += kGossipStep) {
    for (size_t from = 0; from < (now < 5'000 ? 3 : 2); ++from) {
      agents[from].Tick(now);
      for (const gossip::Outgoing& outgoing : agents[from].TakeOutgoing()) {
        const size_t to = outgoing.to[7] - '1';
        agents[to].Receive(outgoing.message, now);
        if (to != 0) continue;
        seeds.push_back(outgoing.message.SerializeAsString());
        AppendPart(seeds.back(), &heard);
      }
    }
    if (now % (10 * kGossipStep) == 0) seeds.push_back(heard);
  }
  return seeds;
}

const bool kHasGossip = AddTarget("gossip", {FuzzGossip, GossipSeeds});

}  // namespace
}  // namespace cairn::fuzz
