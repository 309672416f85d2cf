#include "storage/recovery/verify.h"

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "rocksdb/db.h"
#include "storage/disk/file_util.h"
#include "storage/disk/log_record.h"
#include "storage/disk/member_storage.h"
#include "storage/mvcc/state_record.h"
#include "storage/tables/consul/consul_rules.h"
#include "tests/unit/storage/disk/keeper_test_util.h"
#include "tests/unit/storage/disk/manual_loop.h"
#include "tests/unit/storage/disk/storage_test_util.h"

namespace cairn::storage {
namespace {

namespace fs = std::filesystem;
using testing::AllOf;
using testing::HasSubstr;

class VerifyTest : public testing::Test {
 protected:
  VerifyTest() {
    auto member = Open();
    EXPECT_TRUE(member.ok()) << member.status();
    LogWrite write;
    write.hard_state = raft::HardState{raft::Term(2), raft::NodeId(1), raft::LogIndex(60)};
    write.entries.push_back(FoundingEntry());
    uint64_t index = 2;
    for (; index <= 40; ++index) {
      write.entries.push_back(PutEntry(index, absl::StrCat("key", index % 10), std::string(50, 'v')));
    }
    write.entries.push_back(DeleteEntry(index++, "key3"));
    write.entries.push_back(CompactEntry(index++, 20));
    for (; index <= 60; ++index) {
      write.entries.push_back(PutEntry(index, absl::StrCat("key", index % 10), std::string(50, 'w')));
    }
    Outcome outcome;
    member->keeper->store().Apply(write.entries, &outcome);
    EXPECT_TRUE(member->keeper->store().Commit().ok());
    bool done = false;
    member->log->Append(std::move(write), [&](const absl::Status& status) { done = status.ok(); });
    loop_.RunUntil([&] { return done; });
  }

  absl::StatusOr<MemberStorage> Open() {
    MemberStorageOptions options;
    options.path = path_;
    options.identity = {0xc1, raft::NodeId(1), 7};
    options.log.post = loop_.post();
    options.keeper.engine.post = loop_.post();
    options.keeper.offload = OffloadTo(&loop_);
    return OpenMemberStorage(std::move(options));
  }

  static raft::Entry DeleteEntry(uint64_t index, const std::string& key) {
    internal::CommandBatch batch;
    batch.add_commands()->mutable_delete_range()->set_key(key);
    return MakeEntry(index, 1, batch.SerializeAsString());
  }
  static raft::Entry CompactEntry(uint64_t index, int64_t revision) {
    internal::CommandBatch batch;
    batch.add_commands()->mutable_compact()->set_revision(revision);
    return MakeEntry(index, 1, batch.SerializeAsString());
  }

  void Append(LogWrite write) {
    const auto member = Open();
    ASSERT_TRUE(member.ok()) << member.status();
    bool done = false;
    member->log->Append(std::move(write), [&](const absl::Status& status) { done = status.ok(); });
    loop_.RunUntil([&] { return done; });
  }

  // The only file of that kind that holds data.
  std::string FileWithData(const std::string& directory, const std::string& extension) {
    std::string path;
    for (const auto& entry : fs::directory_iterator(path_ + "/" + directory)) {
      if (entry.path().extension() != extension) continue;
      if (path.empty() || entry.file_size() > fs::file_size(path)) path = entry.path().string();
    }
    return path;
  }

  // Changes one byte in the middle of it.
  void Damage(const std::string& directory, const std::string& extension) {
    const std::string path = FileWithData(directory, extension);
    ASSERT_NE(path, "");
    std::string bytes = ReadFile(path).value();
    bytes[bytes.size() / 3] ^= 1;
    std::ofstream(path, std::ios::binary) << bytes;
  }

  // Opens a database of the directory by itself.
  void Edit(const std::string& database, const std::string& family,
            const std::function<void(rocksdb::DB*, rocksdb::ColumnFamilyHandle*)>& edit) {
    std::vector<std::string> names;
    ASSERT_TRUE(rocksdb::DB::ListColumnFamilies(rocksdb::DBOptions(), path_ + database, &names).ok());
    std::vector<rocksdb::ColumnFamilyDescriptor> descriptors;
    for (const std::string& name : names) descriptors.emplace_back(name, rocksdb::ColumnFamilyOptions());
    std::vector<rocksdb::ColumnFamilyHandle*> handles;
    rocksdb::DB* db = nullptr;
    ASSERT_TRUE(rocksdb::DB::Open(rocksdb::DBOptions(), path_ + database, descriptors, &handles, &db).ok());
    for (size_t i = 0; i < names.size(); ++i) {
      if (names[i] == family) edit(db, handles[i]);
    }
    for (auto* handle : handles) db->DestroyColumnFamilyHandle(handle);
    delete db;
  }

  std::string FirstFinding() {
    const auto report = VerifyDataDir(path_, nullptr);
    EXPECT_TRUE(report.ok()) << report.status();
    if (!report.ok() || report->findings.empty()) return "nothing";
    EXPECT_FALSE(report->good());
    return report->findings.front().part + ": " + report->findings.front().what;
  }

  TempDir directory_;
  const std::string path_ = directory_.path() + "/data";
  ManualLoop loop_;
};

TEST_F(VerifyTest, AHealthyDirectoryHasNoFindings) {
  const auto report = VerifyDataDir(path_, nullptr);
  ASSERT_TRUE(report.ok()) << report.status();
  for (const Finding& finding : report->findings) ADD_FAILURE() << finding.part << ": " << finding.what;
  EXPECT_EQ(report->log_entries, 60u);
  EXPECT_EQ(report->unapplied_entries, 0u);
  EXPECT_EQ(report->keys, 10u);
  EXPECT_GT(report->events, 50u);
  EXPECT_EQ(report->identity.incarnation_id, 7u);
  EXPECT_TRUE(Open().ok());
}

TEST_F(VerifyTest, AKeyMayBeNamedLikeARecordOfTheServers) {
  internal::CommandBatch batch;
  internal::ConsulCommand command;
  internal::ConsulOp* set = command.mutable_txn()->add_ops();
  set->set_verb(internal::CONSUL_VERB_SET);
  set->set_key("a");
  set->set_flags(1);  // they stand under "kka" in the system space
  *batch.add_commands() = CommandOf(command);
  const std::vector<raft::Entry> entries = {MakeEntry(61, 1, batch.SerializeAsString()),
                                            PutEntry(62, "kka", "v")};
  LogWrite write;
  write.entries = entries;
  Append(std::move(write));
  {
    const auto member = Open();
    ASSERT_TRUE(member.ok()) << member.status();
    Outcome outcome;
    member->keeper->store().Apply(entries, &outcome);
    ASSERT_TRUE(member->keeper->store().Commit().ok());
    ASSERT_GT(member->keeper->store().system_key_count(), 0u);
  }
  const auto report = VerifyDataDir(path_, nullptr);
  ASSERT_TRUE(report.ok()) << report.status();
  for (const Finding& finding : report->findings) ADD_FAILURE() << finding.part << ": " << finding.what;
}

TEST_F(VerifyTest, ADirectoryInUseOrWithoutAMemberIsRefused) {
  const auto member = Open();
  ASSERT_TRUE(member.ok());
  EXPECT_TRUE(absl::IsFailedPrecondition(VerifyDataDir(path_, nullptr).status()));
  EXPECT_TRUE(absl::IsNotFound(VerifyDataDir(directory_.path() + "/none", nullptr).status()));
}

TEST_F(VerifyTest, AChangedByteInTheLogIsFound) {
  Damage("raft", ".log");
  EXPECT_THAT(FirstFinding(), HasSubstr("log: "));
}

// What a power cut leaves of a write that was never acknowledged is no damage.
TEST_F(VerifyTest, ATornEndIsForTheNextStartToCutOff) {
  LogWrite write;
  write.entries.push_back(PutEntry(61, "never acknowledged", std::string(4000, 'x')));
  Append(std::move(write));
  const std::string log = FileWithData("raft", ".log");
  std::string bytes = ReadFile(log).value();
  bytes.replace(bytes.size() / 512 * 512 - 1024, 512, 512, '\0');
  std::ofstream(log, std::ios::binary) << bytes;
  for (const absl::Status& status : {VerifyDataDir(path_, nullptr).status(), SurveyDataDir(path_).status()}) {
    EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
    EXPECT_THAT(std::string(status.message()), HasSubstr("start the member once"));
  }
  EXPECT_TRUE(Open().ok());
  const auto report = VerifyDataDir(path_, nullptr);
  ASSERT_TRUE(report.ok()) << report.status();
  EXPECT_TRUE(report->good());
  EXPECT_EQ(report->log_entries, 60u);
}

TEST_F(VerifyTest, ADamagedEndOfTheListOfFilesIsForTheNextStartToCutOff) {
  std::string name = ReadFile(path_ + "/state.1/db/CURRENT").value();
  name.pop_back();
  const std::string manifest = absl::StrCat(path_, "/state.1/db/", name);
  std::string bytes = ReadFile(manifest).value();
  bytes.back() ^= 1;
  std::ofstream(manifest, std::ios::binary) << bytes;
  const absl::Status status = VerifyDataDir(path_, nullptr).status();
  EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
  EXPECT_THAT(std::string(status.message()), HasSubstr("start the member once"));
}

TEST_F(VerifyTest, AChangedByteInATableIsFound) {
  Damage("state.1/db", ".sst");
  EXPECT_NE(FirstFinding(), "nothing");
}

TEST_F(VerifyTest, AStartThatMeetsADamagedTableSaysWhatToDo) {
  for (const auto& entry : fs::directory_iterator(path_ + "/state.1/db")) {
    if (entry.path().extension() != ".sst") continue;
    std::string bytes = ReadFile(entry.path().string()).value();
    bytes[20] ^= 1;  // in its first block
    std::ofstream(entry.path(), std::ios::binary) << bytes;
  }
  const absl::Status status = Open().status();
  EXPECT_TRUE(absl::IsDataLoss(status)) << status;
  EXPECT_THAT(std::string(status.message()),
              AllOf(HasSubstr("The state is damaged"), HasSubstr("cairn member replace")));
}

TEST_F(VerifyTest, ADamagedIdentityIsFound) {
  std::string text = ReadFile(path_ + "/identity").value();
  text[text.find("member_id: ") + 11] = 'b';
  std::ofstream(path_ + "/identity") << text;
  EXPECT_THAT(FirstFinding(), AllOf(HasSubstr("identity: "), HasSubstr("cairn member replace")));
}

TEST_F(VerifyTest, CommittedEntriesThatTheStateLacksAreCounted) {
  LogWrite write;
  write.hard_state = raft::HardState{raft::Term(2), raft::NodeId(1), raft::LogIndex(62)};
  for (uint64_t index = 61; index <= 63; ++index) write.entries.push_back(PutEntry(index, "late", "v"));
  Append(std::move(write));
  const auto report = VerifyDataDir(path_, nullptr);
  ASSERT_TRUE(report.ok()) << report.status();
  EXPECT_TRUE(report->good());
  EXPECT_EQ(report->log_entries, 63u);
  EXPECT_EQ(report->unapplied_entries, 2u);
  EXPECT_EQ(report->keys, 10u);
}

TEST_F(VerifyTest, AMissingEntryOfTheLogIsFound) {
  Edit("/raft", "log", [](rocksdb::DB* db, rocksdb::ColumnFamilyHandle* log) {
    const LogKey key = EncodeLogKey(raft::LogIndex(30));
    ASSERT_TRUE(db->Delete({}, log, rocksdb::Slice(key.data(), key.size())).ok());
  });
  EXPECT_THAT(FirstFinding(), HasSubstr("log: "));
}

TEST_F(VerifyTest, AMissingEventIsFoundByItsSuccessor) {
  Edit("/state.1/db", "events", [](rocksdb::DB* db, rocksdb::ColumnFamilyHandle* events) {
    const std::unique_ptr<rocksdb::Iterator> at(db->NewIterator({}, events));
    at->SeekToFirst();
    for (int i = 0; i < 30; ++i) at->Next();
    rocksdb::WriteOptions write;
    write.disableWAL = true;
    ASSERT_TRUE(db->Delete(write, events, at->key()).ok());
    ASSERT_TRUE(db->Flush(rocksdb::FlushOptions(), events).ok());
  });
  EXPECT_THAT(FirstFinding(), HasSubstr("events: "));
}

// A flush may catch a write half-way, and the log brings it again.
TEST_F(VerifyTest, AnEventBehindTheStateIsNoReasonNotToStart) {
  Edit("/state.1/db", "meta", [](rocksdb::DB* db, rocksdb::ColumnFamilyHandle* meta) {
    const std::string key(kStateKey);
    std::string bytes;
    ASSERT_TRUE(db->Get(rocksdb::ReadOptions(), meta, key, &bytes).ok());
    StateRecord state;
    ASSERT_TRUE(DecodeStateRecord(bytes, &state).ok());
    --state.applied_index;
    --state.revision;
    rocksdb::WriteOptions write;
    write.disableWAL = true;
    ASSERT_TRUE(db->Put(write, meta, key, EncodeStateRecord(state)).ok());
    ASSERT_TRUE(db->Flush(rocksdb::FlushOptions(), meta).ok());
  });
  const auto report = VerifyDataDir(path_, nullptr);
  ASSERT_TRUE(report.ok()) << report.status();
  ASSERT_EQ(report->findings.size(), 1u);
  EXPECT_EQ(report->findings[0].part, "events");
  EXPECT_TRUE(report->good());
}

TEST_F(VerifyTest, ALogThatBeginsBehindTheStateIsFoundAndNotSurveyed) {
  Append(MakeReset(100, 1, "state.1"));
  EXPECT_THAT(FirstFinding(),
              HasSubstr("state: the state has applied up to entry 60, the log begins only at 101"));
  EXPECT_TRUE(absl::IsDataLoss(SurveyDataDir(path_).status()));
}

TEST_F(VerifyTest, ADamagedCheckpointIsNoReasonNotToStart) {
  std::ofstream(path_ + "/state.1/index/index-0000000000000001-0000000000000001") << "rubbish";
  const auto report = VerifyDataDir(path_, nullptr);
  ASSERT_TRUE(report.ok());
  ASSERT_EQ(report->findings.size(), 1u);
  EXPECT_EQ(report->findings[0].part, "checkpoints");
  EXPECT_TRUE(report->good());
}

TEST_F(VerifyTest, ADirectoryThatTheClusterHasRefusedIsFound) {
  ASSERT_TRUE(Open()->directory->MarkOutdated("an older copy").ok());
  EXPECT_THAT(FirstFinding(), AllOf(HasSubstr("identity: "), HasSubstr("an older copy")));
  const auto survey = SurveyDataDir(path_);
  ASSERT_TRUE(survey.ok()) << survey.status();
  EXPECT_TRUE(absl::IsFailedPrecondition(survey->refused)) << survey->refused;
}

TEST_F(VerifyTest, TheSurveySaysHowFarTheMemberCame) {
  const auto survey = SurveyDataDir(path_);
  ASSERT_TRUE(survey.ok()) << survey.status();
  EXPECT_TRUE(survey->refused.ok()) << survey->refused;
  EXPECT_EQ(survey->hard_state.term, raft::Term(2));
  EXPECT_EQ(survey->hard_state.commit, raft::LogIndex(60));
  EXPECT_EQ(survey->first_index, raft::LogIndex(1));
  EXPECT_EQ(survey->last_index, raft::LogIndex(60));
  EXPECT_EQ(survey->last_term, raft::Term(1));
  EXPECT_EQ(survey->applied_index, raft::LogIndex(60));
  EXPECT_EQ(survey->cluster_id, 0xc1u);
  ASSERT_EQ(survey->members.size(), 1u);
  const auto member = Open();
  ASSERT_TRUE(member.ok());
  EXPECT_EQ(survey->state_hash, member->keeper->store().state_hash());
  EXPECT_EQ(survey->revision, member->keeper->store().revision());
}

}  // namespace
}  // namespace cairn::storage
