#include "storage/tables/v2keys/v2_rules.h"

#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/tables/v2keys/v2_record.h"
#include "tests/unit/storage/mvcc/fake_tables.h"

namespace cairn::storage {
namespace {

using internal::V2Change;
using internal::V2Command;
using internal::V2Result;

V2Command CommandOf(V2Command::Kind kind, const std::string& path, const std::string& value = "") {
  V2Command command;
  command.set_kind(kind);
  command.set_path(path);
  command.set_value(value);
  return command;
}

class V2RulesTest : public testing::Test {
 protected:
  // The number of the error; what was refused has changed nothing.
  int Do(const V2Command& command) {
    tables_.Begin();
    const size_t leases = tables_.leases.size();
    result_.Clear();
    ApplyV2Command(command, &tables_, &result_);
    if (result_.error() != 0) {
      EXPECT_EQ(tables_.changes, 0);
      EXPECT_EQ(tables_.leases.size(), leases);
    }
    return result_.error();
  }
  int Set(const std::string& path, const std::string& value, int64_t ttl_s = 0) {
    V2Command command = CommandOf(V2Command::SET, path, value);
    if (ttl_s != 0) command.set_ttl_s(ttl_s);
    return Do(command);
  }
  int MakeDir(const std::string& path, int64_t ttl_s = 0) {
    V2Command command = CommandOf(V2Command::SET, path);
    command.set_dir(true);
    if (ttl_s != 0) command.set_ttl_s(ttl_s);
    return Do(command);
  }
  int Delete(const std::string& path, bool dir = false, bool recursive = false) {
    V2Command command = CommandOf(V2Command::DELETE, path);
    command.set_dir(dir);
    command.set_recursive(recursive);
    return Do(command);
  }
  // A put by v3.
  void PutV3(const std::string& key, const std::string& value) {
    tables_.Begin();
    tables_.Put(Space::kEtcd, key, value, 0);
  }
  bool HasKey(const std::string& key) { return tables_.Get(Space::kEtcd, key).has_value(); }
  bool HasMark(const std::string& path) {
    return tables_.Get(Space::kSystem, V2DirectoryKey(path)).has_value();
  }
  // As the store does it: keys of etcd's space first, then the rule for the table's.
  void Expire(int64_t lease) {
    tables_.Begin();
    std::vector<std::string> of_table;
    for (const std::string& key : tables_.KeysOf(lease)) {
      if (key[0] == kV2Table) {
        of_table.push_back(key);
      } else {
        tables_.Delete(Space::kEtcd, key);
      }
    }
    ExpireV2Records(of_table, &tables_);
    EXPECT_TRUE(tables_.KeysOf(lease).empty());
    tables_.leases.erase(lease);
  }
  V2Change Change() {
    V2Change change;
    const auto value = tables_.Get(Space::kSystem, V2ChangeKey());
    if (value.has_value()) change.ParseFromString(*value->bytes);
    return change;
  }

  FakeTables tables_;
  V2Result result_;
};

TEST_F(V2RulesTest, AFileIsTheKeyOfItsPathAndItsParentsAreDirectories) {
  ASSERT_EQ(Set("/a/b/c", "1"), 0);
  EXPECT_EQ(result_.action(), "set");
  EXPECT_FALSE(result_.has_previous());
  EXPECT_EQ(*tables_.Get(Space::kEtcd, "/a/b/c")->bytes, "1");
  EXPECT_TRUE(HasMark("/a") && HasMark("/a/b"));
  EXPECT_FALSE(HasMark("/"));
  ASSERT_EQ(Set("/a/b/c", "2"), 0);
  EXPECT_EQ(result_.previous().value(), "1");
  EXPECT_LT(result_.node().created(), result_.node().modified());
}

TEST_F(V2RulesTest, WhatIsNoPathIsRefused) {
  for (const char* path : {"", "a", "/a/", "//a", "/a//b", "/a/../b", "/."}) {
    EXPECT_EQ(Set(path, "1"), kV2InvalidField) << path;
  }
  std::string deep;
  for (size_t i = 0; i < kMostV2Parts; ++i) deep += "/a";
  EXPECT_EQ(Set(deep, "1"), 0);
  EXPECT_EQ(Set(deep + "/a", "1"), kV2InvalidField);
  EXPECT_EQ(Set("/" + std::string(kMostV2PathBytes, 'a'), "1"), kV2InvalidField);
}

TEST_F(V2RulesTest, TheRootCannotBeChanged) {
  EXPECT_EQ(Set("/", "1"), kV2RootReadOnly);
  EXPECT_EQ(MakeDir("/"), kV2RootReadOnly);
  EXPECT_EQ(Delete("/", true, true), kV2RootReadOnly);
}

TEST_F(V2RulesTest, FilesAndDirectoriesDoNotTakeEachOthersPlace) {
  Set("/a/file", "1");
  EXPECT_EQ(Set("/a", "1"), kV2NotFile);
  EXPECT_EQ(MakeDir("/a"), kV2NotFile);
  EXPECT_EQ(Set("/a/file/below", "1"), kV2NotDirectory);
  EXPECT_EQ(result_.cause(), "/a/file");
  EXPECT_EQ(Set("/a/file/far/below", "1"), kV2NotDirectory);
  EXPECT_EQ(MakeDir("/a/file"), 0);  // replaces the file
  EXPECT_FALSE(HasKey("/a/file"));
  EXPECT_TRUE(result_.node().dir());
  EXPECT_FALSE(result_.previous().dir());
}

TEST_F(V2RulesTest, CreateAndUpdateAskWhetherItIsThere) {
  EXPECT_EQ(Do(CommandOf(V2Command::UPDATE, "/k", "1")), kV2KeyNotFound);
  EXPECT_EQ(Do(CommandOf(V2Command::CREATE, "/k", "1")), 0);
  EXPECT_EQ(Do(CommandOf(V2Command::CREATE, "/k", "2")), kV2KeyExists);
  EXPECT_EQ(Do(CommandOf(V2Command::UPDATE, "/k", "3")), 0);
  EXPECT_EQ(result_.action(), "update");
}

TEST_F(V2RulesTest, ACompareHoldsForValueAndIndex) {
  Set("/k", "1");
  const auto index = static_cast<uint64_t>(result_.node().modified());
  V2Command swap = CommandOf(V2Command::SET, "/k", "2");
  swap.set_prev_value("other");
  EXPECT_EQ(Do(swap), kV2CompareFailed);
  EXPECT_EQ(result_.cause(), "[other != 1]");
  swap.set_prev_value("1");
  swap.set_prev_index(index + 1);
  EXPECT_EQ(Do(swap), kV2CompareFailed);
  swap.set_prev_index(index);
  EXPECT_EQ(Do(swap), 0);
  EXPECT_EQ(result_.action(), "compareAndSwap");
  EXPECT_EQ(Do(swap), kV2CompareFailed);  // it has changed since
  V2Command remove = CommandOf(V2Command::DELETE, "/k");
  remove.set_prev_value("1");
  EXPECT_EQ(Do(remove), kV2CompareFailed);
  remove.set_prev_value("2");
  EXPECT_EQ(Do(remove), 0);
  EXPECT_EQ(result_.action(), "compareAndDelete");
  EXPECT_EQ(Do(remove), kV2KeyNotFound);
  MakeDir("/d");
  swap.set_path("/d");
  EXPECT_EQ(Do(swap), kV2NotFile);
}

TEST_F(V2RulesTest, KeysInOrderAreNamedAfterTheirRevision) {
  ASSERT_EQ(Do(CommandOf(V2Command::APPEND, "/q", "1")), 0);
  const std::string first = result_.node().path();
  EXPECT_EQ(first.size(), std::string("/q/").size() + 20);
  ASSERT_EQ(Do(CommandOf(V2Command::APPEND, "/q", "2")), 0);
  EXPECT_LT(first, result_.node().path());
  EXPECT_EQ(result_.action(), "create");
  EXPECT_EQ(Do(CommandOf(V2Command::APPEND, first, "3")), kV2NotDirectory);
}

TEST_F(V2RulesTest, ADirectoryGoesOnlyIfItIsToldTo) {
  Set("/a/b/c", "1");
  Set("/a/x", "1", 50);
  PutV3("/a//odd", "of v3");
  EXPECT_EQ(Delete("/a"), kV2NotFile);
  EXPECT_EQ(Delete("/a", true), kV2DirectoryNotEmpty);
  ASSERT_EQ(Delete("/a", false, true), 0);
  EXPECT_FALSE(HasKey("/a/b/c") || HasKey("/a/x") || HasKey("/a//odd") || HasMark("/a") || HasMark("/a/b"));
  EXPECT_TRUE(tables_.leases.empty());
  EXPECT_EQ(Delete("/a", false, true), kV2KeyNotFound);
  EXPECT_EQ(tables_.size(), 1u);  // the change
}

TEST_F(V2RulesTest, AnEmptyDirectoryStays) {
  Set("/a/b", "1");
  ASSERT_EQ(Delete("/a/b"), 0);
  EXPECT_TRUE(HasMark("/a"));
  EXPECT_EQ(Delete("/a", true), 0);
}

TEST_F(V2RulesTest, ADirectoryThatOnlyV3MakesIsOne) {
  PutV3("/v3/key", "1");
  EXPECT_EQ(Set("/v3", "1"), kV2NotFile);
  EXPECT_EQ(Delete("/v3"), kV2NotFile);
  EXPECT_EQ(Delete("/v3", true, true), 0);
  EXPECT_FALSE(HasKey("/v3/key"));
}

TEST_F(V2RulesTest, WhatIsBothIsAFile) {
  PutV3("/both", "1");
  PutV3("/both/below", "2");
  EXPECT_EQ(Set("/both", "3"), 0);
  EXPECT_EQ(Set("/both/below", "3"), 0);
  EXPECT_EQ(Set("/both/new", "3"), kV2NotDirectory);
  EXPECT_EQ(Delete("/both"), 0);
  EXPECT_TRUE(HasKey("/both/below"));
}

TEST_F(V2RulesTest, EachTimeToLiveHasALeaseAndEndsTheOneBefore) {
  ASSERT_EQ(Set("/k", "1", 50), 0);
  ASSERT_EQ(tables_.leases.size(), 1u);
  EXPECT_EQ(tables_.leases.begin()->second, 50);
  EXPECT_EQ(tables_.Get(Space::kEtcd, "/k")->lease, tables_.leases.begin()->first);
  ASSERT_EQ(Set("/k", "2", 70), 0);
  ASSERT_EQ(tables_.leases.size(), 1u);
  EXPECT_EQ(tables_.leases.begin()->second, 70);
  ASSERT_EQ(Set("/k", "3"), 0);
  EXPECT_TRUE(tables_.leases.empty());
  EXPECT_EQ(tables_.Get(Space::kEtcd, "/k")->lease, 0);
  ASSERT_EQ(MakeDir("/d", 20), 0);
  V2Command update = CommandOf(V2Command::UPDATE, "/d");
  update.set_ttl_s(30);
  ASSERT_EQ(Do(update), 0);
  ASSERT_EQ(tables_.leases.size(), 1u);
  EXPECT_EQ(tables_.leases.begin()->second, 30);
  ASSERT_EQ(Delete("/d", true), 0);
  EXPECT_TRUE(tables_.leases.empty());
}

TEST_F(V2RulesTest, ATimeToLiveOfZeroIsTheShortestThereIs) {
  V2Command command = CommandOf(V2Command::SET, "/k", "1");
  command.set_ttl_s(0);
  ASSERT_EQ(Do(command), 0);
  EXPECT_EQ(tables_.leases.begin()->second, 1);
}

TEST_F(V2RulesTest, AnExpiryTakesTheKeyWithWhatStoodBesideIt) {
  Set("/k", "1", 50);
  Expire(tables_.leases.begin()->first);
  EXPECT_FALSE(HasKey("/k"));
  EXPECT_EQ(Change().action(), "expire");
  EXPECT_EQ(Change().path(), "/k");
  EXPECT_EQ(tables_.size(), 1u);  // the change
}

TEST_F(V2RulesTest, AnExpiryOfADirectoryTakesAllBelowWithTheirLeases) {
  MakeDir("/d", 50);
  const int64_t lease = tables_.leases.begin()->first;
  Set("/d/a", "1", 60);
  Set("/d/b/c", "1");
  MakeDir("/d/e", 70);
  Expire(lease);
  EXPECT_FALSE(HasKey("/d/a") || HasKey("/d/b/c") || HasMark("/d") || HasMark("/d/b") || HasMark("/d/e"));
  EXPECT_TRUE(tables_.leases.empty());
  EXPECT_TRUE(Change().dir());
}

TEST_F(V2RulesTest, APutByV3FreesTheKeyFromItsTimeToLive) {
  Set("/k", "1", 50);
  PutV3("/k", "2");
  Expire(tables_.leases.begin()->first);
  EXPECT_TRUE(HasKey("/k"));
  Set("/k2", "1", 50);
  PutV3("/k2", "2");
  ASSERT_EQ(Set("/k2", "3", 60), 0);  // ends the lease that was left
  EXPECT_EQ(result_.previous().expires_ms(), 0);
  EXPECT_EQ(tables_.leases.size(), 1u);
}

TEST_F(V2RulesTest, ARefreshKeepsTheValueAndIsSilent) {
  Set("/k", "kept", 50);
  V2Command refresh = CommandOf(V2Command::UPDATE, "/k");
  refresh.set_refresh(true);
  refresh.set_ttl_s(90);
  ASSERT_EQ(Do(refresh), 0);
  EXPECT_EQ(*tables_.Get(Space::kEtcd, "/k")->bytes, "kept");
  EXPECT_EQ(tables_.leases.begin()->second, 90);
  EXPECT_TRUE(Change().silent());
  Set("/k", "2");
  EXPECT_FALSE(Change().silent());
}

TEST_F(V2RulesTest, ARefreshOfADirectoryKeepsIt) {
  MakeDir("/d", 50);
  V2Command refresh = CommandOf(V2Command::UPDATE, "/d");
  refresh.set_refresh(true);
  refresh.set_ttl_s(90);
  ASSERT_EQ(Do(refresh), 0);
  EXPECT_TRUE(HasMark("/d"));
}

}  // namespace
}  // namespace cairn::storage
