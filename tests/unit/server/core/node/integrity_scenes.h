// A small simulated cluster whose members' states can be made wrong or be damaged, and what is asked of it.
//
// Thread safety: one thread.
#ifndef CAIRN_TESTS_UNIT_SERVER_CORE_NODE_INTEGRITY_SCENES_H_
#define CAIRN_TESTS_UNIT_SERVER_CORE_NODE_INTEGRITY_SCENES_H_

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "server/core/node/node.h"
#include "tests/simulation/differing_store.h"
#include "tests/unit/server/core/node/scenes_fixture.h"

namespace cairn::server {

class IntegrityScenesTest : public ScenesTest {
 protected:
  IntegrityScenesTest() : ScenesTest(11) {}

  void Begin(uint64_t count, LogCutOptions log_cut = {}) {
    NodeOptions options;
    options.log_cut = log_cut;
    options.snapshot_receiving.part_bytes = 512;  // many parts
    for (uint64_t id = 1; id <= count; ++id) AddMember(id, count, options);
    for (auto& member : members_) member->Start();
    ASSERT_TRUE(RunUntil([this] { return Leader() != nullptr; }));
    RunFor(absl::Seconds(1));
  }

  sim::Member& AddMember(uint64_t id, uint64_t founders, const NodeOptions& options = {}) {
    sim::Member& member = Add(id, founders, options);
    member.on_removed = [&member, this](raft::NodeId) { removed_.push_back(&member); };
    member.wrap_keeper = [&wrongs = wrongs_[member.id()]](storage::StateKeeper& real) {
      return std::make_unique<sim::DifferingKeeper>(real, wrongs);
    };
    return member;
  }

  // One more, which has joined and follows.
  sim::Member& AddLearner(uint64_t id) {
    internal::MemberChange add;
    add.set_kind(internal::MemberChange::ADD);
    add.set_member_id(id);
    add.set_learner(true);
    add.add_peer_urls(sim::Member::FirstUrlOf(raft::NodeId(id)));
    EXPECT_EQ(ChangeMembers(add), ClientError::kOk);
    sim::Member& learner = AddMember(id, /*founders=*/0);
    learner.Start();
    EXPECT_TRUE(RunUntil([&] {
      return learner.node().role() == MemberRole::kLearner &&
             learner.store().applied_index() == Leader()->store().applied_index();
    }));
    return learner;
  }

  // A member that has been removed ends, as its process would.
  bool Step() override {
    for (sim::Member* member : std::exchange(removed_, {})) member->Crash(/*silent=*/false);
    return scheduler_.RunNext();
  }

  ClientError Propose(sim::Member& member, internal::Command command) {
    auto error = std::make_shared<std::optional<ClientError>>();
    member.node().Propose(Caller::Anonymous(), std::move(command),
                          [error](storage::Result&& result) { *error = result.error; });
    EXPECT_TRUE(RunUntil([&] { return error->has_value(); }));
    return error->value_or(ClientError::kOk);
  }
  static internal::Command PutOf(const std::string& key, const std::string& value) {
    internal::Command command;
    command.mutable_put()->set_key(key);
    command.mutable_put()->set_value(value);
    return command;
  }
  ClientError TryPut(sim::Member& member, const std::string& key = "k", const std::string& value = "right") {
    return Propose(member, PutOf(key, value));
  }
  // One entry each; while leadership changes hands, again.
  void Put(int count) {
    for (int i = 0; i < count; ++i) {
      ASSERT_TRUE(RunUntil([&] { return Leader() != nullptr; }));
      const ClientError error = TryPut(*Leader(), "k" + std::to_string(i % 20));
      if (error != ClientError::kOk) {
        ASSERT_TRUE(error == ClientError::kCorrupt || error == ClientError::kNoLeader ||
                    error == ClientError::kLeaderChanged || error == ClientError::kTimeout)
            << InfoOf(error).text;
        ASSERT_LT(++refused_, 200) << InfoOf(error).text;
        RunFor(absl::Milliseconds(50));
        --i;
      }
    }
  }
  // Its state has it then: a restart does not put it once more.
  void PutAndFlush(sim::Member& member, const std::string& key, const std::string& value) {
    ASSERT_EQ(TryPut(*Leader(), key, value), ClientError::kOk);
    const raft::LogIndex index = Leader()->store().applied_index();
    while (member.store().flushed_index() < index) Put(1);
  }
  ClientError Read(sim::Member& member, bool serializable, std::string* value = nullptr,
                   const std::string& key = "k") {
    etcdserverpb::RangeRequest request;
    request.set_key(key);
    request.set_serializable(serializable);
    auto answer = std::make_shared<std::optional<storage::Result>>();
    member.node().Range(Caller::Anonymous(), std::move(request),
                        [answer](storage::Result&& result) { *answer = std::move(result); });
    EXPECT_TRUE(RunUntil([&] { return answer->has_value(); }));
    etcdserverpb::RangeResponse response;
    EXPECT_TRUE(response.ParseFromString((*answer)->body));
    if (value != nullptr && response.kvs_size() == 1) *value = response.kvs(0).value();
    return (*answer)->error;
  }

  bool Quarantined(sim::Member& member) {
    return member.running() && !member.node().GetIntegrity().quarantine.empty();
  }
  bool StopsWrites(sim::Member& member) { return member.node().GetIntegrity().writes_stopped; }
  bool Alarmed(sim::Member& member) {
    const auto alarms = Leader()->store().Alarms();
    return std::any_of(alarms.begin(), alarms.end(), [&](const etcdserverpb::AlarmMember& alarm) {
      return alarm.memberid() == member.id().value() && alarm.alarm() == etcdserverpb::CORRUPT;
    });
  }
  // Everybody that runs serves, has applied the same, and no alarm is left.
  bool AllWell() {
    if (Leader() == nullptr) return false;
    storage::Store& leading = Leader()->store();
    return leading.Alarms().empty() && std::all_of(members_.begin(), members_.end(), [&](auto& member) {
             return !member->running() || (!Quarantined(*member) && !StopsWrites(*member) &&
                                           member->store().applied_index() == leading.applied_index() &&
                                           member->store().state_hash() == leading.state_hash());
           });
  }
  // From its next put on it differs.
  void MakeWrong(sim::Member& member, const std::string& value = "wrong") {
    ASSERT_TRUE(
        RunUntil([&] { return member.store().applied_index() == Leader()->store().applied_index(); }));
    wrongs_.at(member.id()).ChangeNextPut(value);
    const ClientError error = TryPut(*Leader());
    ASSERT_EQ(error, ClientError::kOk) << InfoOf(error).text;
    ASSERT_TRUE(RunUntil([&] {
      return wrongs_.at(member.id()).happened_at().has_value() &&
             member.store().applied_index() >= wrongs_.at(member.id()).happened_at();
    }));
  }
  // What all members compare comes at the end of these.
  void PutUntilCompared() { Put(static_cast<int>(storage::kHashInterval)); }
  ClientError RemoveMember(raft::NodeId id) {
    internal::MemberChange change;
    change.set_kind(internal::MemberChange::REMOVE);
    change.set_member_id(id.value());
    return ChangeMembers(change);
  }
  ClientError ChangeMembers(const internal::MemberChange& change) {
    auto error = std::make_shared<std::optional<ClientError>>();
    Leader()->node().ChangeMembers(Caller::Anonymous(), change, [error](ClientError got) { *error = got; });
    EXPECT_TRUE(RunUntil([&] { return error->has_value(); }));
    return error->value_or(ClientError::kTimeout);
  }

  std::map<raft::NodeId, sim::Wrongs> wrongs_;
  std::vector<sim::Member*> removed_;
  int refused_ = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_TESTS_UNIT_SERVER_CORE_NODE_INTEGRITY_SCENES_H_
