#include "storage/disk/data_dir.h"

#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/disk/member_storage.h"
#include "tests/unit/storage/disk/keeper_test_util.h"
#include "tests/unit/storage/disk/manual_loop.h"
#include "tests/unit/storage/disk/storage_test_util.h"

namespace cairn::storage {
namespace {

namespace fs = std::filesystem;
using testing::AllOf;
using testing::HasSubstr;

class DataDirTest : public testing::Test {
 protected:
  absl::StatusOr<MemberStorage> Open(Identity identity) {
    MemberStorageOptions options;
    options.path = path_;
    options.identity = identity;
    options.start_token = start_token_;
    options.log.post = loop_.post();
    options.keeper.engine.post = loop_.post();
    options.keeper.offload = OffloadTo(&loop_);
    return OpenMemberStorage(std::move(options));
  }
  std::string Refusal(Identity identity) {
    const absl::Status status = Open(identity).status();
    EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
    return std::string(status.message());
  }

  uint64_t start_token_ = 1;
  TempDir directory_;
  const std::string path_ = directory_.path() + "/data";
  const Identity identity_{0xc1, raft::NodeId(0xa1), 77};
  ManualLoop loop_;
};

TEST_F(DataDirTest, FirstStartMakesAllPartsAndKeepsTheIncarnation) {
  ASSERT_TRUE(Open(identity_).ok());
  Identity later = identity_;
  later.incarnation_id = 78;
  auto storage = Open(later);
  ASSERT_TRUE(storage.ok()) << storage.status();
  EXPECT_EQ(storage->directory->identity(), identity_);
  EXPECT_EQ(storage->log->state_directory(), "state.1");
  EXPECT_FALSE(fs::exists(path_ + "/INITIALISING"));
  struct stat info;
  ASSERT_EQ(stat(path_.c_str(), &info), 0);
  EXPECT_EQ(info.st_mode & 0777, 0700u);
}

TEST_F(DataDirTest, IsMadeWithWhatIsAboveItAndMayEndWithASlash) {
  const auto made = DataDir::Open(directory_.path() + "/a/b/", identity_);
  EXPECT_TRUE(made.ok()) << made.status();
}

TEST_F(DataDirTest, EachStartOfADirectoryHasTheNextNumberAndItsOwnToken) {
  for (uint64_t number = 1; number <= 3; ++number) {
    start_token_ = number * 11;
    auto storage = Open(identity_);
    ASSERT_TRUE(storage.ok()) << storage.status();
    EXPECT_EQ(storage->start, (DirectoryStart{number, number * 11}));
  }
}

TEST_F(DataDirTest, RefusesADirectoryThatTheClusterHasRefused) {
  auto storage = Open(identity_);
  ASSERT_TRUE(storage.ok()) << storage.status();
  ASSERT_TRUE(storage->directory->MarkOutdated("it is an older copy: replace it").ok());
  storage = absl::CancelledError();
  EXPECT_THAT(Refusal(identity_), AllOf(HasSubstr(path_), HasSubstr("it is an older copy: replace it"),
                                        HasSubstr("a new member needs an empty one")));
  ASSERT_TRUE(fs::remove(path_ + "/OUTDATED"));
  EXPECT_TRUE(Open(identity_).ok());
}

TEST_F(DataDirTest, RefusesADirectoryInUseAndNamesTheProcess) {
  auto storage = Open(identity_);
  ASSERT_TRUE(storage.ok());
  EXPECT_THAT(Refusal(identity_),
              HasSubstr(absl::StrCat(path_, " is in use by another cairnd (pid ", getpid(), ")")));
}

TEST_F(DataDirTest, RefusesDataOfAnotherCluster) {
  ASSERT_TRUE(Open(identity_).ok());
  EXPECT_THAT(Refusal({0xc2, identity_.member_id, 1}),
              AllOf(HasSubstr("00000000000000c1"), HasSubstr("00000000000000c2"), HasSubstr("cluster")));
}

TEST_F(DataDirTest, RefusesDataOfAnotherMember) {
  ASSERT_TRUE(Open(identity_).ok());
  EXPECT_THAT(Refusal({identity_.cluster_id, raft::NodeId(0xa2), 1}),
              AllOf(HasSubstr("00000000000000a1"), HasSubstr("00000000000000a2"), HasSubstr("member")));
}

TEST_F(DataDirTest, RefusesANewerFormat) {
  ASSERT_TRUE(Open(identity_).ok());
  std::ofstream(path_ + "/identity") << "cairn data directory\nformat: 7\nwhatever it holds\n";
  EXPECT_THAT(Refusal(identity_),
              HasSubstr("was written by a newer version: format 7, this cairnd reads up to 1"));
}

TEST_F(DataDirTest, RefusesTheDirectoryOfAnEtcdMember) {
  fs::create_directories(path_ + "/member/wal");
  EXPECT_THAT(Refusal(identity_), AllOf(HasSubstr("etcd"), HasSubstr("empty --data-dir")));
  fs::remove_all(path_ + "/member/wal");
  EXPECT_TRUE(Open(identity_).ok());
}

TEST_F(DataDirTest, RefusesADamagedIdentity) {
  ASSERT_TRUE(Open(identity_).ok());
  std::string text = ReadFile(path_ + "/identity").value();
  text[text.find("a1\n")] = 'b';
  std::ofstream(path_ + "/identity") << text;
  EXPECT_TRUE(absl::IsDataLoss(Open(identity_).status()));
}

TEST_F(DataDirTest, RefusesToStartWithoutAPartThatWasThere) {
  for (const char* part : {"state.1/db", "raft", "identity"}) {
    fs::remove_all(path_);
    ASSERT_TRUE(Open(identity_).ok());
    fs::remove_all(path_ + "/" + part);
    EXPECT_THAT(Refusal(identity_), AllOf(HasSubstr(part), HasSubstr("is missing although")));
  }
}

TEST_F(DataDirTest, AFirstStartCutShortIsBegunAnew) {
  ASSERT_TRUE(Open(identity_).ok());
  // As after a crash before the last step, with one part half made.
  std::ofstream(path_ + "/INITIALISING") << "";
  fs::remove(path_ + "/raft/CURRENT");
  auto storage = Open(identity_);
  ASSERT_TRUE(storage.ok()) << storage.status();
  EXPECT_FALSE(fs::exists(path_ + "/INITIALISING"));
}

TEST_F(DataDirTest, ADirectoryOnWhichNothingWasPromisedMayBeginAnewAsAnothers) {
  auto storage = Open(identity_);
  ASSERT_TRUE(storage.ok()) << storage.status();
  EXPECT_TRUE(storage->IsUnused());
  ASSERT_TRUE(storage->directory->BeginAnew().ok());
  storage = absl::CancelledError();
  EXPECT_FALSE(PeekIdentity(path_).value().has_value());
  const Identity other{0xc2, raft::NodeId(0xa2), 78};
  storage = Open(other);
  ASSERT_TRUE(storage.ok()) << storage.status();
  EXPECT_EQ(storage->directory->identity(), other);
  EXPECT_EQ(PeekIdentity(path_).value(), other);
}

TEST_F(DataDirTest, ATermAVoteOrAnEntryIsAPromise) {
  LogWrite term, vote, entries;
  term.hard_state = raft::HardState{raft::Term(1), raft::NodeId(), raft::LogIndex()};
  vote.hard_state = raft::HardState{raft::Term(1), raft::NodeId(0xa2), raft::LogIndex()};
  entries.entries = {MakeEntry(1, 1)};
  for (const LogWrite& write : {term, vote, entries}) {
    fs::remove_all(path_);
    auto storage = Open(identity_);
    ASSERT_TRUE(storage.ok()) << storage.status();
    bool written = false;
    storage->log->Append(write, [&](const absl::Status& status) { written = status.ok(); });
    loop_.RunUntil([&] { return written; });
    storage = absl::CancelledError();
    storage = Open(identity_);
    ASSERT_TRUE(storage.ok()) << storage.status();
    EXPECT_FALSE(storage->IsUnused());
  }
}

// To a first start the directory would be an empty one: it might found a cluster without the keys.
TEST_F(DataDirTest, RefusesADirectoryWhoseRestoreWasCutShort) {
  fs::create_directories(path_ + "/restoring/raft");
  const std::string expected =
      absl::StrCat("a restore into ", path_, " is under way or was cut short: run it again");
  EXPECT_THAT(Refusal(identity_), HasSubstr(expected));
  EXPECT_THAT(std::string(PeekIdentity(path_).status().message()), HasSubstr(expected));
  EXPECT_TRUE(fs::exists(path_ + "/restoring/raft"));
  // It is built beside a directory that is not there yet.
  fs::remove_all(path_);
  fs::create_directories(path_ + ".restoring");
  EXPECT_THAT(Refusal(identity_), HasSubstr(expected));
  EXPECT_FALSE(fs::exists(path_));
  fs::remove_all(path_ + ".restoring");
  EXPECT_TRUE(Open(identity_).ok());
}

TEST_F(DataDirTest, WhatACompleteRestoreHasLeftIsRemoved) {
  ASSERT_TRUE(Open(identity_).ok());
  fs::create_directories(path_ + "/restoring");
  EXPECT_TRUE(Open(identity_).ok());
  EXPECT_FALSE(fs::exists(path_ + "/restoring"));
}

TEST_F(DataDirTest, LeftoverCopiesAreRemovedAndWhatWasReceivedStays) {
  ASSERT_TRUE(Open(identity_).ok());
  fs::create_directories(path_ + "/snapshots/0000000000000001");
  std::ofstream(path_ + "/snapshots/0000000000000001/CURRENT") << "x";
  fs::create_directories(path_ + "/received");
  std::ofstream(path_ + "/received/000007.sst") << "x";
  ASSERT_TRUE(Open(identity_).ok());
  EXPECT_FALSE(fs::exists(path_ + "/snapshots"));
  EXPECT_TRUE(fs::exists(path_ + "/received/000007.sst"));
}

TEST_F(DataDirTest, LeftoverStateDirectoriesAreRemoved) {
  ASSERT_TRUE(Open(identity_).ok());
  fs::create_directories(path_ + "/state.2/db");
  ASSERT_TRUE(Open(identity_).ok());
  EXPECT_FALSE(fs::exists(path_ + "/state.2"));
  EXPECT_TRUE(fs::exists(path_ + "/state.1"));
}

}  // namespace
}  // namespace cairn::storage
