#include "server/core/node/founding.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <optional>
#include <random>

#include "proto/internal/command.pb.h"
#include "raft/conf_change.h"

namespace cairn::server {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using List = std::vector<raft::Incarnation>;

raft::NodeId Id(uint64_t id) { return raft::NodeId(id); }
const std::vector<raft::NodeId> kThree = {Id(1), Id(2), Id(3)};
const List kAll = {{Id(1), 11}, {Id(2), 12}, {Id(3), 13}};

TEST(FoundingTest, AMemberAloneAgreesWithItself) {
  Founding founding(Id(1), 11, {Id(1)});
  EXPECT_EQ(founding.Agreed(), (List{{Id(1), 11}}));
}

TEST(FoundingTest, AgreesWhenAllAreConnectedAndSayTheSame) {
  Founding founding(Id(1), 11, kThree);
  EXPECT_THAT(founding.Missing(), ElementsAre(Id(2), Id(3)));
  founding.OnPeerUp(Id(2), 12);
  founding.OnPeerUp(Id(3), 13);
  EXPECT_EQ(founding.Say(), kAll);
  founding.OnHeard(Id(2), kAll, false);
  EXPECT_EQ(founding.Agreed(), std::nullopt);
  EXPECT_THAT(founding.Missing(), ElementsAre(Id(3)));
  founding.OnHeard(Id(3), {{Id(1), 11}, {Id(3), 13}}, false);  // it has not met 2 yet
  EXPECT_EQ(founding.Agreed(), std::nullopt);
  founding.OnHeard(Id(3), kAll, false);
  EXPECT_EQ(founding.Agreed(), kAll);
  EXPECT_THAT(founding.Missing(), IsEmpty());
}

TEST(FoundingTest, WhatAMemberSaidDoesNotOutliveItsConnection) {
  Founding founding(Id(1), 11, kThree);
  founding.OnPeerUp(Id(2), 12);
  founding.OnPeerUp(Id(3), 13);
  founding.OnHeard(Id(2), kAll, false);
  founding.OnPeerDown(Id(2));
  founding.OnHeard(Id(3), kAll, false);
  EXPECT_EQ(founding.Agreed(), std::nullopt);
  founding.OnPeerUp(Id(2), 12);
  EXPECT_EQ(founding.Agreed(), std::nullopt);
  founding.OnHeard(Id(2), kAll, false);
  EXPECT_EQ(founding.Agreed(), kAll);
}

TEST(FoundingTest, AMemberWipedBeforeAnythingWasPromisedCountsWithItsNewDirectory) {
  Founding founding(Id(1), 11, kThree);
  founding.OnPeerUp(Id(3), 13);
  EXPECT_EQ(founding.Say(), (List{{Id(1), 11}, {Id(3), 13}}));
  founding.OnPeerDown(Id(3));
  founding.OnPeerUp(Id(3), 99);
  EXPECT_EQ(founding.Say(), (List{{Id(1), 11}, {Id(3), 99}}));
  EXPECT_EQ(founding.problem(), "");
}

TEST(FoundingTest, AMemberWipedAfterThePromiseIsRefusedUntilItHasItsDirectoryBack) {
  Founding founding(Id(1), 11, kThree);
  founding.OnPeerUp(Id(2), 12);
  founding.OnPeerUp(Id(3), 13);
  EXPECT_EQ(founding.Say(), kAll);
  founding.OnPeerDown(Id(3));
  founding.OnPeerUp(Id(3), 99);
  const List other = {{Id(1), 11}, {Id(2), 12}, {Id(3), 99}};
  founding.OnHeard(Id(2), other, false);
  founding.OnHeard(Id(3), other, false);
  EXPECT_EQ(founding.Agreed(), std::nullopt);
  EXPECT_EQ(founding.Say(), kAll) << "one list a life";
  EXPECT_THAT(founding.problem(), HasSubstr("63"));
  EXPECT_THAT(founding.Missing(), ElementsAre(Id(2), Id(3)));
  founding.OnPeerUp(Id(2), 12);
  EXPECT_NE(founding.problem(), "") << "another member changes nothing";
  founding.OnPeerUp(Id(3), 13);
  EXPECT_EQ(founding.problem(), "");
}

TEST(FoundingTest, TakesTheListOfAMemberThatHasTheFirstEntryOnItsDisk) {
  Founding founding(Id(1), 11, kThree);
  founding.OnPeerUp(Id(2), 12);
  founding.OnHeard(Id(2), kAll, true);  // 3 is not there any more
  EXPECT_EQ(founding.Agreed(), kAll);
}

TEST(FoundingTest, AWipedMemberDoesNotTakeTheListOfItsFormerDirectory) {
  Founding founding(Id(1), 99, kThree);
  founding.OnPeerUp(Id(2), 12);
  founding.OnHeard(Id(2), kAll, true);
  EXPECT_EQ(founding.Agreed(), std::nullopt);
  EXPECT_THAT(founding.problem(), HasSubstr("cairn member replace 0000000000000001"));
}

TEST(FoundingTest, StrangersAndIncompleteListsCountForNothing) {
  Founding founding(Id(1), 11, kThree);
  founding.OnPeerUp(Id(4), 14);
  founding.OnHeard(Id(4), kAll, true);
  founding.OnHeard(Id(2), kAll, true);  // not connected
  founding.OnPeerUp(Id(2), 12);
  founding.OnHeard(Id(2), {{Id(1), 11}, {Id(2), 12}}, true);
  founding.OnHeard(Id(2), {{Id(1), 11}, {Id(2), 12}, {Id(4), 14}}, true);
  EXPECT_EQ(founding.Agreed(), std::nullopt);
}

// Members that come, go, and lose their disks, in any order: no two disks ever hold different lists. (A list
// of which no disk is left was no cluster: its founder alone could elect nobody.)
TEST(FoundingTest, NoTwoMembersEverAgreeOnDifferentLists) {
  int agreements = 0;
  for (uint64_t seed = 0; seed < 3000; ++seed) {
    std::mt19937_64 random(seed);
    struct Host {
      uint64_t disk = 0;
      std::optional<List> durable;  // the first entry on that disk
      std::unique_ptr<Founding> founding;
    };
    std::map<raft::NodeId, Host> hosts;
    std::map<std::pair<raft::NodeId, raft::NodeId>, bool> connected;
    uint64_t next_disk = 1;
    const auto start = [&](raft::NodeId id) {
      Host& host = hosts[id];
      host.founding = host.durable ? nullptr : std::make_unique<Founding>(id, host.disk, kThree);
      for (raft::NodeId other : kThree) {
        connected[{id, other}] = connected[{other, id}] = false;
        if (other != id && hosts[other].founding) hosts[other].founding->OnPeerDown(id);
      }
    };
    for (raft::NodeId id : kThree) hosts[id].disk = next_disk++;
    for (raft::NodeId id : kThree) start(id);
    for (int step = 0; step < 120; ++step) {
      const raft::NodeId a = kThree[random() % 3], b = kThree[random() % 3];
      const uint64_t what = random() % 40;
      if (what == 0) {
        hosts[a].disk = next_disk++;  // wiped
        hosts[a].durable.reset();
        start(a);
      } else if (what <= 2) {
        start(a);
      } else if (a != b && !connected[{a, b}]) {
        connected[{a, b}] = connected[{b, a}] = true;
        if (hosts[a].founding) hosts[a].founding->OnPeerUp(b, hosts[b].disk);
        if (hosts[b].founding) hosts[b].founding->OnPeerUp(a, hosts[a].disk);
      } else if (a != b && hosts[b].founding) {
        if (hosts[a].durable) {
          hosts[b].founding->OnHeard(a, *hosts[a].durable, true);
        } else {
          hosts[b].founding->OnHeard(a, hosts[a].founding->Say(), false);
        }
        if (const auto list = hosts[b].founding->Agreed(); list.has_value()) {
          ++agreements;
          for (const auto& [id, other] : hosts) {
            if (other.durable) {
              ASSERT_EQ(*list, *other.durable) << "seed " << seed << " step " << step;
            }
          }
          hosts[b].durable = list;
          hosts[b].founding.reset();
        }
      }
    }
  }
  EXPECT_GT(agreements, 1000);
}

TEST(FoundingTest, TheFirstEntryIsTheSameWhateverTheOrderAndTheNames) {
  MemberInfo a, b;
  a.id = Id(1);
  a.name = "a";
  a.peer_urls = {"http://x:1", "http://x:2"};
  b.id = Id(2);
  b.peer_urls = {"http://y:1"};
  const List list = {{Id(1), 11}, {Id(2), 12}};
  const raft::Payload one = MakeFirstEntry(7, {a, b}, list);
  a.name = "other";
  std::swap(a.peer_urls[0], a.peer_urls[1]);
  EXPECT_EQ(*one, *MakeFirstEntry(7, {b, a}, list));
  const auto change = raft::DecodeConfChange(*one);
  ASSERT_TRUE(change.ok());
  EXPECT_THAT(change->configuration.voters, ElementsAre(Id(1), Id(2)));
  EXPECT_EQ(change->configuration.incarnations, list);
  internal::CommandBatch context;
  ASSERT_TRUE(context.ParseFromString(change->context));
  EXPECT_EQ(context.commands(0).cluster_founding().cluster_id(), 7u);
  EXPECT_EQ(context.commands(0).cluster_founding().members(1).peer_urls(0), "http://y:1");
}

}  // namespace
}  // namespace cairn::server
