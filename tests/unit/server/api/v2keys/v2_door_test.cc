// The v2 keys API at the door, over the real store.
#include "server/api/v2keys/v2_door.h"

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/unit/server/api/etcd/local_kernel.h"
#include "tests/unit/server/wire/http/fake_responder.h"

namespace cairn::server {
namespace {

using ::testing::HasSubstr;

class V2DoorTest : public ::testing::Test {
 protected:
  V2DoorTest() : door_({.kernel = &kernel_, .name = "m1"}) {
    door_.AddTo(router_);
    kernel_.Settle();
  }

  HttpResponse Call(const std::string& method, const std::string& target, const std::string& body = "") {
    const auto responder = Begin(router_, method, target, body);
    kernel_.Settle();
    return responder->answer.value_or(HttpResponse::Text(0, "no answer"));
  }
  // Of v3: the keys before + a number + after.
  void PutMany(int count, const std::string& before, const std::string& after) {
    internal::Command command;
    for (int i = 0; i < count; ++i) {
      etcdserverpb::PutRequest* put = command.mutable_txn()->add_success()->mutable_request_put();
      put->set_key(before + std::to_string(i) + after);
      put->set_value("v");
    }
    kernel_.Propose(Caller::Anonymous(), std::move(command),
                    [](storage::Result&& result) { EXPECT_EQ(result.error, ClientError::kOk); });
  }

  LocalKernel kernel_;
  V2Door door_;
  HttpRouter router_;
};

TEST_F(V2DoorTest, AFailedComparisonMayNameValuesThatAreNoText) {
  EXPECT_EQ(Call("PUT", "/v2/keys/a", "value=x").status, 201);
  const HttpResponse refused = Call("PUT", "/v2/keys/a?prevValue=%FF", "value=y");
  EXPECT_EQ(refused.status, 412);
  EXPECT_THAT(refused.body, HasSubstr("\"cause\":\"[\xEF\xBF\xBD != x]\""));
  EXPECT_EQ(Call("PUT", "/v2/keys/a", "value=%FF").status, 200);
  EXPECT_EQ(Call("DELETE", "/v2/keys/a?prevValue=x").status, 412);
}

TEST_F(V2DoorTest, TheFirstIndexBringsTheFirstEventUntilThatWasCompacted) {
  const auto event_since = [this](const HttpRouter& router, int64_t index) {
    const auto responder = Begin(router, "GET", absl::StrCat("/v2/keys/a?wait=true&waitIndex=", index));
    kernel_.Settle();
    return responder->answer.value_or(HttpResponse::Text(0, "no answer")).body;
  };
  ASSERT_EQ(Call("PUT", "/v2/keys/a", "value=first").status, 201);
  ASSERT_EQ(Call("PUT", "/v2/keys/a", "value=second").status, 200);
  const int64_t second = kernel_.store().revision().value();
  EXPECT_THAT(event_since(router_, 1), HasSubstr("\"value\":\"first\""));
  {
    V2Door restarted({.kernel = &kernel_, .name = "m1"});
    HttpRouter router;
    restarted.AddTo(router);
    kernel_.Settle();
    EXPECT_THAT(event_since(router, 1), HasSubstr("\"value\":\"first\""));
  }
  internal::Command command;
  command.mutable_compact()->set_revision(second - 1);
  kernel_.Propose(Caller::Anonymous(), std::move(command),
                  [](storage::Result&& result) { EXPECT_EQ(result.error, ClientError::kOk); });
  V2Door restarted({.kernel = &kernel_, .name = "m1"});
  HttpRouter router;
  restarted.AddTo(router);
  kernel_.Settle();
  EXPECT_THAT(event_since(router, 1), HasSubstr("\"errorCode\":401"));
  EXPECT_THAT(event_since(router, second), HasSubstr("\"value\":\"second\""));
}

TEST_F(V2DoorTest, EachPageOfAListingHasATurnOfItsOwn) {
  PutMany(200, "/d/", "");
  const auto responder = Begin(router_, "GET", "/v2/keys/d");
  EXPECT_FALSE(responder->answered()) << "the stack would grow with the directory";
  kernel_.Settle();
  ASSERT_TRUE(responder->answered());
  EXPECT_THAT(responder->answer->body, HasSubstr("\"/d/199\""));
}

TEST_F(V2DoorTest, HiddenNodesCountAgainstTheLimitOfAListing) {
  PutMany(10'001, "/_", "/a");
  EXPECT_THAT(Call("GET", "/v2/keys/").body, HasSubstr("more than 10000 nodes"));
}

TEST_F(V2DoorTest, ADirectoryCountsOnceHoweverMuchIsInIt) {
  PutMany(10'001, "/d/", "");
  EXPECT_THAT(Call("GET", "/v2/keys/").body, HasSubstr("\"/d\""));
  EXPECT_EQ(Call("GET", "/v2/keys/d").status, 400);
}

}  // namespace
}  // namespace cairn::server
