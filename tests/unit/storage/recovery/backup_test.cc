// Backup files and what is restored from them.
#include <openssl/sha.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/disk/file_util.h"
#include "storage/disk/member_storage.h"
#include "storage/ports/snapshot_manifest.h"
#include "storage/recovery/backup_file.h"
#include "storage/recovery/restore.h"
#include "tests/unit/storage/disk/keeper_test_util.h"
#include "tests/unit/storage/disk/manual_loop.h"
#include "tests/unit/storage/disk/storage_test_util.h"

namespace cairn::storage {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

class BackupTest : public testing::Test {
 protected:
  absl::StatusOr<MemberStorage> Open(const std::string& path, const Identity& identity) {
    MemberStorageOptions options;
    options.path = path;
    options.identity = identity;
    options.log.post = loop_.post();
    options.keeper.engine.post = loop_.post();
    options.keeper.offload = OffloadTo(&loop_);
    options.keeper.new_snapshot_id = [this] { return ++snapshots_; };
    return OpenMemberStorage(std::move(options));
  }

  // A member with so many keys, some of them deleted, and a backup of it at backup_.
  void MakeBackup(int keys, size_t part_bytes = 64 << 10) {
    auto member = Open(directory_.path() + "/old", {0xc1, raft::NodeId(1), 7});
    ASSERT_TRUE(member.ok()) << member.status();
    PutKeys(&member->keeper->store(), 0, keys);
    if (level_ > Level::kFirstRelease) RaiseLevel(&member->keeper->store(), level_);
    old_revision_ = member->keeper->store().revision();
    BackupReader reader(TakeFrom(member->keeper.get(), &loop_).value());
    std::ofstream file(backup_, std::ios::binary);
    uint64_t bytes = 0;
    while (reader.remaining_bytes() > 0) {
      auto part = reader.Next(part_bytes);
      ASSERT_TRUE(part.ok()) << part.status();
      ASSERT_LE(part->size(), part_bytes);
      bytes += part->size();
      file << *part;
    }
    EXPECT_EQ(bytes, reader.total_bytes());
  }

  RestorePlan PlanFor(const std::string& name) {
    RestorePlan plan;
    plan.name = name;
    plan.token = "new";
    plan.members = {{"a", {"http://10.0.0.1:2380"}}, {"b", {"http://10.0.0.2:2380"}}};
    return plan;
  }

  TempDir directory_;
  const std::string backup_ = directory_.path() + "/backup";
  const std::string new_dir_ = directory_.path() + "/new";
  ManualLoop loop_;
  uint64_t snapshots_ = 100;
  Revision old_revision_;
  Level level_ = Level::kFirstRelease;  // of the member that MakeBackup copies
};

TEST(QuotaWarningTest, NamesALargerQuotaAboveEightyPercentOfTheDefault) {
  EXPECT_EQ(QuotaWarning(uint64_t{1638} << 20), "");
  EXPECT_THAT(QuotaWarning(uint64_t{1639} << 20), HasSubstr("--quota-backend-bytes=3221225472"));
  EXPECT_THAT(QuotaWarning(uint64_t{5} << 30), HasSubstr("--quota-backend-bytes=8589934592"));
}

// What `etcdctl snapshot save` looks at.
TEST_F(BackupTest, EndsWithTheSha256OfAllBeforeItBehindAMultipleOf512) {
  MakeBackup(100, 1000);
  const std::string bytes = ReadFile(backup_).value();
  ASSERT_EQ(bytes.size() % 512, 32u);
  std::string digest(32, '\0');
  SHA256(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size() - 32,
         reinterpret_cast<unsigned char*>(digest.data()));
  EXPECT_EQ(bytes.substr(bytes.size() - 32), digest);
}

// A volume with data may be mounted over the target, or over its parent, while a long restore runs.
TEST_F(BackupTest, ARestoreLeavesADirectoryAloneThatTakesItsTargetsPlace) {
  MakeBackup(100);
  const std::string aside = directory_.path() + "/aside";
  for (const std::string& target : {new_dir_, new_dir_ + "/below"}) {
    std::filesystem::create_directory(new_dir_);
    const auto swap = [&](uint64_t, uint64_t) {
      if (std::filesystem::exists(aside)) return;
      std::filesystem::rename(new_dir_, aside);
      for (const char* part : {"/restoring/theirs", "/below.restoring/theirs"})
        std::filesystem::create_directories(new_dir_ + part);
    };
    EXPECT_THAT(std::string(RestoreBackup(backup_, target, PlanFor("a"), swap).status().message()),
                HasSubstr(new_dir_ + " was moved or replaced during the restore"));
    EXPECT_EQ(std::distance(std::filesystem::recursive_directory_iterator(new_dir_), {}), 4);
    EXPECT_TRUE(std::filesystem::is_empty(aside));
    std::filesystem::remove_all(new_dir_);
    std::filesystem::remove_all(aside);
  }
}

TEST_F(BackupTest, SaysWhatItHolds) {
  MakeBackup(100);
  uint64_t last_done = 0;
  auto contents = InspectBackup(backup_, directory_.path() + "/scratch", [&](uint64_t done, uint64_t total) {
    EXPECT_GE(done, last_done);
    EXPECT_LE(done, total);
    last_done = done;
  });
  ASSERT_TRUE(contents.ok()) << contents.status();
  EXPECT_EQ(contents->keys, 100u);
  EXPECT_EQ(contents->info.manifest.revision, old_revision_);
  EXPECT_EQ(contents->info.manifest.meta.index, raft::LogIndex(101));
  ASSERT_EQ(contents->members.size(), 1u);
  EXPECT_EQ(contents->members[0].name(), "one");
  EXPECT_EQ(last_done, std::filesystem::file_size(backup_));
  EXPECT_FALSE(std::filesystem::exists(directory_.path() + "/scratch"));
}

TEST_F(BackupTest, RestoredDirectoryKeepsTheFeatureLevel) {
  level_ = kNewestLevel;
  MakeBackup(10);
  const absl::StatusOr<Restored> restored = RestoreBackup(backup_, new_dir_, PlanFor("a"), nullptr);
  ASSERT_TRUE(restored.ok()) << restored.status();
  const auto member = Open(new_dir_, restored->identity);
  ASSERT_TRUE(member.ok()) << member.status();
  EXPECT_EQ(member->keeper->store().level(), kNewestLevel);
  EXPECT_EQ(member->log->initial_level(), kNewestLevel);
}

TEST_F(BackupTest, ManifestHasTheFirstFormatUntilTheLevelRises) {
  SnapshotManifest manifest;
  EXPECT_EQ(ToProto(manifest).format(), 1u);
  EXPECT_EQ(ToProto(manifest).level(), 0u);
  manifest.level = kNewestLevel;
  internal::SnapshotManifest written = ToProto(manifest);
  EXPECT_EQ(written.format(), 2u);
  EXPECT_EQ(FromProto(written).value().level, kNewestLevel);
  written.set_level(900);
  EXPECT_THAT(std::string(FromProto(written).status().message()),
              HasSubstr("is at feature level 900, and this build knows levels up to"));
}

TEST_F(BackupTest, AnyChangedOrMissingByteIsFound) {
  MakeBackup(20);
  const std::string good = ReadFile(backup_).value();
  ASSERT_TRUE(ExtractBackup(backup_, "", nullptr).ok());
  for (size_t at = 0; at < good.size(); at += 1 + good.size() / 97) {
    std::string bad = good;
    bad[at] ^= 4;
    std::ofstream(backup_, std::ios::binary) << bad;
    EXPECT_FALSE(ExtractBackup(backup_, "", nullptr).ok()) << "byte " << at;
  }
  for (size_t size : {size_t{0}, size_t{10}, good.size() / 2, good.size() - 1}) {
    std::ofstream(backup_, std::ios::binary) << good.substr(0, size);
    EXPECT_FALSE(ExtractBackup(backup_, "", nullptr).ok()) << size << " bytes";
  }
}

// Its checksums would be right, and nobody could restore it.
TEST_F(BackupTest, OfDamagedDataThereIsNoBackup) {
  auto member = Open(directory_.path() + "/old", {0xc1, raft::NodeId(1), 7});
  ASSERT_TRUE(member.ok()) << member.status();
  Store& store = member->keeper->store();
  PutKeys(&store, 0, 2000);
  store.Flush();
  loop_.RunUntil([&] { return store.flushed_index() == store.applied_index(); });
  int damaged = 0;
  for (const auto& entry : std::filesystem::directory_iterator(directory_.path() + "/old/state.1/db")) {
    if (entry.path().extension() != ".sst" || entry.file_size() < 50'000) continue;
    std::fstream file(entry.path(), std::ios::binary | std::ios::in | std::ios::out);
    file.seekp(20'000);
    file << "damage";
    ++damaged;
  }
  ASSERT_EQ(damaged, 1);
  EXPECT_TRUE(absl::IsDataLoss(TakeFrom(member->keeper.get(), &loop_).status()));
}

TEST_F(BackupTest, RestoredMembersFormANewClusterWithAllKeysAndHigherRevisions) {
  MakeBackup(100);
  auto first = RestoreBackup(backup_, new_dir_ + ".a", PlanFor("a"), nullptr);
  auto second = RestoreBackup(backup_, new_dir_ + ".b", PlanFor("b"), nullptr);
  ASSERT_TRUE(first.ok()) << first.status();
  ASSERT_TRUE(second.ok()) << second.status();
  EXPECT_EQ(first->identity.cluster_id, second->identity.cluster_id);
  EXPECT_NE(first->identity.cluster_id, 0xc1u);
  EXPECT_NE(first->identity.member_id, second->identity.member_id);
  EXPECT_EQ(first->keys, 100u);

  auto a = Open(new_dir_ + ".a", first->identity);
  auto b = Open(new_dir_ + ".b", second->identity);
  ASSERT_TRUE(a.ok()) << a.status();
  ASSERT_TRUE(b.ok()) << b.status();
  const Store& store = a->keeper->store();
  EXPECT_EQ(store.key_count(), 100u);
  EXPECT_EQ(store.revision(), Revision(old_revision_.value() + kDefaultRevisionBump));
  EXPECT_EQ(store.compact_revision(), store.revision());
  EXPECT_EQ(store.cluster_id(), first->identity.cluster_id);
  EXPECT_EQ(store.Members().size(), 2u);
  EXPECT_EQ(store.configuration().voters.size(), 2u);
  EXPECT_EQ(store.configuration().IncarnationOf(first->identity.member_id), first->identity.incarnation_id);
  EXPECT_EQ(store.state_hash(), b->keeper->store().state_hash());
  EXPECT_EQ(store.configuration(), b->keeper->store().configuration());
  // The log goes on behind the state.
  EXPECT_EQ(a->log->LastIndex(), store.applied_index());
  EXPECT_EQ(a->log->FirstIndex(), store.applied_index() + 1);
  EXPECT_EQ(a->log->TermAt(store.applied_index()).value(), store.applied_term());
  EXPECT_EQ(a->log->initial_hard_state().commit, store.applied_index());
  PutKeys(&a->keeper->store(), 50, 60);
  EXPECT_EQ(store.key_count(), 110u);
}

// Shells add the slash, and who has made the directory stands in it.
TEST_F(BackupTest, ADirectoryMayBeNamedWithASlashAtItsEndOrByADot) {
  MakeBackup(5);
  std::filesystem::create_directories(new_dir_ + ".there");
  for (const std::string& name : {new_dir_ + "/", new_dir_ + ".there/", new_dir_ + ".a/./"}) {
    auto restored = RestoreBackup(backup_, name, PlanFor("a"), nullptr);
    ASSERT_TRUE(restored.ok()) << name << ": " << restored.status();
    EXPECT_TRUE(Open(name, restored->identity).ok()) << name;
  }
  std::filesystem::create_directories(new_dir_ + ".here");
  const std::filesystem::path before = std::filesystem::current_path();
  std::filesystem::current_path(new_dir_ + ".here");
  auto restored = RestoreBackup(backup_, ".", PlanFor("a"), nullptr);
  std::filesystem::current_path(before);
  ASSERT_TRUE(restored.ok()) << restored.status();
  EXPECT_TRUE(Open(new_dir_ + ".here", restored->identity).ok());
}

// It may be the root of a volume, which no directory can take the place of.
TEST_F(BackupTest, ADirectoryThatIsThereStaysTheSame) {
  MakeBackup(5);
  std::filesystem::create_directories(new_dir_ + "/restoring/raft");  // somebody ended an earlier try
  struct stat before{}, after{};
  ASSERT_EQ(stat(new_dir_.c_str(), &before), 0);
  auto restored = RestoreBackup(backup_, new_dir_, PlanFor("a"), nullptr);
  ASSERT_TRUE(restored.ok()) << restored.status();
  ASSERT_EQ(stat(new_dir_.c_str(), &after), 0);
  EXPECT_EQ(after.st_ino, before.st_ino);
  EXPECT_FALSE(std::filesystem::exists(new_dir_ + "/restoring"));
  auto a = Open(new_dir_, restored->identity);
  ASSERT_TRUE(a.ok()) << a.status();
  EXPECT_EQ(a->keeper->store().key_count(), 5u);
}

TEST_F(BackupTest, ANewVolumeIsEmptyAndNobodyElseReadsWhatIsRestoredIntoIt) {
  MakeBackup(5);
  std::filesystem::create_directories(new_dir_ + "/lost+found");
  ASSERT_EQ(chmod(new_dir_.c_str(), 0755), 0);
  mode_t while_building = 0;
  auto restored = RestoreBackup(backup_, new_dir_, PlanFor("a"), [&](uint64_t /*done*/, uint64_t /*total*/) {
    struct stat there{};
    EXPECT_EQ(stat(new_dir_.c_str(), &there), 0);
    while_building = there.st_mode & 0777;
  });
  ASSERT_TRUE(restored.ok()) << restored.status();
  EXPECT_EQ(while_building, 0700u);
  EXPECT_TRUE(std::filesystem::exists(new_dir_ + "/lost+found"));
  EXPECT_TRUE(Open(new_dir_, restored->identity).ok());
}

// It was killed after some of the parts had moved to their places.
TEST_F(BackupTest, ARestoreThatWasCutShortIsBegunAnew) {
  MakeBackup(5);
  std::filesystem::create_directories(new_dir_ + "/restoring/raft");
  std::filesystem::create_directories(new_dir_ + "/state.1/db");
  std::ofstream(new_dir_ + "/state.1/db/CURRENT") << "half";
  EXPECT_TRUE(absl::IsFailedPrecondition(Open(new_dir_, {0xc1, raft::NodeId(1), 7}).status()));
  // A try that ends at its plan changes nothing of that.
  EXPECT_TRUE(absl::IsInvalidArgument(RestoreBackup(backup_, new_dir_, PlanFor("c"), nullptr).status()));
  auto restored = RestoreBackup(backup_, new_dir_, PlanFor("a"), nullptr);
  ASSERT_TRUE(restored.ok()) << restored.status();
  auto a = Open(new_dir_, restored->identity);
  ASSERT_TRUE(a.ok()) << a.status();
  EXPECT_EQ(a->keeper->store().key_count(), 5u);
}

// Else a member would be started on nothing, and found a cluster of its own.
TEST_F(BackupTest, ARestoreThatWasCutShortStaysSoWhenTheNextOneFails) {
  MakeBackup(5);
  std::string bytes = ReadFile(backup_).value();
  bytes[bytes.size() / 2] ^= 1;
  std::ofstream(backup_, std::ios::binary) << bytes;
  const std::string within = new_dir_ + ".a", beside = new_dir_ + ".b";
  std::filesystem::create_directories(within + "/restoring/raft");
  std::filesystem::create_directories(beside + ".restoring/raft");
  for (const std::string& name : {within, beside}) {
    EXPECT_TRUE(absl::IsDataLoss(RestoreBackup(backup_, name, PlanFor("a"), nullptr).status())) << name;
    const absl::Status opened = Open(name, {0xc1, raft::NodeId(1), 7}).status();
    EXPECT_TRUE(absl::IsFailedPrecondition(opened)) << opened;
  }
  EXPECT_TRUE(std::filesystem::is_empty(within + "/restoring"));
  EXPECT_TRUE(std::filesystem::is_empty(beside + ".restoring"));
}

TEST_F(BackupTest, MembersRestoredByDifferentPlansAreOfDifferentClusters) {
  MakeBackup(5);
  std::vector<RestorePlan> plans(6, PlanFor("a"));
  plans[1].revision_bump += 1;
  plans[2].mark_compacted = false;
  plans[3].members[1].name = "c";
  plans[4].least_revision = 5;
  plans[5].token = "newer";
  std::set<uint64_t> clusters;
  for (const RestorePlan& plan : plans) {
    auto restored = RestoreBackup(backup_, absl::StrCat(new_dir_, clusters.size()), plan, nullptr);
    ASSERT_TRUE(restored.ok()) << restored.status();
    EXPECT_TRUE(clusters.insert(restored->identity.cluster_id).second);
  }
}

TEST_F(BackupTest, WhatRootRestoresBelongsToTheOwnerOfItsPlace) {
  constexpr uid_t kService = 1234;
  std::filesystem::create_directories(new_dir_);
  for (const std::string& place : {directory_.path(), new_dir_}) {
    if (geteuid() != 0 || chown(place.c_str(), kService, kService) != 0) {
      GTEST_SKIP() << "only root can try it";
    }
  }
  MakeBackup(5);
  for (const std::string& name : {new_dir_, new_dir_ + ".made"}) {
    auto restored = RestoreBackup(backup_, name, PlanFor("a"), nullptr);
    ASSERT_TRUE(restored.ok()) << restored.status();
    std::vector<std::filesystem::path> paths = {name};
    for (const auto& entry : std::filesystem::recursive_directory_iterator(name)) paths.push_back(entry);
    EXPECT_GT(paths.size(), 5u);
    for (const std::filesystem::path& path : paths) {
      struct stat there{};
      ASSERT_EQ(lstat(path.c_str(), &there), 0);
      EXPECT_EQ(there.st_uid, kService) << path;
      EXPECT_EQ(there.st_gid, kService) << path;
    }
  }
}

TEST_F(BackupTest, AMemberThatBeginsThereMeanwhileLosesNothing) {
  MakeBackup(5);
  const auto begin = [&](uint64_t, uint64_t) {
    std::filesystem::create_directories(new_dir_ + "/raft");
    std::ofstream(new_dir_ + "/identity") << "somebody";
  };
  EXPECT_FALSE(RestoreBackup(backup_, new_dir_, PlanFor("a"), begin).ok());
  EXPECT_EQ(ReadFile(new_dir_ + "/identity").value(), "somebody");
}

TEST_F(BackupTest, RestoreRefusesADirectoryInUseAndPlansThatAreNone) {
  MakeBackup(5);
  std::filesystem::create_directories(new_dir_);
  std::ofstream(new_dir_ + "/something") << "x";
  const absl::Status in_use = RestoreBackup(backup_, new_dir_, PlanFor("a"), nullptr).status();
  EXPECT_TRUE(absl::IsFailedPrecondition(in_use)) << in_use;
  EXPECT_THAT(std::string(in_use.message()), HasSubstr("a directory that does not exist or is empty"));
  std::filesystem::remove_all(new_dir_);
  EXPECT_TRUE(absl::IsInvalidArgument(RestoreBackup(backup_, new_dir_, PlanFor("c"), nullptr).status()));
  RestorePlan twice = PlanFor("a");
  twice.members[1].peer_urls = twice.members[0].peer_urls;
  EXPECT_TRUE(absl::IsInvalidArgument(RestoreBackup(backup_, new_dir_, twice, nullptr).status()));
  EXPECT_FALSE(std::filesystem::exists(new_dir_));
}

TEST_F(BackupTest, ADamagedBackupLeavesNothingBehind) {
  MakeBackup(5);
  std::string bytes = ReadFile(backup_).value();
  bytes[bytes.size() / 2] ^= 1;
  std::ofstream(backup_, std::ios::binary) << bytes;
  EXPECT_TRUE(absl::IsDataLoss(RestoreBackup(backup_, new_dir_, PlanFor("a"), nullptr).status()));
  EXPECT_FALSE(std::filesystem::exists(new_dir_));
  EXPECT_FALSE(std::filesystem::exists(new_dir_ + ".restoring"));
}

TEST_F(BackupTest, ASurvivorBecomesANewClusterWithAllThatItsLogHolds) {
  const std::string old_dir = directory_.path() + "/survivor";
  {
    auto member = Open(old_dir, {0xc1, raft::NodeId(1), 7});
    ASSERT_TRUE(member.ok()) << member.status();
    LogWrite write;
    write.hard_state = raft::HardState{raft::Term(1), raft::NodeId(1), raft::LogIndex(0)};
    write.entries = {FoundingEntry()};
    for (uint64_t i = 2; i <= 30; ++i) write.entries.push_back(PutEntry(i, absl::StrCat("key", i), "v"));
    Outcome outcome;
    member->keeper->store().Apply(std::span(write.entries).first(10), &outcome);
    ASSERT_TRUE(member->keeper->store().Commit().ok());
    bool done = false;
    member->log->Append(std::move(write), [&](const absl::Status& status) { done = status.ok(); });
    loop_.RunUntil([&] { return done; });
  }
  std::vector<std::string> doings;
  uint64_t last_done = 0, last_total = 0;
  auto restored = RestoreSurvivor(old_dir, new_dir_ + "/", PlanFor("a"),
                                  [&](std::string_view doing, uint64_t done, uint64_t total) {
                                    if (doings.empty() || doings.back() != doing) {
                                      EXPECT_EQ(last_done, last_total);
                                      last_done = 0;
                                      doings.emplace_back(doing);
                                    }
                                    EXPECT_GE(done, last_done);
                                    last_done = done;
                                    last_total = total;
                                  });
  ASSERT_TRUE(restored.ok()) << restored.status();
  EXPECT_THAT(doings, ElementsAre("copying the log", "copying the state", "replaying the log"));
  EXPECT_EQ(last_done, last_total);
  EXPECT_EQ(restored->keys, 29u);
  auto a = Open(new_dir_, restored->identity);
  ASSERT_TRUE(a.ok()) << a.status();
  EXPECT_EQ(a->keeper->store().key_count(), 29u);
  EXPECT_EQ(a->log->LastIndex(), raft::LogIndex(30));
  a = absl::CancelledError();
  auto old = Open(old_dir, {0xc1, raft::NodeId(1), 7});
  ASSERT_TRUE(old.ok()) << old.status();
  EXPECT_EQ(old->keeper->store().applied_index(), raft::LogIndex(10));
}

}  // namespace
}  // namespace cairn::storage
