// Store::ReadTables shows the visible revision, and does not wait for the disk.
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/zookeeper/requests.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/internal/zookeeper_records.pb.h"
#include "storage/tables/zookeeper/records.h"
#include "storage/tables/zookeeper/zookeeper_rules.h"
#include "tests/unit/storage/mvcc/store_fixture.h"

namespace cairn::storage {
namespace {

class TableReadsTest : public testing::Test {
 protected:
  explicit TableReadsTest(StoreOptions options = {}) : h_(options) {}

  // Returns the data of the node, or the code of the error.
  std::string ReadData(std::string_view path, std::function<void()> wake) {
    std::optional<zookeeper::NodeRecord> node;
    const absl::Status status = h_.store().ReadTables(
        [&](TableReader& tables) { node = zookeeper::FindNode(tables, path); }, std::move(wake));
    if (!status.ok()) return absl::StatusCodeToString(status.code());
    return node.has_value() ? node->data() : "no node";
  }

  void OpenSession() {
    cairn::internal::ZooKeeperCommand open;
    open.mutable_open()->set_timeout_ms(4000);
    ASSERT_TRUE(session_.ParseFromString(h_.Propose({CommandOf(open)}).results.at(0).result.body));
  }

  // A create makes an ephemeral node.
  cairn::internal::Command Write(zookeeper::Op op, std::string_view path, std::string_view data = "") const {
    cairn::internal::ZooKeeperCommand command;
    auto* requests = command.mutable_requests();
    requests->set_session(session_.session());
    requests->set_epoch(session_.epoch());
    zookeeper::AppendRequest(
        {.operation = {.op = op, .path = path, .data = data, .mode = zookeeper::CreateMode::kEphemeral}},
        requests->mutable_frames());
    return CommandOf(command);
  }

  // Checks the list, the count and the lease against the paths of the root's children.
  void ExpectNodes(const std::vector<std::string>& paths) {
    std::vector<std::string> keys;
    keys.reserve(paths.size() + 1);
    for (const std::string& path : paths) keys.push_back(zookeeper::NodeKey(path));
    const auto read = [&](TableReader& tables) {
      std::vector<std::string> listed;
      tables.VisitKeys(Space::kSystem, zookeeper::kNodePrefix, [&listed](std::string_view key) {
        listed.emplace_back(key);
        return true;
      });
      EXPECT_EQ(listed, keys);
      EXPECT_EQ(tables.CountKeys(Space::kSystem, zookeeper::kNodePrefix), keys.size());
      keys.push_back(zookeeper::SessionKey(session_.session()));
      EXPECT_EQ(tables.KeysOfLease(session_.lease()), keys);
    };
    EXPECT_TRUE(h_.store().ReadTables(read, [] {}).ok());
  }

  // After a restart, no value is in memory.
  void MakeCold() {
    h_.Flush();
    h_.CrashAndReplay(1);
    h_.set_cold(true);
  }

  StoreHarness h_;
  cairn::internal::ZooKeeperResult session_;
};

TEST_F(TableReadsTest, AWorkerLoadsAColdValueAndThenWakesTheReader) {
  OpenSession();
  h_.Propose({Write(zookeeper::Op::kCreate, "/a", "1")});
  MakeCold();
  const int blocking_reads = h_.disk().blocking_reads;
  int wakes = 0;
  const auto wake = [&wakes] { ++wakes; };
  ExpectNodes({"/a"});
  EXPECT_EQ(ReadData("/b", wake), "no node");
  EXPECT_EQ(ReadData("/a", wake), "UNAVAILABLE");
  EXPECT_EQ(wakes, 0);
  h_.Drain();
  EXPECT_EQ(ReadData("/a", wake), "1");
  h_.Drain();
  EXPECT_EQ(wakes, 1);
  EXPECT_EQ(h_.disk().blocking_reads, blocking_reads);
}

TEST_F(TableReadsTest, AReaderWithoutAWakeReadsTheDiskItself) {
  OpenSession();
  h_.Propose({Write(zookeeper::Op::kCreate, "/a", "1")});
  MakeCold();
  EXPECT_EQ(ReadData("/a", nullptr), "1");
}

class UncachedTableReadsTest : public TableReadsTest {
 protected:
  UncachedTableReadsTest() : TableReadsTest({.hot_value_bytes = 0}) {}
};

TEST_F(UncachedTableReadsTest, ADamagedValueIsReportedAndIsNoAbsentOne) {
  OpenSession();
  h_.Propose({Write(zookeeper::Op::kCreate, "/a", "1")});
  h_.RotRecord(zookeeper::NodeKey("/a"));
  int reports = 0;
  h_.store().SetOnDamage([&reports] { ++reports; });
  EXPECT_EQ(ReadData("/a", nullptr), "DATA_LOSS");
  EXPECT_EQ(reports, 1);
}

TEST_F(TableReadsTest, ChangesStayInvisibleWhileTheEngineRefusesTheirCommit) {
  OpenSession();
  h_.Propose({Write(zookeeper::Op::kCreate, "/a", "1"), Write(zookeeper::Op::kCreate, "/b", "2")});
  h_.set_refuse(true);
  h_.ApplyOnly({Write(zookeeper::Op::kSetData, "/a", "3"), Write(zookeeper::Op::kDelete, "/b"),
                Write(zookeeper::Op::kCreate, "/c", "4"), Write(zookeeper::Op::kCreate, "/d")});
  ASSERT_TRUE(absl::IsUnavailable(h_.store().Commit()));
  const auto data = [this] {
    return std::vector{ReadData("/a", [] {}), ReadData("/b", [] {}), ReadData("/c", [] {})};
  };
  EXPECT_THAT(data(), testing::ElementsAre("1", "2", "no node"));
  ExpectNodes({"/a", "/b"});
  h_.set_refuse(false);
  ASSERT_TRUE(h_.store().Commit().ok());
  EXPECT_THAT(data(), testing::ElementsAre("3", "no node", "4"));
  ExpectNodes({"/a", "/c", "/d"});
}

}  // namespace
}  // namespace cairn::storage
