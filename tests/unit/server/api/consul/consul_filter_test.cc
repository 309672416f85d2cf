// The language of ?filter=.
#include "server/api/consul/catalog/consul_filter.h"

#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace cairn::server {
namespace {

using ::testing::HasSubstr;

const ConsulJson& Sample() {
  static const ConsulJson sample = ConsulJson::parse(
      R"({"Name":"","Port":0,"Up":true,"Tags":[""],"Meta":{},"Service":{"ID":""},"Checks":[{"Status":"","Tags":[""]}]})");
  return sample;
}

bool Takes(const std::string& filter) {
  static const ConsulJson entry = ConsulJson::parse(
      R"({"Name":"web-1","Port":80,"Up":true,"Tags":["blue","x y"],"Meta":{"env":"prod","a-b":"1","empty":""},
          "Service":{"ID":"s"},"Checks":[{"Status":"passing","Tags":["t"]},{"Status":"critical","Tags":[]}]})");
  const absl::StatusOr<ConsulFilter> parsed = ConsulFilter::Parse(filter, Sample());
  EXPECT_TRUE(parsed.ok()) << filter << ": " << parsed.status();
  return parsed.ok() && parsed->Takes(entry);
}

std::string FilterError(const std::string& filter) {
  return std::string(ConsulFilter::Parse(filter, Sample()).status().message());
}

TEST(ConsulFilterTest, ComparesTextsNumbersAndTruthValues) {
  EXPECT_TRUE(Takes(R"(Name == "web-1")"));
  EXPECT_TRUE(Takes("Name==`web-1`"));
  EXPECT_FALSE(Takes(R"(Name != "web-1")"));
  EXPECT_TRUE(Takes("Port == 80 and Port != 8 and Port != -80.5"));
  EXPECT_TRUE(Takes("Up == true"));
  EXPECT_TRUE(Takes("Service.ID == s"));
  EXPECT_FALSE(Takes("Service.ID == shop/web"));
  EXPECT_FALSE(Takes(R"(Name == "a \"quoted\" \\ text")"));
}

TEST(ConsulFilterTest, LooksForElementsKeysAndPartsOfTexts) {
  EXPECT_TRUE(Takes("Tags contains blue"));
  EXPECT_TRUE(Takes(R"("x y" in Tags)"));
  EXPECT_FALSE(Takes("Tags contains blu"));
  EXPECT_TRUE(Takes("blu not in Tags and Tags not contains blu"));
  EXPECT_TRUE(Takes("env in Meta"));
  EXPECT_TRUE(Takes("Name contains web"));
  EXPECT_TRUE(Takes("Meta is not empty and Tags is not empty"));
  EXPECT_FALSE(Takes("Name is empty"));
}

TEST(ConsulFilterTest, AKeyThatIsNotThereIsEmptyAndEqualsNothing) {
  EXPECT_TRUE(Takes(R"(Meta.env == prod and Meta["a-b"] == 1 and Meta.empty is empty)"));
  EXPECT_TRUE(Takes("Meta.none is empty and Meta.none != x and x not in Meta.none"));
  EXPECT_FALSE(
      Takes("Meta.none == x or Meta.none contains x or Meta.none matches x or Meta.none is not empty"));
}

TEST(ConsulFilterTest, BelowAListAnyElementWillDo) {
  EXPECT_TRUE(Takes("Checks.Status == critical and Checks.Status == passing and Checks.Status != passing"));
  EXPECT_FALSE(Takes("Checks.Status == warning"));
  EXPECT_FALSE(Takes("not Checks.Status != warning"));
  EXPECT_TRUE(Takes("Checks.Tags is empty and t in Checks.Tags"));
}

TEST(ConsulFilterTest, MatchesExpressions) {
  EXPECT_TRUE(Takes(R"(Name matches "^web-[0-9]$")"));
  EXPECT_TRUE(Takes("Name matches eb and Name not matches `^eb`"));
}

// Each instruction may cost a step for each byte of each text, and nothing else is done meanwhile.
TEST(ConsulFilterTest, ExpressionsAreLimitedTogether) {
  EXPECT_TRUE(Takes("Name matches `^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`")) << "a label of DNS";
  for (const char* pattern : {".{999}", "[ab]*a[ab]{500}", "\\pL{999}"}) {
    EXPECT_THAT(FilterError(std::string("Name matches `") + pattern + "`"),
                HasSubstr("character 14: the regular expressions are too large together"))
        << pattern;
  }
  std::string many = "Name matches `[a-z]{50}`";
  while (many.size() < 1'000) many += " or Name matches `[a-z]{50}`";
  EXPECT_THAT(FilterError(many), HasSubstr("too large together"));
}

TEST(ConsulFilterTest, PartsThatAreSlowToReadAreLimited) {
  for (const char* part : {"\\pL", "a{0,999}", "[B-\\x{FFFF}]"}) {
    std::string parts;
    for (int i = 0; i < 64; ++i) parts += part;
    EXPECT_THAT(FilterError("Name matches `(?i:" + parts + "){0}`"), HasSubstr("more than 64")) << part;
  }
}

TEST(ConsulFilterTest, AndBindsCloserThanOrAndNotClosest) {
  EXPECT_TRUE(Takes("Port == 80 or Port == 80 and Port == 81"));
  EXPECT_FALSE(Takes("(Port == 80 or Port == 80) and Port == 81"));
  EXPECT_TRUE(Takes("not Port == 81 and not (Port == 81 or not Port == 80)"));
  EXPECT_TRUE(Takes("\n ( ( Port==80 ) ) "));
}

TEST(ConsulFilterTest, SaysWhereItIsWrongAndWhatToDo) {
  for (const auto& [filter, text] :
       {std::pair("", "character 1: a field or a value is wanted"),
        std::pair("Name", "character 5: an operator is wanted here: =="),
        std::pair("Name = x", "character 6: an operator"),
        std::pair("Name ==", "character 8: a field or a value"),
        std::pair("Name == web-1", "character 12: \"and\", \"or\" or the end"),
        std::pair("Name == \"web", "character 9: this text has no end"),
        std::pair("(Name == a", "character 1: this parenthesis is not closed"),
        std::pair("Name is full", "character 9: \"empty\" is wanted"),
        std::pair("\"Name\" == a", "character 1: the name of a field is wanted here, without quotes"),
        std::pair("a == b", "there is no field a here, but Name, Port, Up, Tags"),
        std::pair("Name.x == b", "Name has no fields"), std::pair("Name. == b", "name of a field"),
        std::pair("Meta[x] == b", "a text in quotes"), std::pair("Meta[\"x\" == b", "a \"]\" is wanted"),
        std::pair("Tags == a", "Tags has many values: use contains"),
        std::pair("Port contains 8", "Port is no text: use =="),
        std::pair("Name matches \"(\"", "character 14: no regular expression: missing )")}) {
    EXPECT_THAT(FilterError(filter), HasSubstr(text)) << filter;
  }
}

TEST(ConsulFilterTest, LengthAndDepthAreLimited) {
  EXPECT_THAT(FilterError(std::string(17'000, ' ')), HasSubstr("at most 16384"));
  EXPECT_THAT(FilterError(std::string(100, '(')), HasSubstr("more than 32 levels"));
  std::string nots;
  for (int i = 0; i < 100; ++i) nots += "not ";
  EXPECT_THAT(FilterError(nots + "Up == true"), HasSubstr("more than 32 levels"));
  std::string many = "Up == true";
  while (many.size() < 4'000) many += " and Up == true";
  EXPECT_TRUE(Takes(many));
}

}  // namespace
}  // namespace cairn::server
