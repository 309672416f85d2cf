// States whose column families disagree, as a torn flush of RocksDB 7.8 leaves them.
#include <atomic>
#include <fstream>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/disk/file_snapshot.h"
#include "storage/disk/member_storage.h"
#include "storage/disk/snapshot_meta.h"
#include "storage/recovery/backup_file.h"
#include "storage/recovery/restore.h"
#include "storage/recovery/verify.h"
#include "tests/unit/storage/disk/keeper_test_util.h"
#include "tests/unit/storage/disk/manual_loop.h"
#include "tests/unit/storage/disk/storage_test_util.h"

namespace cairn::storage {
namespace {

class TornStateTest : public testing::Test {
 protected:
  // The state has two keys and the lease 7, at revision 3.
  TornStateTest() {
    Commit({FoundingEntry(), PutEntry(2, "a", "1"), GrantEntry(3, 7), PutEntry(4, "b", "1")});
  }

  static raft::Entry GrantEntry(uint64_t index, int64_t id) {
    internal::CommandBatch batch;
    internal::LeaseGrant* grant = batch.add_commands()->mutable_lease_grant();
    grant->set_id(id);
    grant->set_ttl_s(60);
    return MakeEntry(index, 1, batch.SerializeAsString());
  }

  absl::StatusOr<MemberStorage> Open(const std::string& path, const Identity& identity) {
    MemberStorageOptions options;
    options.path = path;
    options.identity = identity;
    options.log.post = loop_.post();
    options.keeper.engine.post = loop_.post();
    options.keeper.offload = OffloadTo(&loop_);
    options.keeper.new_snapshot_id = [] { return uint64_t{1}; };
    return OpenMemberStorage(std::move(options));
  }
  absl::StatusOr<MemberStorage> Open() { return Open(path_, {0xc1, raft::NodeId(1), 7}); }

  void Commit(const std::vector<raft::Entry>& entries) {
    const auto member = Open();
    ASSERT_TRUE(member.ok()) << member.status();
    LogWrite write;
    write.hard_state = raft::HardState{raft::Term(1), raft::NodeId(1), entries.back().index};
    write.entries = entries;
    bool done = false;
    member->log->Append(std::move(write), [&](const absl::Status&) { done = true; });
    loop_.RunUntil([&] { return done; });
    Outcome outcome;
    member->keeper->store().Apply(entries, &outcome);
    ASSERT_TRUE(member->keeper->store().Commit().ok());
  }

  std::unique_ptr<RocksDbStateEngine> OpenEngine() {
    RocksDbStateEngineOptions options;
    options.path = path_ + "/state.1/db";
    options.post = loop_.post();
    return RocksDbStateEngine::Open(std::move(options)).value();
  }

  using Rows = std::vector<std::pair<std::string, std::string>>;
  Rows ReadRows(Family family) {
    const auto engine = OpenEngine();
    Rows rows;
    for (auto at = engine->Scan(family, {}, {}); at->Valid(); at->Next())
      rows.emplace_back(at->key(), at->value());
    return rows;
  }

  // Commits the entry, but leaves one family as it was.
  void CommitWithout(Family family, const raft::Entry& entry) {
    const Rows before = ReadRows(family);
    Commit({entry});
    const Rows after = ReadRows(family);
    const auto engine = OpenEngine();
    const auto batch = engine->NewBatch();
    for (const auto& [key, value] : after) batch->Delete(family, key);
    for (const auto& [key, value] : before) batch->Put(family, key, value);
    ASSERT_TRUE(engine->Write(*batch).ok());
  }

  // An older build leaves the record `families` as it was.
  void RunOlderBuild(const std::function<void()>& writes) {
    std::string record;
    ASSERT_TRUE(OpenEngine()->Get(Family::kMeta, "families", ReadTier::kAll, &record).ok());
    writes();
    const auto engine = OpenEngine();
    const auto batch = engine->NewBatch();
    batch->Put(Family::kMeta, "families", record);
    ASSERT_TRUE(engine->Write(*batch).ok());
  }

  // Makes the backup without a store, which would refuse some of these states.
  absl::StatusOr<Restored> BackUpAndRestore() {
    const std::string copy = directory_.path() + "/copy";
    const std::string backup = directory_.path() + "/backup";
    SnapshotManifest manifest;
    manifest.id = 1;
    {
      const auto engine = OpenEngine();
      EXPECT_TRUE(engine->CopyTo(copy).ok() && DescribeState(*engine, &manifest).ok());
    }
    ChecksumCache checksums;
    const std::atomic<bool> ending{false};
    manifest.files = DescribeFiles(rocksdb::Env::Default(), copy, &checksums, ending).value();
    BackupReader reader(
        std::make_shared<FileSnapshotSource>(manifest, copy, rocksdb::Env::Default(), nullptr));
    std::ofstream file(backup, std::ios::binary);
    while (reader.remaining_bytes() > 0) file << reader.Next(1 << 20).value();
    file.close();
    return RestoreBackup(backup, restored_, plan_, nullptr);
  }

  void ExpectRefusalEverywhere(const std::string& reason) {
    const auto report = VerifyDataDir(path_, nullptr);
    ASSERT_TRUE(report.ok()) << report.status();
    ASSERT_FALSE(report->good());
    EXPECT_THAT(report->findings.back().what, testing::HasSubstr(reason));
    const std::pair<absl::Status, std::string> refusals[] = {
        {Open().status(), "cairn member replace"},
        {RestoreSurvivor(path_, restored_, plan_, nullptr).status(), "another survivor"},
        {BackUpAndRestore().status(), "another backup"}};
    for (const auto& [status, next_step] : refusals) {
      EXPECT_TRUE(absl::IsDataLoss(status)) << status;
      EXPECT_THAT(std::string(status.message()),
                  testing::AllOf(testing::HasSubstr(reason), testing::HasSubstr(next_step)));
    }
  }

  TempDir directory_{MemoryDirectory()};
  const std::string path_ = directory_.path() + "/data";
  const std::string restored_ = directory_.path() + "/restored";
  const RestorePlan plan_ = {.name = "a", .members = {{"a", {"http://127.0.0.1:2380"}}}, .token = "new"};
  ManualLoop loop_;
};

TEST_F(TornStateTest, EventsBehindTheStateAreRefused) {
  CommitWithout(Family::kEvents, PutEntry(5, "a", "2"));
  ExpectRefusalEverywhere("the newest event, of revision 4, is missing");
}

TEST_F(TornStateTest, LeasesBehindTheStateAreRefused) {
  CommitWithout(Family::kLease, GrantEntry(5, 8));
  ExpectRefusalEverywhere("the leases are not those of entry 5");
}

TEST_F(TornStateTest, EventsAheadOfTheStateDoNotBecomeKeys) {
  CommitWithout(Family::kMeta, PutEntry(5, "ahead", "1"));
  EXPECT_EQ(Open().value().keeper->store().key_count(), 2u);
  const auto report = VerifyDataDir(path_, nullptr).value();
  EXPECT_TRUE(report.good());
  EXPECT_EQ(report.findings.size(), 1u);
  const absl::StatusOr<Restored> restored = BackUpAndRestore();
  ASSERT_TRUE(restored.ok()) << restored.status();
  EXPECT_EQ(Open(restored_, restored->identity).value().keeper->store().key_count(), 2u);
  EXPECT_THAT(VerifyDataDir(restored_, nullptr).value().findings, testing::IsEmpty());
}

TEST_F(TornStateTest, TheRecordThatAnOlderBuildLeftIsIgnoredAndThenRenewed) {
  RunOlderBuild([this] { Commit({GrantEntry(5, 8), PutEntry(6, "a", "2")}); });
  EXPECT_THAT(VerifyDataDir(path_, nullptr).value().findings, testing::IsEmpty());
  CommitWithout(Family::kLease, GrantEntry(7, 9));
  ExpectRefusalEverywhere("the leases are not those of entry 7");
}

TEST_F(TornStateTest, VerifyNotesTheEventsThatAnOlderBuildLost) {
  RunOlderBuild([this] { CommitWithout(Family::kEvents, PutEntry(5, "a", "2")); });
  const auto report = VerifyDataDir(path_, nullptr).value();
  ASSERT_EQ(report.findings.size(), 1u);
  EXPECT_THAT(report.findings[0].what,
              testing::HasSubstr("at revision 4, but its newest event has revision 3"));
}

}  // namespace
}  // namespace cairn::storage
