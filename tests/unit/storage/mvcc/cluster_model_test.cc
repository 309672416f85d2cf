// Random changes of members, configurations and alarms between writes, with crashes at random points, and
// a second member that takes the same log in other batches. Invariants after each step; a failure prints its
// seed.
#include <algorithm>
#include <memory>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "tests/unit/storage/mvcc/cluster_commands.h"
#include "tests/unit/storage/mvcc/store_fixture.h"

namespace cairn::storage {
namespace {

using cairn::internal::Command;
using cairn::internal::MemberChange;
using cairn::internal::MemberRecord;

class ClusterRun {
 public:
  ClusterRun(uint64_t seed, Form form) : random_(seed), form_(form), h_(Options(), form) {}

  void Run(int steps, int crashes) {
    h_.ChangeConfiguration(VotersOf({1, 2, 3}), {FoundingCommand(77, {1, 2, 3})});
    if (Below(2) == 0) {
      Command raise;
      raise.mutable_raise_level()->set_level(NumberOf(kNewestLevel));
      h_.ChangeConfiguration(VotersOf({1, 2, 3}), {raise});
    }
    for (int step = 0; step < steps && !testing::Test::HasFatalFailure(); ++step) {
      const uint64_t dice = Below(100);
      if (dice < 30) {
        ChangeAMember();
      } else if (dice < 60) {
        FollowTheTable();
      } else if (dice < 75) {
        ChangeAnAlarm();
      } else if (dice < 97) {
        Write();
      } else {
        h_.Flush();
      }
      CheckInvariants();
      if (step % (steps / crashes) == steps / crashes - 1) CrashAndCompare();
    }
    if (!testing::Test::HasFatalFailure()) CompareWithAnotherMember();
    EXPECT_GT(accepted_, 20);
    EXPECT_GT(refused_, 20);
    EXPECT_GT(no_space_, 0);
  }

 private:
  uint64_t Below(uint64_t n) { return random_() % n; }
  StoreOptions Options() {
    StoreOptions options;
    options.flush_work = 5 + Below(100);
    return options;
  }

  void ChangeAMember() {
    Command command = MemberCommand(static_cast<MemberChange::Kind>(Below(5)), 1 + Below(40));
    MemberChange* change = command.mutable_member_change();
    if (Below(5) == 0) change->clear_peer_urls();
    if (Below(3) == 0) change->add_peer_urls(PeerUrlOf(1 + Below(40)));
    change->set_learner(Below(3) == 0);
    change->set_auto_promote(Below(2) == 0);
    change->set_replaces(1 + Below(40));
    if (h_.store().level() == kNewestLevel) {
      change->set_max_learners(2);
      change->set_observer(Below(3) == 0);
    }
    const bool voted = Votes(change->member_id());
    const ClientError expected = h_.store().Check(*change);
    const Outcome outcome = h_.Propose({command});
    ASSERT_EQ(outcome.results.at(0).result.error, expected);
    ASSERT_EQ(outcome.members_changed, expected == ClientError::kOk);
    ++(expected == ClientError::kOk ? accepted_ : refused_);
    if (expected == ClientError::kOk && change->kind() == MemberChange::REMOVE && voted) CheckQuorum();
  }

  // What a leader does: some that have not started do, some that have caught up vote.
  void FollowTheTable() {
    raft::Configuration next;
    std::vector<Command> context;
    std::set<uint64_t> leaves;
    std::vector<uint64_t> voters;
    for (const MemberRecord& record : h_.store().Members()) {
      if (record.removed()) continue;
      const uint64_t id = record.member_id();
      bool started = record.incarnation() != 0;
      if (!started && Below(3) == 0) {
        context.push_back(StartedCommand(id));
        started = true;
      }
      if (started) next.incarnations.push_back({raft::NodeId(id), 1000 + id});
      const bool votes = started && (Votes(id) || ((!record.learner() || record.auto_promote()) && Below(2)));
      if (!votes) {
        next.learners.push_back(raft::NodeId(id));
        continue;
      }
      voters.push_back(id);
      if (record.learner()) context.push_back(MemberCommand(MemberChange::PROMOTE, id));
      if (record.replaces() != 0) leaves.insert(record.replaces());
    }
    for (uint64_t id : voters) {
      if (leaves.contains(id)) {
        context.push_back(MemberCommand(MemberChange::REMOVE, id));
        std::erase_if(next.incarnations, [&](const auto& known) { return known.id.value() == id; });
      } else {
        next.voters.push_back(raft::NodeId(id));
      }
    }
    ASSERT_FALSE(next.voters.empty()) << "the table leaves nobody to vote";
    h_.ChangeConfiguration(next, context);
    ASSERT_EQ(h_.store().configuration(), next);
  }

  void ChangeAnAlarm() {
    const bool clear = Below(3) != 0;
    h_.Propose({AlarmCommand(clear, Below(6), static_cast<etcdserverpb::AlarmType>(Below(3)))});
  }

  void Write() {
    std::vector<Command> commands;
    for (uint64_t i = 1 + Below(3); i > 0; --i) {
      const std::string key = "k" + std::to_string(Below(20));
      commands.push_back(Below(4) == 0 ? DeleteCommand(key) : PutCommand(key, std::to_string(Below(100))));
    }
    bool no_space = false;
    for (const auto& alarm : h_.store().Alarms()) no_space |= alarm.alarm() == etcdserverpb::NOSPACE;
    const Outcome outcome = h_.Propose(commands);
    for (size_t i = 0; i < commands.size(); ++i) {
      ClientError expected = ClientError::kOk;
      if (commands[i].has_put() && no_space) expected = ClientError::kNoSpace;
      if (h_.store().corrupt()) expected = ClientError::kCorrupt;
      ASSERT_EQ(outcome.results.at(i).result.error, expected);
      if (expected == ClientError::kNoSpace) ++no_space_;
    }
  }

  bool Votes(uint64_t id) {
    const auto& voters = h_.store().configuration().voters;
    return std::find(voters.begin(), voters.end(), raft::NodeId(id)) != voters.end();
  }

  // Of those that are to vote, a majority does.
  void CheckQuorum() {
    int all = 0, voting = 0;
    for (const MemberRecord& record : h_.store().Members()) {
      if (record.removed() || record.learner()) continue;
      ++all;
      if (Votes(record.member_id())) ++voting;
    }
    ASSERT_GE(voting, all / 2 + 1);
  }

  void CheckInvariants() {
    std::set<std::string> urls;
    int voting = 0;
    const std::vector<MemberRecord> members = h_.store().Members();
    for (const MemberRecord& record : members) {
      if (record.removed()) {
        ASSERT_EQ(record.peer_urls_size(), 0);
        ASSERT_FALSE(record.replaces() != 0 || record.learner());
        continue;
      }
      ASSERT_FALSE(record.learner() && record.replaces() != 0);
      if (Votes(record.member_id()) && !record.learner()) ++voting;
      if (record.replaces() != 0) {
        const bool there = std::any_of(members.begin(), members.end(), [&](const MemberRecord& other) {
          return other.member_id() == record.replaces() && !other.removed();
        });
        ASSERT_TRUE(there) << "it replaces a member that is gone";
      }
    }
    ASSERT_GT(voting, 0);
    for (const auto& alarm : h_.store().Alarms()) {
      const bool gone = std::any_of(members.begin(), members.end(), [&](const MemberRecord& record) {
        return record.member_id() == alarm.memberid() && record.removed();
      });
      ASSERT_FALSE(gone) << "an alarm of a removed member";
    }
  }

  std::string ClusterState(Store& store) {
    std::string text = std::to_string(store.cluster_id()) + "\n";
    for (const MemberRecord& record : store.Members()) text += record.ShortDebugString() + "\n";
    for (const auto& alarm : store.Alarms()) text += alarm.ShortDebugString() + "\n";
    return text;
  }

  void CrashAndCompare() {
    const std::string before = ClusterState(h_.store());
    const raft::Configuration configuration = h_.store().configuration();
    const uint64_t hash = h_.store().state_hash();
    h_.CrashAndReplay(random_());
    ASSERT_EQ(ClusterState(h_.store()), before);
    ASSERT_EQ(h_.store().configuration(), configuration);
    ASSERT_EQ(h_.store().state_hash(), hash);
  }

  void CompareWithAnotherMember() {
    StoreOptions options = Options();
    options.self = kSelf + 1;
    const auto disk = MakeStoreDisk(form_ == Form::kMemory ? Form::kRocksDb : Form::kMemory);
    const auto engine = disk->OpenEngine();
    const auto blobs = disk->OpenBlobs();
    const auto offload = [&](absl::AnyInvocable<void()> work, absl::AnyInvocable<void()> done) {
      work();
      disk->post()(std::move(done));
    };
    absl::StatusOr<std::unique_ptr<Store>> other = Store::Open(options, engine.get(), blobs.get(), offload);
    ASSERT_TRUE(other.ok());
    Outcome outcome;
    for (size_t at = 0; at < h_.log().size();) {
      const size_t n = std::min<size_t>(1 + Below(60), h_.log().size() - at);
      (*other)->Apply(std::span(h_.log()).subspan(at, n), &outcome);
      CommitAll(**other, *engine, *disk);
      at += n;
      if (Below(5) != 0) continue;  // a restart in order, between two batches
      disk->Drain();
      *other = nullptr;
      other = Store::Open(options, engine.get(), blobs.get(), offload);
      ASSERT_TRUE(other.ok());
    }
    EXPECT_EQ((*other)->state_hash(), h_.store().state_hash());
    EXPECT_EQ(ClusterState(**other), ClusterState(h_.store()));
    EXPECT_EQ((*other)->configuration(), h_.store().configuration());
    disk->Drain();
  }

  std::mt19937_64 random_;
  const Form form_;
  StoreHarness h_;
  int accepted_ = 0;
  int refused_ = 0;
  int no_space_ = 0;
};

class ClusterModelTest : public testing::TestWithParam<uint64_t> {};

TEST_P(ClusterModelTest, TheSameLogGivesTheSameClusterThroughCrashesAndOtherBatches) {
  SCOPED_TRACE("seed " + std::to_string(GetParam()));
  ClusterRun(GetParam(), GetParam() % 20 == 0 ? Form::kRocksDb : Form::kMemory)
      .Run(1500, GetParam() % 20 == 0 ? 2 : 40);
}

INSTANTIATE_TEST_SUITE_P(Seeds, ClusterModelTest, testing::Range<uint64_t>(1, 41));

}  // namespace
}  // namespace cairn::storage
