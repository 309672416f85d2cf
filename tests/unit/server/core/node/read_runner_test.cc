#include "server/core/node/read_runner.h"

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "tests/unit/fake_loop.h"
#include "tests/unit/storage/mvcc/store_fixture.h"

namespace cairn::server {
namespace {

// Hundreds of long reads at once would else hold the loop for a second: a leader's office.
TEST(ReadRunnerTest, ATurnOfTheLoopIsOneLongReads) {
  storage::StoreHarness store;
  std::vector<internal::Command> puts;
  for (int i = 0; i < 5000; ++i) puts.push_back(storage::PutCommand(std::to_string(i), "v"));
  store.Propose(std::move(puts));
  FakeLoop loop;
  ReadRunner runner(loop, store.store(), [] {});

  constexpr int kReads = 10;
  std::set<int> worked;  // in this turn
  int done = 0;
  for (int i = 0; i < kReads; ++i) {
    runner.Run(
        Caller::Anonymous(),
        store.store().StartScan({{.space = storage::Space::kEtcd, .prefix = ""}},
                                [&worked, i](storage::Space, std::string_view, const storage::TableValue&) {
                                  worked.insert(i);
                                  return true;
                                }),
        [&done](storage::Result&& result) {
          EXPECT_EQ(result.error, ClientError::kOk);
          ++done;
        });
  }
  EXPECT_EQ(done, 0) << "they are long";
  std::set<int> all;
  do {
    EXPECT_LE(worked.size(), all.empty() ? size_t{kReads} : size_t{1});
    all.merge(std::exchange(worked, {}));
  } while (loop.RunTurn());
  EXPECT_EQ(done, kReads);
}

}  // namespace
}  // namespace cairn::server
