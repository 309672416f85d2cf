// Imports and exports of states that a running etcd or cairn shows only by chance.
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/auth/auth_rules.h"
#include "storage/mvcc/wire.h"
#include "tests/unit/storage/recovery/etcd_file_builder.h"

namespace cairn::storage {
namespace {

using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;

// Returns "KEY@MOD_REVISION/LEASE" of each key at a revision, or "refused".
std::string KeysAt(Store& store, int64_t revision) {
  etcdserverpb::RangeRequest request;
  request.set_key(std::string(1, '\0'));
  request.set_range_end(std::string(1, '\0'));
  request.set_revision(revision);
  const std::unique_ptr<ReadRun> run = store.StartRange(request);
  while (run->Resume(absl::Seconds(1), [] {}) != ReadRun::Step::kDone) {
  }
  const Result result = run->TakeResult();
  etcdserverpb::RangeResponse response;
  if (result.error != ClientError::kOk || !response.ParseFromString(result.body)) return "refused";
  std::string keys;
  for (const mvccpb::KeyValue& kv : response.kvs()) {
    absl::StrAppend(&keys, keys.empty() ? "" : " ", kv.key(), "@", kv.mod_revision(), "/", kv.lease());
  }
  return keys;
}

std::string RefusalOf(const EtcdFileBuilder& file) {
  const absl::Status status = ImportedState::From(BoltBytes(file.buckets)).status();
  EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
  return std::string(status.message());
}

TEST(EtcdImportTest, AnUnfinishedCompactionCounts) {
  EtcdFileBuilder file;
  file.Delete(3, "lone");
  file.Put(4, "a", 2, 2);
  file.Put(5, "b", 5, 1);
  file.Put(6, "a", 2, 3);
  file.Delete(7, "b");
  file.Put(8, "b", 8, 1);
  file.Mark(etcd::kFinishedCompactRow, 3);
  file.Mark(etcd::kScheduledCompactRow, 7);
  const auto state = ImportedState::From(BoltBytes(file.buckets)).value();
  EXPECT_EQ(KeysAt(*state->store, 6), "refused");
  EXPECT_EQ(KeysAt(*state->store, 7), "a@6/0");
  EXPECT_EQ(KeysAt(*state->store, 8), "a@6/0 b@8/0");
  for (int slice = 0; slice < 10; ++slice) state->store->DoBackgroundWork(absl::Seconds(1));
  EXPECT_EQ(state->store->physically_compacted_revision(), Revision(7));
}

TEST(EtcdImportTest, ACompactionOfTheLastRowKeepsTheRevision) {
  EtcdFileBuilder file;
  file.Put(2, "a", 2, 1);
  file.Mark(etcd::kScheduledCompactRow, 9);
  EXPECT_EQ(ImportedState::From(BoltBytes(file.buckets)).value()->store->revision(), Revision(9));
}

TEST(EtcdImportTest, TheRowOfARevisionBumpAddsNoKey) {
  EtcdFileBuilder file;
  file.Put(2, "a", 2, 1);
  file.buckets["key"][file.NextKey(1002, /*is_tombstone=*/false)] = "";
  const auto state = ImportedState::From(BoltBytes(file.buckets)).value();
  EXPECT_EQ(state->store->revision(), Revision(1002));
  EXPECT_EQ(KeysAt(*state->store, 1002), "a@2/0");
}

TEST(EtcdImportTest, AKeyWhoseLeaseIsGoneStaysWithAWarning) {
  EtcdFileBuilder file;
  file.Lease(5, 60);
  file.Put(2, "leased", 2, 1, /*lease=*/6);
  file.Put(3, "leased", 2, 2, /*lease=*/5);
  file.Put(4, "orphan", 4, 1, /*lease=*/7);
  const auto state = ImportedState::From(BoltBytes(file.buckets)).value();
  EXPECT_EQ(KeysAt(*state->store, 2), "leased@2/6");
  EXPECT_EQ(KeysAt(*state->store, 4), "leased@3/5 orphan@4/0");
  EXPECT_THAT(state->contents.warnings.back(), HasSubstr("without a lease: \"orphan\"."));
}

TEST(EtcdImportTest, ANewerEtcdIsRefused) {
  EtcdFileBuilder file;
  for (const char* version : {"", "3.6.0", "3.7.0"}) {
    file.buckets["meta"]["storageVersion"] = version;
    EXPECT_TRUE(ImportedState::From(BoltBytes(file.buckets)).ok()) << version;
  }
  file.buckets["meta"]["storageVersion"] = "3.10.0";
  EXPECT_THAT(RefusalOf(file), HasSubstr("comes from etcd 3.10, and this cairn reads up to etcd 3.7"));
}

TEST(EtcdImportTest, AnotherProgramsFileIsRefused) {
  EtcdFileBuilder file;
  file.buckets = {{"logs", {}}};
  EXPECT_THAT(RefusalOf(file), HasSubstr("without etcd's buckets"));
}

TEST(EtcdImportTest, UsersAndRolesBeyondTheLimitsAreNamed) {
  EtcdFileBuilder file;
  for (size_t i = 0; i < kMaxUsers; ++i) file.User(std::to_string(i), "full");
  for (size_t i = 1; i < kMaxRoles; ++i) file.Role(std::to_string(i), 0);
  file.Role("full", kMaxRightsOfRole);
  EXPECT_TRUE(ImportedState::From(BoltBytes(file.buckets)).ok());
  file.User("caf\xe9", "full");
  file.Role("wide", kMaxRightsOfRole + 1);
  EXPECT_THAT(RefusalOf(file),
              AllOf(HasSubstr("10001 users"), HasSubstr("10001 roles"), HasSubstr("user \"caf\\xe9\""),
                    HasSubstr("role \"wide\" has 1001 permissions")));
  EXPECT_EQ(
      ImportedState::From(BoltBytes(file.buckets), /*keep_auth=*/false).value()->store->auth().user_count(),
      0u);
}

TEST(EtcdImportTest, APermissionNeverGrantsMoreThanInEtcd) {
  internal::EtcdRoleRow role;
  role.set_name("app");
  const auto add = [&role](authpb::Permission::Type type, const char* key, const char* end) {
    authpb::Permission& permission = *role.add_permissions();
    permission.set_permtype(type);
    permission.set_key(key);
    permission.set_range_end(end);
  };
  add(authpb::Permission::READ, "a", "");
  add(authpb::Permission::READ, "a", "b");
  add(authpb::Permission::WRITE, "a", "b");
  add(authpb::Permission::READ, "a", "");
  EtcdFileBuilder file;
  file.buckets["authRoles"]["app"] = role.SerializeAsString();
  const auto state = ImportedState::From(BoltBytes(file.buckets)).value();
  const auto& united = state->store->auth().FindRole("app")->permissions();
  ASSERT_EQ(united.size(), 2) << "one revocation must remove a range";
  EXPECT_EQ(united[0].permtype(), authpb::Permission::READ);
  EXPECT_EQ(united[1].permtype(), authpb::Permission::READWRITE);

  add(authpb::Permission::READ, "", "z");
  file.buckets["authRoles"]["app"] = role.SerializeAsString();
  EXPECT_THAT(RefusalOf(file), HasSubstr("role \"app\" has a permission with an empty key"));
}

// etcd would take the first put after a tombstone for version 1.
TEST(EtcdExportTest, CompactedEventsThatAreStillStoredAreLeftOut) {
  EtcdFileBuilder file;
  file.Delete(3, "again");
  file.Put(6, "again", 4, 3);
  file.Put(7, "old", 7, 1);
  file.Put(8, "old", 7, 2);
  file.Put(9, "gone", 9, 1);
  file.Delete(10, "gone");
  file.Put(11, "old", 7, 3);
  file.Mark(etcd::kScheduledCompactRow, 10);
  const std::string bytes = Exported(ImportedState::From(BoltBytes(file.buckets)).value()).value();
  const BoltBuckets buckets = BoltScratch().Read(bytes).value();
  std::vector<int64_t> revisions;
  for (const auto& [key, value] : buckets.at("key"))
    revisions.push_back(static_cast<int64_t>(LoadBig64(key.data())));
  EXPECT_THAT(revisions, ElementsAre(6, 8, 10, 11));
}

TEST(EtcdExportTest, ADamagedEventEndsTheExport) {
  EtcdFileBuilder file;
  file.Put(2, "a", 2, 1);
  const auto state = ImportedState::From(BoltBytes(file.buckets)).value();
  state->disk.Fill(Family::kEvents, View(EncodeEventKey({Revision(2), 0})), std::string(40, 'x'));
  EXPECT_TRUE(absl::IsDataLoss(Exported(state).status()));
}

TEST(EtcdExportTest, TheBucketOfANewerCairnIsRefused) {
  EtcdFileBuilder file;
  const std::string bytes = Exported(ImportedState::From(BoltBytes(file.buckets)).value()).value();
  file.buckets = BoltScratch().Read(bytes).value();
  EXPECT_TRUE(ImportedState::From(BoltBytes(file.buckets)).value()->contents.from_cairn);
  file.buckets["key"][file.NextKey(1000, /*is_tombstone=*/false)] = "";
  EXPECT_TRUE(ImportedState::From(BoltBytes(file.buckets)).value()->contents.from_cairn) << "after a bump";
  std::string& seal = file.buckets["cairn"]["seal"];
  StoreLittle32(seal.data() + 4, NumberOf(kNewestLevel) + 1);
  EXPECT_THAT(RefusalOf(file), HasSubstr(absl::StrCat("level ", NumberOf(kNewestLevel) + 1)));
  StoreLittle32(seal.data(), etcd::Seal::kFormat + 1);
  EXPECT_THAT(RefusalOf(file), HasSubstr("written by a newer cairn"));
}

}  // namespace
}  // namespace cairn::storage
