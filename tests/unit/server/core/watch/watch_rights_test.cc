#include <set>
#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/unit/server/core/watch/watch_hub_fixture.h"

namespace cairn::server {
namespace {

class WatchRightsTest : public WatchHubTest {
 protected:
  WatchRightsTest() {
    options_.slice = absl::ZeroDuration();  // A pass then needs several slices.
    options_.may_read = [this](const Caller&, std::string_view key, std::string_view range_end) {
      return closed_.contains(std::string(key)) || !range_end.empty() ? refusal_ : ClientError::kOk;
    };
  }

  std::set<std::string> closed_;
  ClientError refusal_ = ClientError::kPermissionDenied;
};

TEST_F(WatchRightsTest, ARightOnOneKeyDoesNotAllowAWatchFromThatKey) {
  Watch("a", kFromKey);
  Put("b", "secret");
  EXPECT_THAT(Seen(),
              testing::ElementsAre("rev=1 id=-1 created canceled (rpc error: code = PermissionDenied desc = "
                                   "etcdserver: permission denied)"));
}

TEST_F(WatchRightsTest, AnEventDuringThePassReachesOnlyTheWatchesThatKeepTheirRight) {
  for (int i = 0; i < 200; ++i) Watch("k" + std::to_string(i));
  Seen();
  closed_ = {"k199"};
  hub().RecheckRights();
  Put("k199", "secret");
  Put("k198", "open");
  EXPECT_THAT(Seen(), testing::IsEmpty());
  closed_.insert("k0");  // The pass has already looked at this watch.
  hub().RecheckRights();
  Put("k0", "secret");
  for (int i = 0; i < 100; ++i) loop_.Advance(absl::Milliseconds(1));
  EXPECT_THAT(Seen(), testing::UnorderedElementsAre(testing::HasSubstr("id=199 canceled"),
                                                    testing::HasSubstr("id=0 canceled"),
                                                    testing::HasSubstr("id=198: PUT k198@3=open")));
}

TEST_F(WatchRightsTest, AStreamThatLosesItsLoginEnds) {
  Watch("a");
  closed_ = {"a"};
  refusal_ = ClientError::kUserEmpty;
  hub().RecheckRights();
  EXPECT_EQ(sink_.ended_with(), "etcdserver: user name is empty");
  EXPECT_EQ(hub().stats().streams, 0U);
}

}  // namespace
}  // namespace cairn::server
