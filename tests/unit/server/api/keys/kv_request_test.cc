#include "server/api/keys/kv_request.h"

#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "server/api/keys/kv_door.h"
#include "tests/harness/paths.h"
#include "tests/unit/common/formats/yaml_file.h"

namespace cairn::server {
namespace {

using Kind = KvRead::Kind;
using Headers = std::vector<std::pair<std::string, std::string>>;

absl::StatusOr<KvRead> Parse(const std::string& target, Headers headers = {}) {
  HttpRequest request;
  EXPECT_TRUE(ParseTarget("/kv/" + target, &request));
  request.method = "GET";
  request.below = request.path.substr(4);
  request.headers = std::move(headers);
  return ParseKvRead(request);
}

absl::StatusOr<std::optional<TagCondition>> Condition(const std::string& text) {
  HttpRequest request;
  request.headers = {{"if-match", text}};
  return ParseCondition(request, "if-match");
}

TEST(KvRequestTest, AListOfTagsIsParsed) {
  EXPECT_TRUE((*Condition("*"))->any);
  EXPECT_EQ((*Condition("\"7\""))->revisions, std::vector<int64_t>{7});
  EXPECT_EQ((*Condition(" \"7\" , W/\"8\",\"other\" "))->revisions, (std::vector<int64_t>{7, 8, 0}));
  for (const char* malformed : {"", "7", "\"7", "\"7\" \"8\"", "W/7", "**"}) {
    EXPECT_FALSE(Condition(malformed).ok()) << malformed;
  }
  EXPECT_FALSE(ParseCondition(HttpRequest(), "if-match")->has_value());
}

TEST(KvRequestTest, NoTagMatchesWhatIsNotThere) {
  EXPECT_FALSE((*Condition("*"))->Matches(0));
  EXPECT_FALSE((*Condition("\"other\""))->Matches(0));
  EXPECT_TRUE((*Condition("\"7\", \"8\""))->Matches(8));
}

TEST(KvRequestTest, APrefixEndsBehindAllThatBeginWithIt) {
  EXPECT_EQ(RangeOf("a", false).range_end, "");
  EXPECT_EQ(RangeOf("ab", true).range_end, "ac");
  EXPECT_EQ(RangeOf("a\xff\xff", true).range_end, "b");
  EXPECT_EQ(RangeOf("\xff", true).range_end, std::string(1, '\0'));
  EXPECT_EQ(RangeOf("", true).key, std::string(1, '\0'));
}

TEST(KvRequestTest, TheParametersDecideWhatIsAsked) {
  EXPECT_EQ(Parse("a")->kind, Kind::kValue);
  EXPECT_EQ(Parse("a?wait=5")->wait, absl::Seconds(5));
  EXPECT_EQ(Parse("a?wait=1m30s")->wait, absl::Seconds(90));
  EXPECT_EQ(Parse("a?watch&after=7")->after, 7);
  EXPECT_EQ(Parse("a?watch&after=7", {{"last-event-id", "9"}})->after, 9);
  EXPECT_EQ(Parse("a", {{"accept", "text/event-stream"}})->kind, Kind::kEvents);
  EXPECT_EQ(Parse("a?keys")->kind, Kind::kKeys);
  EXPECT_EQ(Parse("a?prefix")->kind, Kind::kPrefix);
  EXPECT_EQ(Parse("a?prefix=false")->kind, Kind::kValue);
  EXPECT_EQ(Parse("?keys&from=b")->from, "b");
}

TEST(KvRequestTest, WhatMakesNoSenseIsRefused) {
  for (const char* target :
       {"", "?wait=1s", "a?wait", "a?wait=0", "a?wait=601", "a?wait=1h", "a?wait=nan", "a?wait=inf",
        "a?watch&keys", "a?keys&limit=x", "a?revision=0", "a?after=7", "a?unknown", "a?stale&stale"}) {
    EXPECT_FALSE(Parse(target).ok()) << target;
  }
}

TEST(KvRequestTest, TheDescriptionHasTheRoutesThereAre) {
  HttpRouter router;
  std::make_shared<KvDoor>(KvDoorOptions())->AddTo(router);
  std::set<std::string> routes;
  for (const auto& [method, path] : router.Routes()) routes.insert(method + " " + path);
  std::set<std::string> described;
  const formats::Node document = formats::LoadYamlFile(test_paths::InSource("docs/openapi/kv.yaml"));
  for (const auto& path : NodeAt(document, {"paths"}).children) {
    for (const auto& operation : path.children) {
      std::string method = operation.key;
      if (method == "parameters") continue;
      for (char& c : method) c = static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
      EXPECT_EQ(path.key, "/kv/{key}");
      described.insert(method + " /kv/*");
    }
  }
  EXPECT_EQ(described, routes);
}

}  // namespace
}  // namespace cairn::server
