#include "server/wire/http/http_message.h"

#include <string>
#include <vector>

#include "gmock/gmock.h"

namespace cairn::server {
namespace {

using ::testing::ElementsAre;
using ::testing::Pair;

TEST(HttpMessageTest, ATargetIsSplitIntoPathAndQuery) {
  HttpRequest request;
  ASSERT_TRUE(ParseTarget("/v1/kv/a%2Fb?recurse&index=7&name=x+y%21&&", &request));
  EXPECT_EQ(request.path, "/v1/kv/a/b");
  EXPECT_THAT(request.query, ElementsAre(Pair("recurse", ""), Pair("index", "7"), Pair("name", "x y!")));
}

TEST(HttpMessageTest, APlusInThePathIsAPlus) {
  HttpRequest request;
  ASSERT_TRUE(ParseTarget("/a+b", &request));
  EXPECT_EQ(request.path, "/a+b");
}

TEST(HttpMessageTest, ATargetMayBeAWholeUrl) {
  HttpRequest request;
  ASSERT_TRUE(ParseTarget("http://host:2379/a%20b?x=1", &request));
  EXPECT_EQ(request.path, "/a b");
  ASSERT_TRUE(ParseTarget("HTTPS://[::1]?x=/2", &request));
  EXPECT_EQ(request.path, "/");
  EXPECT_TRUE(request.QueryHas("x", "/2"));
}

TEST(HttpMessageTest, WhatIsNoPathIsRefused) {
  for (const std::string& target : std::vector<std::string>{
           "", "*", "health", "http:///health", "ftp://host/health", "/%", "/%4", "/%zz", "/%00", "/?a=%f"}) {
    HttpRequest request;
    EXPECT_FALSE(ParseTarget(target, &request)) << target;
  }
}

TEST(HttpMessageTest, AValueMayHoldAZeroByte) {
  HttpRequest request;
  ASSERT_TRUE(ParseQuery("value=a%00b", &request));
  EXPECT_THAT(request.query, ElementsAre(Pair("value", std::string("a\0b", 3))));
}

TEST(HttpMessageTest, AParameterMayStandThereSeveralTimes) {
  HttpRequest request;
  ASSERT_TRUE(ParseTarget("/health?exclude=NOSPACE&exclude=CORRUPT", &request));
  EXPECT_TRUE(request.QueryHas("exclude", "NOSPACE"));
  EXPECT_TRUE(request.QueryHas("exclude", "CORRUPT"));
  EXPECT_FALSE(request.QueryHas("exclude", ""));
  EXPECT_EQ(*request.Query("exclude"), "NOSPACE");
  EXPECT_EQ(request.Query("verbose"), nullptr);
}

}  // namespace
}  // namespace cairn::server
