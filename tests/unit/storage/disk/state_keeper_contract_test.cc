// What both forms of the state keeper promise, tested on both.
#include <atomic>
#include <filesystem>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/disk/file_snapshot.h"
#include "storage/disk/rocksdb_state_keeper.h"
#include "storage/mvcc/state_keeper.h"
#include "tests/engines/memory_state_keeper.h"
#include "tests/unit/storage/disk/fault_fs.h"
#include "tests/unit/storage/disk/keeper_test_util.h"
#include "tests/unit/storage/disk/manual_loop.h"
#include "tests/unit/storage/disk/storage_test_util.h"

namespace cairn::storage {
namespace {

using testing::HasSubstr;

// One form of the keeper on a disk that stays when the keeper is opened again.
class Form {
 public:
  virtual ~Form() = default;
  // `directory` as the log names it.
  virtual std::unique_ptr<StateKeeper> Open(const std::string& directory, ManualLoop* loop) = 0;
};

class MemoryForm : public Form {
 public:
  std::unique_ptr<StateKeeper> Open(const std::string& directory, ManualLoop* loop) override {
    home_.Crash([](size_t) { return 0; });
    MemoryStateKeeperOptions options;
    options.engine.schedule = loop->post();
    options.offload = OffloadTo(loop);
    options.new_snapshot_id = [this] { return ++snapshots_; };
    options.snapshot_file_bytes = 1000;
    auto keeper = MemoryStateKeeper::Open(&home_, directory, std::move(options));
    EXPECT_TRUE(keeper.ok()) << keeper.status();
    return *std::move(keeper);
  }

 private:
  MemoryStateHome home_;
  uint64_t snapshots_ = 0;
};

class RocksDbForm : public Form {
 public:
  std::unique_ptr<StateKeeper> Open(const std::string& directory, ManualLoop* loop) override {
    RocksDbStateKeeperOptions options;
    options.data_dir = HeldDirectory(directory_.path());
    options.engine.post = loop->post();
    options.offload = OffloadTo(loop);
    options.new_snapshot_id = [this] { return ++snapshots_; };
    const bool create = !std::filesystem::exists(directory_.path() + "/state.1");
    auto keeper =
        RocksDbStateKeeper::Open(directory.empty() ? "state.1" : directory, create, std::move(options));
    EXPECT_TRUE(keeper.ok()) << keeper.status();
    return *std::move(keeper);
  }

 private:
  TempDir directory_;
  uint64_t snapshots_ = 0;
};

struct FormName {
  const char* name;
  std::unique_ptr<Form> (*make)();
};

class StateKeeperContractTest : public testing::TestWithParam<FormName> {
 protected:
  StateKeeperContractTest() : sender_form_(GetParam().make()), receiver_form_(GetParam().make()) {
    sender_ = sender_form_->Open("", &loop_);
    receiver_ = receiver_form_->Open("", &loop_);
  }

  void ReopenReceiver(const std::string& directory) {
    receiver_.reset();
    while (loop_.waiting() > 0) loop_.RunOne();
    receiver_ = receiver_form_->Open(directory, &loop_);
  }

  // Applies puts of `count` keys, `from` being the first one's number, behind what is there.
  void Put(StateKeeper* keeper, int from, int count) { PutKeys(&keeper->store(), from, count); }

  std::shared_ptr<SnapshotSource> Take() { return TakeFrom(sender_.get(), &loop_).value(); }
  absl::StatusOr<std::shared_ptr<SnapshotSink>> Receive(const SnapshotManifest& manifest) {
    return ReceiveIn(receiver_.get(), manifest, &loop_);
  }
  absl::StatusOr<std::string> Load(std::shared_ptr<SnapshotSink> sink) {
    return LoadIn(receiver_.get(), std::move(sink), &loop_);
  }
  // All of it: what a leader does for a member that needs it.
  std::string Install() {
    auto source = Take();
    auto sink = Receive(source->manifest()).value();
    EXPECT_TRUE(Copy(source.get(), sink.get()).ok());
    EXPECT_TRUE(sink->Finish().ok());
    const std::string directory = Load(sink).value();
    receiver_->Switch();
    return directory;
  }

  ManualLoop loop_;
  std::unique_ptr<Form> sender_form_;
  std::unique_ptr<Form> receiver_form_;
  std::unique_ptr<StateKeeper> sender_;
  std::unique_ptr<StateKeeper> receiver_;
};

TEST_P(StateKeeperContractTest, AnInstalledSnapshotIsTheSendersState) {
  Put(sender_.get(), 0, 100);
  Put(receiver_.get(), 0, 3);
  const std::string directory = Install();
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(receiver_->store().revision(), sender_->store().revision());
    EXPECT_EQ(receiver_->store().state_hash(), sender_->store().state_hash());
    EXPECT_EQ(receiver_->store().applied_index(), sender_->store().applied_index());
    EXPECT_EQ(receiver_->store().configuration(), sender_->store().configuration());
    EXPECT_EQ(receiver_->store().key_count(), 100u);
    EXPECT_EQ(receiver_->store().flushed_index(), receiver_->store().applied_index());
    ReopenReceiver(directory);
  }
  Put(receiver_.get(), 100, 10);
  EXPECT_EQ(receiver_->store().key_count(), 110u);
}

TEST_P(StateKeeperContractTest, TheManifestSaysWhatTheSnapshotStandsFor) {
  Put(sender_.get(), 0, 50);
  auto source = Take();
  const SnapshotManifest& manifest = source->manifest();
  EXPECT_EQ(manifest.meta.index, sender_->store().applied_index());
  EXPECT_EQ(manifest.meta.term, sender_->store().applied_term());
  EXPECT_EQ(manifest.meta.configuration, sender_->store().configuration());
  EXPECT_EQ(manifest.cluster_id, sender_->store().cluster_id());
  EXPECT_EQ(manifest.state_hash, sender_->store().state_hash());
  EXPECT_EQ(manifest.revision, sender_->store().revision());
  EXPECT_GT(manifest.files.size(), 1u);
  EXPECT_GT(manifest.total_bytes(), 0u);
}

TEST_P(StateKeeperContractTest, ASnapshotDoesNotChangeWhileTheStateDoes) {
  Put(sender_.get(), 0, 50);
  auto source = Take();
  const Revision revision = sender_->store().revision();
  Put(sender_.get(), 0, 50);
  auto sink = Receive(source->manifest()).value();
  ASSERT_TRUE(Copy(source.get(), sink.get()).ok());
  ASSERT_TRUE(sink->Finish().ok());
  ASSERT_TRUE(Load(sink).ok());
  receiver_->Switch();
  EXPECT_EQ(receiver_->store().revision(), revision);
}

TEST_P(StateKeeperContractTest, ASnapshotOfAnEmptyStateIsRefused) {
  EXPECT_TRUE(absl::IsFailedPrecondition(TakeFrom(sender_.get(), &loop_).status()));
}

// The second caller may want what was applied after the first one's copy was begun.
TEST_P(StateKeeperContractTest, CallersWhoAskWhileOneIsTakenShareTheNext) {
  Put(sender_.get(), 0, 5);
  std::vector<std::shared_ptr<SnapshotSource>> taken(3);
  int answers = 0;
  for (auto& to : taken) {
    sender_->TakeSnapshot([&](absl::StatusOr<std::shared_ptr<SnapshotSource>> source) {
      to = *std::move(source);
      ++answers;
    });
  }
  loop_.RunUntil([&] { return answers == 3; });
  EXPECT_NE(taken[0], taken[1]);
  EXPECT_EQ(taken[1], taken[2]);
}

TEST_P(StateKeeperContractTest, WhatWasReceivedIsFoundAgainAfterARestart) {
  Put(sender_.get(), 0, 200);
  auto source = Take();
  auto sink = Receive(source->manifest()).value();
  ASSERT_TRUE(CopyFile(source.get(), sink.get(), 0).ok());
  sink.reset();
  ReopenReceiver("");
  sink = Receive(source->manifest()).value();
  EXPECT_EQ(sink->present()[0], source->manifest().files[0].bytes);
  ASSERT_TRUE(Copy(source.get(), sink.get()).ok());
  ASSERT_TRUE(sink->Finish().ok());
  EXPECT_TRUE(Load(sink).ok());
}

TEST_P(StateKeeperContractTest, WhatWasReceivedIsGoneOnceItIsDropped) {
  Put(sender_.get(), 0, 50);
  auto source = Take();
  auto sink = Receive(source->manifest()).value();
  ASSERT_TRUE(CopyFile(source.get(), sink.get(), 0).ok());
  receiver_->DropReceived();
  EXPECT_FALSE(sink->Write(1, 0, "x").ok());
  sink = Receive(source->manifest()).value();
  EXPECT_EQ(sink->present()[0], 0u);
  EXPECT_TRUE(Copy(source.get(), sink.get()).ok());
}

// Members give the same names to files that are not the same.
TEST_P(StateKeeperContractTest, AWholeFileIsNotTakenForTheFirstPartOfALargerOneOfItsName) {
  Put(sender_.get(), 0, 50);
  auto source = Take();
  auto sink = Receive(source->manifest()).value();
  ASSERT_TRUE(CopyFile(source.get(), sink.get(), 0).ok());
  SnapshotManifest other = source->manifest();
  other.files[0].bytes += 10;
  ++other.files[0].checksum;
  EXPECT_EQ(Receive(other).value()->present()[0], 0u);
}

TEST_P(StateKeeperContractTest, AFileWithAnotherContentIsDroppedWhenItIsWhole) {
  Put(sender_.get(), 0, 50);
  auto source = Take();
  auto sink = Receive(source->manifest()).value();
  const uint64_t bytes = source->manifest().files[0].bytes;
  std::string content;
  ASSERT_TRUE(source->Read(0, 0, bytes, &content).ok());
  content[bytes / 2] ^= 1;
  EXPECT_TRUE(absl::IsDataLoss(sink->Write(0, 0, content)));
  EXPECT_EQ(sink->present()[0], 0u);
  EXPECT_TRUE(Copy(source.get(), sink.get()).ok());
}

TEST_P(StateKeeperContractTest, WritesThatDoNotFitAreRefused) {
  Put(sender_.get(), 0, 50);
  auto source = Take();
  auto sink = Receive(source->manifest()).value();
  EXPECT_FALSE(sink->Write(0, 1, "x").ok());
  EXPECT_FALSE(sink->Write(source->manifest().files.size(), 0, "x").ok());
  EXPECT_FALSE(sink->Write(0, 0, std::string(source->manifest().files[0].bytes + 1, 'x')).ok());
  EXPECT_EQ(sink->present()[0], 0u);
  EXPECT_TRUE(absl::IsFailedPrecondition(sink->Finish()));
  EXPECT_FALSE(Load(sink).ok());
}

TEST_P(StateKeeperContractTest, AManifestThatLeadsOutOfItsDirectoryIsRefused) {
  Put(sender_.get(), 0, 5);
  for (const char* name : {"../identity", "/etc/passwd", "", ".", "..", "a/b", "a\nb"}) {
    SnapshotManifest manifest = Take()->manifest();
    manifest.files = {{name, 1, 1}};
    EXPECT_TRUE(absl::IsInvalidArgument(Receive(manifest).status())) << name;
  }
}

TEST_P(StateKeeperContractTest, FilesThatAreNotTheStateThatWasPromisedAreRefused) {
  Put(sender_.get(), 0, 5);
  auto source = Take();
  SnapshotManifest manifest = source->manifest();
  ++manifest.state_hash;
  auto sink = Receive(manifest).value();
  ASSERT_TRUE(Copy(source.get(), sink.get()).ok());
  ASSERT_TRUE(sink->Finish().ok());
  EXPECT_TRUE(absl::IsDataLoss(Load(sink).status()));
}

TEST_P(StateKeeperContractTest, AnotherSnapshotMakesTheSinkBeforeItUseless) {
  Put(sender_.get(), 0, 5);
  auto source = Take();
  auto former = Receive(source->manifest()).value();
  auto sink = Receive(source->manifest()).value();
  EXPECT_FALSE(former->Write(0, 0, "x").ok());
  EXPECT_TRUE(Copy(source.get(), sink.get()).ok());
}

TEST_P(StateKeeperContractTest, WithoutASwitchTheStateStaysAlsoOverARestart) {
  Put(sender_.get(), 0, 50);
  Put(receiver_.get(), 0, 3);
  auto source = Take();
  auto sink = Receive(source->manifest()).value();
  ASSERT_TRUE(Copy(source.get(), sink.get()).ok());
  ASSERT_TRUE(sink->Finish().ok());
  ASSERT_TRUE(Load(sink).ok());
  EXPECT_EQ(receiver_->store().key_count(), 3u);
  receiver_->DropLoaded();
  EXPECT_EQ(receiver_->store().key_count(), 3u);
  EXPECT_NE(Install(), "");
}

// LogReset was durable, the switch not yet made: the log names the new one.
TEST_P(StateKeeperContractTest, ACrashAfterTheResetStartsWithTheNewState) {
  Put(sender_.get(), 0, 50);
  auto source = Take();
  auto sink = Receive(source->manifest()).value();
  ASSERT_TRUE(Copy(source.get(), sink.get()).ok());
  ASSERT_TRUE(sink->Finish().ok());
  const std::string directory = Load(sink).value();
  sink.reset();
  ReopenReceiver(directory);
  EXPECT_EQ(receiver_->store().state_hash(), sender_->store().state_hash());
}

TEST_P(StateKeeperContractTest, ASwitchAnswersWhoWaitsForACopyOfTheFormerState) {
  Put(sender_.get(), 0, 50);
  Put(receiver_.get(), 0, 3);
  auto source = Take();
  auto sink = Receive(source->manifest()).value();
  ASSERT_TRUE(Copy(source.get(), sink.get()).ok());
  ASSERT_TRUE(sink->Finish().ok());
  ASSERT_TRUE(Load(sink).ok());
  int answers = 0;
  for (int i = 0; i < 2; ++i) {
    receiver_->TakeSnapshot([&](absl::StatusOr<std::shared_ptr<SnapshotSource>>) { ++answers; });
  }
  receiver_->Switch();
  loop_.RunUntil([&] { return answers == 2; });
}

TEST_P(StateKeeperContractTest, InstallsOneAfterTheOther) {
  std::string directory;
  for (int round = 0; round < 4; ++round) {
    Put(sender_.get(), round * 20, 30);
    directory = Install();
    EXPECT_EQ(receiver_->store().state_hash(), sender_->store().state_hash());
  }
  ReopenReceiver(directory);
  EXPECT_EQ(receiver_->store().state_hash(), sender_->store().state_hash());
}

// Backups that share one are read by a worker each.
TEST_P(StateKeeperContractTest, ASharedSnapshotIsReadByManyAtOnce) {
  Put(sender_.get(), 0, 500);
  const auto source = Take();
  const std::vector<SnapshotFile>& files = source->manifest().files;
  std::vector<std::string> contents(files.size());
  for (size_t i = 0; i < files.size(); ++i) {
    ASSERT_TRUE(source->Read(i, 0, files[i].bytes, &contents[i]).ok());
  }
  const auto wrong_reads = [&](size_t first) {
    int wrong = 0;
    for (size_t i = 0; i < 2000; ++i) {
      const size_t file = (first + i) % files.size();
      std::string bytes;
      const bool read = source->Read(file, 0, files[file].bytes, &bytes).ok();
      if (!read || bytes != contents[file]) ++wrong;
    }
    return wrong;
  };
  std::future<int> other = std::async(std::launch::async, wrong_reads, 1);
  EXPECT_EQ(wrong_reads(0), 0);
  EXPECT_EQ(other.get(), 0);
}

INSTANTIATE_TEST_SUITE_P(
    Forms, StateKeeperContractTest,
    testing::Values(FormName{"Memory", [] { return std::unique_ptr<Form>(new MemoryForm); }},
                    FormName{"RocksDb", [] { return std::unique_ptr<Form>(new RocksDbForm); }}),
    [](const auto& info) { return std::string(info.param.name); });

// They may hold a call, whose handles are the loop's alone.
TEST(RocksDbStateKeeperTest, CallersForASnapshotAreLetGoOnTheLoop) {
  struct Held {
    explicit Held(std::thread::id* ended_on) : ended_on(ended_on) {}
    ~Held() { *ended_on = std::this_thread::get_id(); }
    std::thread::id* const ended_on;
  };
  const std::thread::id loop_thread = std::this_thread::get_id();
  std::thread::id ended_on;
  TempDir directory;
  ManualLoop loop;
  RocksDbStateKeeperOptions options;
  options.data_dir = HeldDirectory(directory.path());
  // Other threads go on only when the loop is done with what they posted.
  options.engine.post = [post = loop.post(), loop_thread](absl::AnyInvocable<void()> fn) {
    auto done = std::make_shared<std::promise<void>>();
    post([fn = std::move(fn), done]() mutable {
      fn();
      fn = nullptr;
      done->set_value();
    });
    if (std::this_thread::get_id() != loop_thread) done->get_future().wait();
  };
  options.offload = OffloadTo(&loop);
  options.new_snapshot_id = [] { return 1; };
  auto keeper = RocksDbStateKeeper::Open("state.1", /*create=*/true, std::move(options)).value();
  bool answered = false;
  keeper->TakeSnapshot(
      [&answered, held = std::make_unique<Held>(&ended_on)](const auto&) { answered = true; });
  loop.RunUntil([&] { return answered; });
  keeper.reset();
  EXPECT_EQ(ended_on, loop_thread);
}

TEST(FileSnapshotSinkTest, AWholeFileOfAKilledProcessIsDurableBeforeItCounts) {
  TempDir directory;
  const auto fs = std::make_shared<FaultFs>();
  const std::unique_ptr<rocksdb::Env> env = NewFaultEnv(fs);
  const std::string content(5000, 'x');
  const std::string original = directory.path() + "/original";
  ASSERT_TRUE(rocksdb::WriteStringToFile(env.get(), content, original).ok());
  SnapshotManifest manifest;
  manifest.files = {{"000009.sst", content.size(), FileChecksum(env.get(), original).value()}};
  const auto turn = std::make_shared<SinkTurn>();
  const auto open = [&] {
    const uint64_t number = ++turn->newest;
    return FileSnapshotSink::Open(manifest, directory.path() + "/received", env.get(), turn, number).value();
  };
  fs->LieAboutSyncs(true);  // killed before it
  ASSERT_TRUE(open()->Write(0, 0, content).ok());
  fs->LieAboutSyncs(false);
  const std::shared_ptr<FileSnapshotSink> sink = open();
  ASSERT_EQ(sink->present()[0], content.size());
  ASSERT_TRUE(sink->Finish().ok());
  fs->Crash(/*seed=*/1);
  EXPECT_EQ(std::filesystem::file_size(sink->PathOf(0)), content.size());
}

TEST(MemoryStateHomeTest, ACrashKeepsWholeFilesAndAFirstPartOfTheOneUnderWay) {
  ManualLoop loop;
  MemoryStateHome home;
  MemoryStateKeeperOptions options;
  options.engine.schedule = loop.post();
  options.offload = OffloadTo(&loop);
  options.new_snapshot_id = [] { return 1; };
  options.snapshot_file_bytes = 500;
  auto keeper = MemoryStateKeeper::Open(&home, "", options).value();
  PutKeys(&keeper->store(), 0, 50);
  auto source = TakeFrom(keeper.get(), &loop).value();
  auto sink = ReceiveIn(keeper.get(), source->manifest(), &loop).value();
  ASSERT_TRUE(CopyFile(source.get(), sink.get(), 0).ok());
  ASSERT_TRUE(sink->Write(1, 0, "first part").ok());
  sink.reset();
  keeper.reset();
  home.Crash([](size_t bytes) { return bytes / 2; });
  keeper = MemoryStateKeeper::Open(&home, "", options).value();
  sink = ReceiveIn(keeper.get(), source->manifest(), &loop).value();
  EXPECT_EQ(sink->present()[0], source->manifest().files[0].bytes);
  EXPECT_EQ(sink->present()[1], 5u);
}

TEST(RocksDbStateKeeperTest, CallersForASnapshotAreNotLetGoByTheWorkerWhenTheLoopHasEnded) {
  struct Held {
    explicit Held(std::thread::id* ended_on) : ended_on(ended_on) {}
    ~Held() { *ended_on = std::this_thread::get_id(); }
    std::thread::id* const ended_on;
  };
  std::thread::id ended_on;
  TempDir directory;
  ManualLoop loop;
  std::promise<void> dropped;
  RocksDbStateKeeperOptions options;
  options.data_dir = HeldDirectory(directory.path());
  options.engine.post = [&dropped](absl::AnyInvocable<void()> fn) {  // as a loop that has ended
    fn = nullptr;
    dropped.set_value();
  };
  options.offload = OffloadTo(&loop);
  options.new_snapshot_id = [] { return 1; };
  auto keeper = RocksDbStateKeeper::Open("state.1", /*create=*/true, std::move(options)).value();
  keeper->TakeSnapshot([held = std::make_unique<Held>(&ended_on)](const auto&) {});
  dropped.get_future().wait();
  keeper.reset();
  EXPECT_EQ(ended_on, std::this_thread::get_id());
}

TEST(FileSnapshotSourceTest, OnlyTablesThatTheStateHasDeletedCountAsReplaced) {
  TempDir directory;
  rocksdb::Env* const env = rocksdb::Env::Default();
  const std::string in_state = directory.path() + "/in-state";
  ASSERT_TRUE(rocksdb::WriteStringToFile(env, "table", in_state).ok());
  ASSERT_TRUE(env->LinkFile(in_state, directory.path() + "/1.sst").ok());
  ASSERT_TRUE(rocksdb::WriteStringToFile(env, "x", directory.path() + "/CURRENT").ok());
  SnapshotManifest manifest;
  manifest.files = {{"1.sst", 5, 0}, {"CURRENT", 1, 0}};
  const FileSnapshotSource source(manifest, directory.path(), env, nullptr);
  EXPECT_EQ(source.ReplacedBytes(), 0U);
  ASSERT_TRUE(env->DeleteFile(in_state).ok());
  EXPECT_EQ(source.ReplacedBytes(), 5U);
}

TEST(DescribeFilesTest, TablesAreNotReadThroughAnyMoreWhenTheMemberStops) {
  TempDir directory;
  rocksdb::Env* const env = rocksdb::Env::Default();
  ASSERT_TRUE(rocksdb::WriteStringToFile(env, "x", directory.path() + "/CURRENT").ok());
  const std::atomic<bool> ended{true};
  EXPECT_TRUE(absl::IsCancelled(DescribeFiles(env, directory.path(), nullptr, ended).status()));
}

}  // namespace
}  // namespace cairn::storage
