// A revision that is written in parts equals one that is written at once.
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "storage/tables/consul/consul_records.h"
#include "tests/unit/storage/mvcc/cluster_commands.h"
#include "tests/unit/storage/mvcc/store_fixture.h"
#include "tests/unit/storage/tables/command_text.h"
#include "tests/unit/storage/tables/consul/consul_commands.h"
#include "tests/unit/storage/tables/registry/registry_commands.h"

namespace cairn::storage {
namespace {

class EventTailTest : public testing::TestWithParam<Form> {
 protected:
  static constexpr int kTailKeys = 1100;

  void OnBoth(const std::vector<internal::Command>& commands) {
    const Outcome expected = whole_.Propose(commands);
    const Outcome found = parts_.Propose(commands);
    EXPECT_EQ(found.results.back().result.error, ClientError::kOk);
    EXPECT_EQ(found.results.back().result.body, expected.results.back().result.body);
    EXPECT_EQ(Lines(found.events), Lines(expected.events));
    had_tail_ = !found.events.empty() && found.events.front().tail != nullptr;
  }
  template <typename MakeCommand>
  void ForEachKey(const MakeCommand& make) {
    std::vector<internal::Command> commands(kTailKeys);
    for (size_t i = 0; i < commands.size(); ++i) commands[i] = make(absl::StrCat("k/", i));
    OnBoth(commands);
  }
  static std::vector<std::string> Lines(const std::vector<RevisionEvents>& revisions) {
    std::vector<std::string> lines;
    const auto add = [&](const Event& event) {
      lines.push_back(absl::StrCat(*event.wire, " after ", event.previous.main.value()));
    };
    for (const RevisionEvents& revision : revisions) {
      for (const Space space : {Space::kEtcd, Space::kSystem}) EXPECT_TRUE(revision.ForEach(space, add));
    }
    return lines;
  }
  void ExpectEqualStores() {
    const int64_t last = whole_.store().revision().value();
    EXPECT_EQ(parts_.store().state_hash(), whole_.store().state_hash());
    EXPECT_EQ(Lines(parts_.Events(2, last)), Lines(whole_.Events(2, last)));
  }
  int64_t VisibleKeys() {
    etcdserverpb::RangeRequest request;
    request.set_key("k/");
    request.set_range_end("k0");
    etcdserverpb::RangeResponse response;
    EXPECT_TRUE(response.ParseFromString(parts_.Run(parts_.store().StartRange(request)).body));
    EXPECT_EQ(response.count(), response.kvs_size());
    return response.count();
  }

  StoreHarness whole_;
  StoreHarness parts_{{.deletion_bytes = 4000}, GetParam()};
  bool had_tail_ = false;
};

TEST_P(EventTailTest, NeitherAReaderNorACrashSeesHalfOfADeletion) {
  ForEachKey([](const std::string& key) { return PutCommand(key, "v"); });
  whole_.Propose({DeleteCommand("k/", "k0")});
  parts_.ApplyOnly({DeleteCommand("k/", "k0")});
  for (int part = 0; part < 3; ++part) {
    parts_.Flush();
    ASSERT_TRUE(IsCommitUnderWay(parts_.store().Commit()));
    EXPECT_EQ(VisibleKeys(), kTailKeys);
  }
  parts_.Crash(1);
  EXPECT_EQ(VisibleKeys(), kTailKeys);
  parts_.CrashAndReplay(2);
  EXPECT_EQ(VisibleKeys(), 0);
  ExpectEqualStores();
}

TEST_P(EventTailTest, APutBehindTheDeletionIsReadableInTheSameCommit) {
  ForEachKey([](const std::string& key) { return PutCommand(key, "v"); });
  OnBoth({CommandFromText("txn {success {request_delete_range {key: 'k/' range_end: 'k0'}} "
                          "success {request_put {key: 'later' value: 'kept'}}}"),
          CommandFromText("put {key: 'later' ignore_value: true prev_kv: true}")});
  EXPECT_TRUE(had_tail_);
  ExpectEqualStores();
}

TEST_P(EventTailTest, ASessionEndsWithAllItsLocks) {
  for (const bool deletes : {false, true}) {
    const std::string id = deletes ? "deletes" : "releases";
    OnBoth({Replicated(CreateSessionCommand(id, {.delete_keys = deletes}))});
    ForEachKey([&](const std::string& key) { return Replicated(TxnOf({LockOp(key, id, "v")})); });
    OnBoth({Replicated(EndSessionCommand(id))});
    EXPECT_TRUE(had_tail_);
    EXPECT_EQ(VisibleKeys(), deletes ? 0 : kTailKeys);
  }
  EXPECT_EQ(parts_.store().system_key_count(), 0U);
  ExpectEqualStores();
}

TEST_P(EventTailTest, ManyLocksShareOneRecordOfTheirDelay) {
  internal::Command raise;
  raise.mutable_raise_level()->set_level(NumberOf(Level::kFairGuards));
  for (StoreHarness* harness : {&whole_, &parts_})
    harness->ChangeConfiguration(VotersOf({1}), {FoundingCommand(77, {1}), raise});
  OnBoth({Replicated(CreateSessionCommand("next"))});
  const auto can_lock = [this](const std::string& key) {
    OnBoth({Replicated(TxnOf({LockOp(key, "next", "v")}))});
    const bool holds = parts_.store().FindSystem(ConsulHeldKey("next", key)).value().has_value();
    OnBoth({DeleteCommand(key)});
    return holds;
  };
  const uint64_t records = parts_.store().system_key_count();
  for (const bool deletes : {false, true}) {
    OnBoth({Replicated(CreateSessionCommand("s", {.lock_delay_s = 15, .delete_keys = deletes}))});
    ForEachKey([&](const std::string& key) { return Replicated(TxnOf({LockOp(key, "s", "v")})); });
    OnBoth({Replicated(EndSessionCommand("s"))});
    EXPECT_TRUE(had_tail_);
    EXPECT_EQ(VisibleKeys(), deletes ? 0 : kTailKeys);
    EXPECT_FALSE(can_lock("k/7"));
    EXPECT_FALSE(can_lock("k/7")) << "the delay survives a delete of its key";
    EXPECT_TRUE(can_lock("other"));
    const TableValue ended = parts_.store().FindSystem(ConsulEndedKey("s")).value().value_or(TableValue());
    OnBoth({ExpireCommand(ended.lease)});
    EXPECT_TRUE(can_lock("k/7"));
  }
  EXPECT_EQ(parts_.store().system_key_count(), records);
  ExpectEqualStores();
}

TEST_P(EventTailTest, AReaderOfOneKeySkipsMostOfAStoredTail) {
  ForEachKey([](const std::string& key) { return PutCommand(key, "v"); });
  OnBoth({DeleteCommand("k/", "k0")});
  const int64_t last = parts_.store().revision().value();
  std::vector<std::string> keys;
  const absl::Status status =
      parts_.Events(last, last)
          .at(0)
          .tail->VisitWanted([](std::string_view lowest,
                                std::string_view highest) { return lowest <= "k/700" && "k/700" <= highest; },
                             [&keys](const Event& event) { keys.emplace_back(event.key); });
  EXPECT_TRUE(status.ok());
  EXPECT_EQ(std::ranges::count(keys, "k/700"), 1);
  EXPECT_LT(keys.size(), size_t{kTailKeys / 2});
}

INSTANTIATE_TEST_SUITE_P(Forms, EventTailTest, testing::Values(Form::kMemory, Form::kRocksDb));

}  // namespace
}  // namespace cairn::storage
