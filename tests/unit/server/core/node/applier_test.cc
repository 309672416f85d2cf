#include "tests/unit/server/core/node/parts_fixture.h"

namespace cairn::server {
namespace {

using ApplierTest = PartsTest;

TEST_F(ApplierTest, NothingIsAnsweredUntilTheEngineTakesTheBatch) {
  Lead();
  engine_refuses_ = true;
  const auto answer = Propose(Put());
  Settle();
  loop_.Advance(absl::Seconds(2));
  EXPECT_FALSE(answer->has_value());
  EXPECT_TRUE(applier_.Stalls(absl::Seconds(2), loop_.Now()));
  engine_refuses_ = false;
  loop_.Advance(absl::Milliseconds(10));
  EXPECT_EQ(*answer, ClientError::kOk);
  EXPECT_THAT(outside_.events, testing::ElementsAre("stalled", "resumed"));
  EXPECT_FALSE(applier_.Stalls(absl::ZeroDuration(), loop_.Now()));
}

TEST_F(ApplierTest, APausedApplierKeepsItsEntriesUntilTheyAreDropped) {
  Lead();
  applier_.Pause();
  Propose(Put());
  Settle();
  EXPECT_FALSE(applier_.idle());
  applier_.DropEntries();
  applier_.Resume();
  Settle();
  EXPECT_EQ(store().revision().value(), 1);
}

}  // namespace
}  // namespace cairn::server
