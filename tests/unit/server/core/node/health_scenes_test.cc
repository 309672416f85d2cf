// Health checks on whole members, on the simulator's network, disks and clock: who takes over, and that
// nobody believes one that stood still.
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "server/core/node/node.h"
#include "server/services/health/health_service.h"
#include "server/services/registry/registry_service.h"
#include "tests/unit/server/core/node/scenes_fixture.h"
#include "tests/unit/storage/tables/registry/registry_commands.h"

namespace cairn::server {
namespace {

using sim::Member;

constexpr int kInstances = 12;
constexpr absl::Duration kTakeOver = absl::Seconds(10);

// What all members' checks are answered, and who asked when.
struct Backends {
  std::map<std::string, raft::NodeId> asked_by;  // by address, the last
  std::set<std::string> asked;                   // since it was cleared
  raft::NodeId wrong_for;                        // is told that everything has failed
};

class SimProber final : public Prober {
 public:
  SimProber(Member& member, Backends& backends) : member_(member), backends_(backends) {}
  void Probe(std::shared_ptr<const ProbeTarget> target, absl::AnyInvocable<void(ProbeResult)> done) override {
    backends_.asked_by[target->host] = member_.id();
    backends_.asked.insert(target->host);
    ProbeResult result;
    const bool wrong = member_.id() == backends_.wrong_for;
    result.state = wrong ? cairn::v1::INSTANCE_STATE_CRITICAL : cairn::v1::INSTANCE_STATE_PASSING;
    // The answer takes its time: a member may stand still meanwhile.
    timers_.push_back(member_.loop().After(
        absl::Milliseconds(50), [result, done = std::move(done)]() mutable { done(std::move(result)); }));
  }

 private:
  Member& member_;
  Backends& backends_;
  std::vector<std::unique_ptr<Timer>> timers_;
};

class SeededRandom final : public Random {
 public:
  uint64_t Next() override { return dice_.Next(); }

 private:
  sim::Dice dice_{12};
};

class NoQueries final : public MemberQueries {
 public:
  void SetHandler(QueryKind, Handler) override {}
  void Ask(raft::NodeId, QueryKind, std::string, absl::Duration, Done) override {}
};

// What a member has above its node; made anew with each life.
struct Upper {
  Upper(Member& member, Backends& backends, Random& random)
      : prober(member, backends),
        registry(member.node(), queries, RegistryOptions()),
        health(HealthOptions(),
               HealthService::Dependencies{member.node(), registry, random, targets, prober}) {}
  NoQueries queries;
  CheckTargets targets{CheckTargets::Options()};
  SimProber prober;
  RegistryService registry;
  HealthService health;
};

class HealthScenesTest : public ScenesTest {
 protected:
  HealthScenesTest() : ScenesTest(11) {
    NodeOptions options;
    options.election_timeout = absl::Seconds(1);
    for (uint64_t id = 1; id <= 3; ++id) Start(Add(id, 3, options));
    RunUntil([this] { return Leader() != nullptr; });
    for (int i = 0; i < kInstances; ++i) Register("i" + std::to_string(i));
    RunUntil([this] { return AllShow(cairn::v1::INSTANCE_STATE_PASSING) && AllTakePart(); });
  }
  void TearDown() override {
    upper_.clear();
    ScenesTest::TearDown();
  }

  void Start(Member& member) {
    member.Start();
    upper_[member.id()] = std::make_unique<Upper>(member, backends_, random_);
  }
  void Kill(Member& member) {
    upper_.erase(member.id());
    member.Crash(/*silent=*/true);
  }
  void RunUntil(const std::function<bool()>& reached, absl::Duration within = absl::Seconds(60)) {
    ASSERT_TRUE(ScenesTest::RunUntil(reached, within));
  }
  Member* Leader() {
    for (auto& member : members_) {
      if (member->leads() && !member->paused()) return member.get();
    }
    return nullptr;
  }
  Member& Follower() { return members_[0].get() == Leader() ? *members_[1] : *members_[0]; }

  // An address of its own for each, by which the backends tell them apart.
  void Register(const std::string& id) {
    cairn::v1::RegisterRequest request;
    cairn::v1::Instance* instance = request.add_instances();
    instance->set_service("web");
    instance->set_id(id);
    instance->set_address(id + ".example");
    cairn::v1::Check* check = instance->add_checks();
    check->set_id("alive");
    check->set_port(80);
    check->mutable_tcp();
    check->set_interval_ms(2'000);
    check->set_failing_after(1);
    bool done = false;
    upper_[Leader()->id()]->registry.Register(Caller::Anonymous(), request, [&](auto response) {
      ASSERT_TRUE(response.ok()) << response.status();
      done = true;
    });
    RunUntil([&] { return done; });
  }
  bool AllShow(cairn::v1::InstanceState state) {
    for (const auto& [id, upper] : upper_) {
      if (upper->registry.catalog().instances_in(state) != kInstances) return false;
    }
    return true;
  }
  bool AllTakePart() {
    for (const auto& [id, upper] : upper_) {
      if (upper->health.stats().checks == 0) return false;
    }
    return upper_.size() == members_.size();
  }
  std::set<std::string> OwnedBy(raft::NodeId member) {
    std::set<std::string> owned;
    for (const auto& [address, owner] : backends_.asked_by) {
      if (owner == member) owned.insert(address);
    }
    return owned;
  }
  void StandStill(Member& member);
  // Every check is run by somebody, from now on, within the time that the project promises.
  void ExpectTakenOver() {
    backends_.asked.clear();
    RunUntil([this] { return backends_.asked.size() == kInstances; }, kTakeOver);
  }

  SeededRandom random_;
  Backends backends_;
  std::map<raft::NodeId, std::unique_ptr<Upper>> upper_;
};

TEST_F(HealthScenesTest, EachInstanceIsCheckedByOneMemberAndEachMemberHasItsShare) {
  size_t checks = 0;
  for (const auto& [id, upper] : upper_) checks += upper->health.stats().checks;
  EXPECT_EQ(checks, static_cast<size_t>(kInstances));
}

TEST_F(HealthScenesTest, WhenAFollowerDiesOthersTakeOverWithinTenSeconds) {
  Kill(Follower());
  ExpectTakenOver();
}

TEST_F(HealthScenesTest, WhenTheLeaderDiesOthersTakeOverWithinTenSeconds) {
  Kill(*Leader());
  ExpectTakenOver();
}

TEST_F(HealthScenesTest, OneThatComesBackGetsItsShareAgain) {
  Member& member = Follower();
  const std::set<std::string> owned = OwnedBy(member.id());
  Kill(member);
  RunFor(kTakeOver);
  EXPECT_TRUE(OwnedBy(member.id()).empty());
  Start(member);
  RunUntil([&] { return OwnedBy(member.id()) == owned; });
}

// As by SIGSTOP: its timers and answers wait, and come due at once when it goes on. What it was being
// answered when it stopped is wrong, so that believing it would show.
void HealthScenesTest::StandStill(Member& member) {
  backends_.wrong_for = member.id();
  backends_.asked_by.clear();
  RunUntil([&] { return !OwnedBy(member.id()).empty(); });
  member.Pause();
  backends_.wrong_for = raft::NodeId();
  const uint64_t reports = upper_[member.id()]->health.stats().reports;
  RunFor(absl::Seconds(1));
  ExpectTakenOver();
  RunFor(absl::Seconds(30));
  const auto changed = [this] {
    const Catalog& catalog = upper_[Leader()->id()]->registry.catalog();
    return catalog.ChangedAt("default", "web");
  };
  const storage::Revision before = changed();
  member.Resume();
  RunFor(absl::Seconds(30));
  EXPECT_GT(upper_[member.id()]->health.stats().reports, reports) << "it did not even try";
  EXPECT_EQ(changed(), before) << "an instance changed because of what an earlier owner said";
  EXPECT_TRUE(AllShow(cairn::v1::INSTANCE_STATE_PASSING));
}

TEST_F(HealthScenesTest, AnOwnerThatStoodStillForHalfAMinuteChangesNothing) { StandStill(Follower()); }

TEST_F(HealthScenesTest, ALeaderThatStoodStillForHalfAMinuteChangesNothing) { StandStill(*Leader()); }

}  // namespace
}  // namespace cairn::server
