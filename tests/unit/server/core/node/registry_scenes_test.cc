// Instances of services on whole members, on the simulator's network, disks and clock: heartbeats, expiry in
// time and not before it, whoever leads.
#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "server/core/kernel/system_listener.h"
#include "server/core/node/node.h"
#include "tests/simulation/fleet_waits.h"
#include "tests/unit/server/core/node/scenes_fixture.h"
#include "tests/unit/storage/tables/registry/registry_commands.h"

namespace cairn::server {
namespace {

using sim::Member;
using storage::KeyOfInstance;

constexpr uint32_t kTtl = 6;  // seconds
constexpr absl::Duration kElection = absl::Seconds(1);

class RegistryScenesTest : public ScenesTest {
 protected:
  RegistryScenesTest() : ScenesTest(11) {
    NodeOptions options;
    options.election_timeout = kElection;
    for (uint64_t id = 1; id <= 3; ++id) Start(Add(id, 3, options));
    RunUntil([this] { return Leader() != nullptr; });
    RunFor(absl::Seconds(1));
  }

  void TearDown() override {
    waits_.clear();
    ScenesTest::TearDown();
  }
  void Start(Member& member) {
    member.Start();
    waits_.try_emplace(member.id(), member.node());
  }
  void Crash(Member& member, bool silent) {
    waits_.erase(member.id());
    member.Crash(silent);
  }

  void RunUntil(const std::function<bool()>& reached) { ASSERT_TRUE(ScenesTest::RunUntil(reached)); }
  Member* Running() {
    std::vector<Member*> running;
    for (auto& member : members_) {
      if (member->running()) running.push_back(member.get());
    }
    return running.empty() ? nullptr : running[dice_.Below(running.size())];
  }

  // Through any member, until it is done.
  void Do(const storage::RegistryCommand& command) {
    bool done = false;
    RunUntil([&] { return Leader() != nullptr; });
    Running()->node().Propose(Caller::Anonymous(), storage::Replicated(command),
                              [&](storage::Result&& result) {
                                EXPECT_EQ(result.error, ClientError::kOk);
                                done = true;
                              });
    RunUntil([&] { return done; });
  }
  // What a member knows of it; nullopt: nothing.
  static std::optional<internal::InstanceRecord> Record(Member& member, const std::string& id) {
    const auto value = member.store().FindSystem(KeyOfInstance(id)).value();
    internal::InstanceRecord record;
    if (!value.has_value() || !record.ParseFromString(*value->bytes)) return std::nullopt;
    return record;
  }
  void Heartbeat(const std::string& id) {
    Member* member = Running();
    if (member == nullptr) return;
    const auto record = Record(*member, id);
    if (!record.has_value()) return;
    member->node().LeaseKeepAlive(Caller::Anonymous(), storage::LeaseId(record->lease()), [](LeaseTime) {});
  }
  bool AllShow(const std::string& id,
               const std::function<bool(const std::optional<internal::InstanceRecord>&)>& what) {
    return std::all_of(members_.begin(), members_.end(),
                       [&](auto& member) { return !member->running() || what(Record(*member, id)); });
  }

  std::map<raft::NodeId, sim::FleetWaits> waits_;
};

const auto kExpired = [](const auto& record) { return record.has_value() && record->expired(); };
const auto kAlive = [](const auto& record) { return record.has_value() && !record->expired(); };
const auto kGone = [](const auto& record) { return !record.has_value(); };

TEST_F(RegistryScenesTest, WithoutHeartbeatsItIsCriticalInTimeAndRemovedLater) {
  Do(storage::RegisterCommand("1", kTtl));
  RunFor(absl::Seconds(kTtl - 1));
  EXPECT_TRUE(AllShow("1", kAlive)) << "not before its TTL";
  RunFor(absl::Seconds(1) + 2 * kElection);
  EXPECT_TRUE(AllShow("1", kExpired));
  RunFor(absl::Seconds(3 * kTtl) - 2 * kElection);
  EXPECT_TRUE(AllShow("1", kExpired)) << "not before its time to be removed";
  RunFor(4 * kElection);
  EXPECT_TRUE(AllShow("1", kGone));
  EXPECT_TRUE(Leader()->store().AllLeases().empty());
}

TEST_F(RegistryScenesTest, HeartbeatsKeepItWhileLeadersComeAndGo) {
  Do(storage::RegisterCommand("1", kTtl));
  for (int second = 0; second < 60; ++second) {
    if (second % 15 == 5 && Leader() != nullptr) Crash(*Leader(), /*silent=*/second % 2 == 0);
    if (second % 15 == 12) {
      for (auto& member : members_) {
        if (!member->running()) Start(*member);
      }
    }
    Heartbeat("1");
    RunFor(absl::Seconds(1));
    ASSERT_TRUE(AllShow("1", kAlive)) << "at second " << second;
  }
}

TEST_F(RegistryScenesTest, AfterALongTimeWithoutAQuorumThereIsAWholeTtl) {
  Do(storage::RegisterCommand("1", kTtl));
  RunFor(absl::Seconds(kTtl - 2));  // little is left of it
  Member* leader = Leader();
  Member* other = members_[0].get() == leader ? members_[1].get() : members_[0].get();
  Crash(*leader, /*silent=*/false);
  Crash(*other, /*silent=*/false);
  RunFor(absl::Seconds(3 * kTtl));
  Start(*leader);
  Start(*other);
  RunUntil([this] { return Leader() != nullptr; });
  RunFor(absl::Seconds(kTtl - 1));
  EXPECT_TRUE(AllShow("1", kAlive));
  RunFor(absl::Seconds(1) + 3 * kElection);
  EXPECT_TRUE(AllShow("1", kExpired)) << "one TTL, not for ever";
}

TEST_F(RegistryScenesTest, AFrozenFollowerGivesOneFreshTtl) {
  Do(storage::RegisterCommand("1", kTtl));
  RunFor(absl::Seconds(kTtl - 2));
  Member* leader = Leader();
  members_[members_[0].get() == leader ? 1 : 0]->Pause();
  RunFor(absl::Seconds(kTtl));
  EXPECT_TRUE(kAlive(Record(*leader, "1")));
  RunFor(2 * kElection);
  EXPECT_TRUE(kExpired(Record(*leader, "1")));
}

TEST_F(RegistryScenesTest, ElectionsInARowDoNotKeepADeadInstance) {
  Do(storage::RegisterCommand("1", kTtl));
  // Each leader lasts for less than the fresh TTL. It counts half of that time, up to its last checkpoint.
  for (int round = 0; round < 40; ++round) {
    RunFor(absl::Seconds(kTtl - 2));
    if (round == 5) {
      EXPECT_TRUE(kAlive(Record(*Leader(), "1")));
    }
    Member* leader = Leader();
    Crash(*leader, /*silent=*/false);
    RunUntil([this] { return Leader() != nullptr; });
    Start(*leader);
  }
  EXPECT_FALSE(kAlive(Record(*Leader(), "1")));
}

TEST_F(RegistryScenesTest, AFleetOutlastsItsSilenceAndANewLeaderAndItsLateHeartbeatsShareEntries) {
  constexpr int kFleet = 3000;
  int answered = 0;
  for (int i = 0; i < kFleet; ++i) {
    Leader()->node().Propose(Caller::Anonymous(),
                             storage::Replicated(storage::RegisterCommand(std::to_string(i), kTtl)),
                             [&answered](storage::Result&&) { ++answered; });
  }
  RunUntil([&] { return answered == kFleet; });
  RunFor(absl::Seconds(3 * kTtl));
  Crash(*Leader(), /*silent=*/false);
  RunFor(absl::Seconds(3 * kTtl));
  EXPECT_EQ(Leader()->node().GetStats().awaited_instances, kFleet);

  const raft::LogIndex before = Leader()->store().applied_index();
  for (int i = 0; i < kFleet; ++i) Heartbeat(std::to_string(i));
  RunFor(kElection);
  EXPECT_LT(Leader()->store().applied_index().value() - before.value(), 20U);
  for (const storage::LeaseInfo& lease : Leader()->store().AllLeases()) ASSERT_EQ(lease.remaining_ttl_s, 0);
  for (int i = 0; i < kFleet; ++i) ASSERT_TRUE(AllShow(std::to_string(i), kAlive));
}

// Writes down what it hears.
class Listener final : public SystemListener {
 public:
  void OnApplied(std::span<const storage::RevisionEvents> events) override {
    for (const storage::RevisionEvents& revision : events) {
      for (const storage::Event& event : revision.events) {
        if (event.space != storage::Space::kSystem) continue;
        heard.push_back(std::to_string(revision.revision.value()) + (event.is_delete ? " -" : " +") +
                        std::string(event.key));
      }
    }
  }
  void OnStateLeaving() override { ADD_FAILURE(); }
  void OnStateReplaced() override { ADD_FAILURE(); }
  void SetOutOfService(std::string_view) override { ADD_FAILURE(); }

  std::vector<std::string> heard;
};

TEST_F(RegistryScenesTest, EveryMemberHearsTheSameChangesAtTheSameRevisions) {
  Listener listeners[3];
  for (size_t i = 0; i < 3; ++i) members_[i]->node().AddSystemListener(Caller::Anonymous(), &listeners[i]);
  for (int i = 0; i < 10; ++i) {
    Do(storage::RegisterCommand(std::to_string(i), kTtl));
    internal::Command put;
    put.mutable_put()->set_key("k");
    Running()->node().Propose(Caller::Anonymous(), std::move(put), [](storage::Result&&) {});
  }
  Do(storage::DeregisterCommand("3"));
  RunFor(absl::Seconds(5 * kTtl));
  // Each expiry has two phases, and writes and deletes one count of changes. Each change of an instance
  // also changes the count of its service.
  EXPECT_EQ(listeners[0].heard.size(), 2 * (10 + 1) + 9 * 6u);
  EXPECT_EQ(listeners[1].heard, listeners[0].heard);
  EXPECT_EQ(listeners[2].heard, listeners[0].heard);
  for (size_t i = 0; i < 3; ++i) members_[i]->node().RemoveSystemListener(&listeners[i]);
}

}  // namespace
}  // namespace cairn::server
