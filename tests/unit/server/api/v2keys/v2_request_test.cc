#include "server/api/v2keys/v2_request.h"

#include <optional>
#include <string>
#include <utility>

#include "gtest/gtest.h"

namespace cairn::server {
namespace {

using internal::V2Command;

class V2RequestTest : public testing::Test {
 protected:
  // The number of the error, 0 = none.
  int Parse(const std::string& method, const std::string& target, const std::string& body = "") {
    HttpRequest request;
    EXPECT_TRUE(ParseTarget(target, &request));
    request.method = method;
    request.below = request.path.substr(1);
    request.body = body;
    parsed_ = V2Request();
    const std::optional<V2Error> error = ParseV2Request(request, 1'000, &parsed_);
    return error ? error->code : 0;
  }
  const V2Command& command() const { return parsed_.command; }

  V2Request parsed_;
};

TEST_F(V2RequestTest, PathsAreCleaned) {
  EXPECT_EQ(CleanV2Path(""), "/");
  EXPECT_EQ(CleanV2Path("/"), "/");
  EXPECT_EQ(CleanV2Path("a"), "/a");
  EXPECT_EQ(CleanV2Path("a//b/"), "/a/b");
  EXPECT_EQ(CleanV2Path("/a/./b/../c"), "/a/c");
  EXPECT_EQ(CleanV2Path("../../a"), "/a");
  EXPECT_EQ(CleanV2Path("a/.."), "/");
}

TEST_F(V2RequestTest, TheBodyCountsBeforeTheQuery) {
  ASSERT_EQ(Parse("PUT", "/k?value=query&ttl=7", "value=body+%26+more"), 0);
  EXPECT_EQ(command().value(), "body & more");
  EXPECT_EQ(command().ttl_s(), 7);
  EXPECT_EQ(command().expires_ms(), 8'000);
  ASSERT_EQ(Parse("PUT", "/k", "value=#fff&prevIndex=3"), 0);
  EXPECT_EQ(command().value(), "#fff") << "a form has no fragment";
}

TEST_F(V2RequestTest, WhetherItExistsDecidesTheKind) {
  EXPECT_EQ(Parse("PUT", "/k", "value=1"), 0);
  EXPECT_EQ(command().kind(), V2Command::SET);
  EXPECT_EQ(Parse("PUT", "/k", "value=1&prevExist=true"), 0);
  EXPECT_EQ(command().kind(), V2Command::UPDATE);
  EXPECT_EQ(Parse("PUT", "/k", "value=1&prevExist=false&prevValue=x&prevIndex=3"), 0);
  EXPECT_EQ(command().kind(), V2Command::CREATE);
  EXPECT_FALSE(command().has_prev_value());
  EXPECT_EQ(command().prev_index(), 0u);
  EXPECT_EQ(Parse("POST", "/k", "value=1&prevExist=true"), 0);
  EXPECT_EQ(command().kind(), V2Command::APPEND);
  EXPECT_EQ(Parse("DELETE", "/k?recursive=true&prevValue=x"), 0);
  EXPECT_EQ(command().kind(), V2Command::DELETE);
  EXPECT_TRUE(command().recursive());
}

TEST_F(V2RequestTest, WhatIsMalformedHasItsNumber) {
  EXPECT_EQ(Parse("PUT", "/k", "prevValue="), 201);
  EXPECT_EQ(Parse("PUT", "/k", "ttl=soon"), 202);
  EXPECT_EQ(Parse("PUT", "/k", "ttl=-1"), 202);
  EXPECT_EQ(Parse("PUT", "/k", "ttl=9000000001"), 202);
  EXPECT_EQ(Parse("PUT", "/k", "prevIndex=x"), 203);
  EXPECT_EQ(Parse("GET", "/k?wait=true&waitIndex=99999999999999999999"), 203);
  EXPECT_EQ(Parse("PUT", "/k", "dir=yes"), 209);
  EXPECT_EQ(Parse("GET", "/k?recursive="), 209);
  EXPECT_EQ(Parse("PUT", "/k", "wait=true"), 209);
  EXPECT_EQ(Parse("PUT", "/k", "value=%zz"), 210);
  EXPECT_EQ(Parse("PUT", "/k", "refresh=true&ttl=5&value=x"), 211);
  EXPECT_EQ(Parse("PUT", "/k", "refresh=true"), 212);
}

TEST_F(V2RequestTest, AKeyThatIsWrittenIsText) {
  for (const char* method : {"PUT", "POST", "DELETE"}) {
    EXPECT_EQ(Parse(method, "/a%ff", "value=1"), 209) << method;
    EXPECT_EQ(Parse(method, "/%C3%A4", "value=%ff"), 0) << "a value may be any bytes";
  }
  EXPECT_EQ(Parse("GET", "/a%ff"), 0) << "another door may have put it";
}

TEST_F(V2RequestTest, AnEmptyTimeToLiveIsNone) {
  EXPECT_EQ(Parse("PUT", "/k", "value=1&ttl="), 0);
  EXPECT_FALSE(command().has_ttl_s());
}

TEST_F(V2RequestTest, ARefreshIsOfWhatExists) {
  EXPECT_EQ(Parse("PUT", "/k", "refresh=true&ttl=5"), 0);
  EXPECT_EQ(command().kind(), V2Command::UPDATE);
}

}  // namespace
}  // namespace cairn::server
