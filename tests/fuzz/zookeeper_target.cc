// ZooKeeper's requests. Each part of an input is a frame of one session, which the table's rules then apply.
#include <optional>
#include <string>

#include "common/zookeeper/requests.h"
#include "gtest/gtest.h"
#include "storage/tables/zookeeper/node_access.h"
#include "storage/tables/zookeeper/records.h"
#include "storage/tables/zookeeper/zookeeper_rules.h"
#include "tests/fuzz/target.h"
#include "tests/unit/common/zookeeper/random_frames.h"
#include "tests/unit/storage/mvcc/fake_tables.h"

namespace cairn::fuzz {
namespace {

internal::ZooKeeperResult ApplyToTree(const internal::ZooKeeperCommand& command,
                                      storage::FakeTables* tables) {
  internal::ZooKeeperResult result;
  storage::NeedsOf(command, [](const storage::Need& /*need*/) {});
  const size_t records = tables->CountKeys(storage::Space::kSystem, zookeeper::kNodePrefix);
  tables->Begin();
  storage::ApplyZooKeeperCommand(command, tables, &result);
  EXPECT_TRUE(storage::SpaceCost(command) > 0 ||
              tables->CountKeys(storage::Space::kSystem, zookeeper::kNodePrefix) <= records);
  return result;
}

void FuzzZooKeeper(std::string_view input) {
  (void)zookeeper::DecodeConnect(input);
  storage::FakeTables tables;
  internal::ZooKeeperCommand command;
  command.mutable_open()->set_timeout_ms(4000);
  const int64_t session = ApplyToTree(command, &tables).session();
  internal::ZooKeeperCommand::Requests& requests = *command.mutable_requests();
  requests.set_session(session);
  requests.set_epoch(1);
  internal::ZooKeeperCommand::Identity& identity = *requests.add_identities();
  identity.set_scheme("digest");
  identity.set_id("a:b");
  while (!input.empty()) {
    const std::string frame(TakePart(&input));
    const std::optional<zookeeper::Request> request = zookeeper::DecodeRequest(frame);
    if (!request.has_value()) continue;
    requests.clear_frames();
    zookeeper::JuteWriter(requests.mutable_frames()).String(frame);
    const zookeeper::Op op = request->operation.op;
    const bool is_answered = !ApplyToTree(command, &tables).answers().empty();
    EXPECT_EQ(is_answered, zookeeper::IsWrite(op) || zookeeper::IsNodeRead(op));
  }
  command.mutable_close()->set_session(session);
  command.mutable_close()->set_epoch(1);
  EXPECT_EQ(ApplyToTree(command, &tables).status(), internal::ZooKeeperResult::OK);
  EXPECT_TRUE(tables.leases.empty());
}

Inputs ZooKeeperSeeds() {
  Inputs seeds(60);
  zookeeper::RandomFrames frames(1);
  for (std::string& seed : seeds) {
    for (int i = 0; i < 10; ++i) AppendPart(frames.Next(), &seed);
  }
  std::string connect;
  zookeeper::AppendConnect({.timeout_ms = 4000, .password = "0123456789abcdef"}, &connect);
  seeds.push_back(connect.substr(sizeof(int32_t)));
  return seeds;
}

const bool kHasZooKeeper = AddTarget("zookeeper", {FuzzZooKeeper, ZooKeeperSeeds});

}  // namespace
}  // namespace cairn::fuzz
