#include "common/formats/spring_profiles.h"

#include <string>
#include <vector>

#include "common/formats/several_documents.h"
#include "common/formats/tree_files.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace cairn::formats {
namespace {

// Returns the selected documents as JSON, or the error.
std::string Selected(const std::string& yaml, const std::vector<std::string>& profiles) {
  AliasBudget budget;
  const auto selected = SelectDocuments(ReadYamlDocuments(&budget, yaml, Source::kFile).value(), profiles);
  if (!selected.ok()) return std::string(selected.status().message());
  std::string json;
  for (const Node& document : *selected) json += WriteCompact(document);
  return json;
}

std::string OnProfile(const std::string& expression) {
  return "spring.config.activate.on-profile: '" + expression + "'\n";
}

TEST(SpringProfilesTest, ExpressionsFollowSpringsGrammar) {
  for (const char* holds : {"prod", " eu ", "!us", "!!prod", "prod & eu & !us", "us | test | eu", "us, prod",
                            "prod & (us | eu) ", "!(us & prod)", ""}) {
    EXPECT_EQ(Selected(OnProfile(holds), {"prod", "eu"}), "{}") << holds;
  }
  for (const char* fails :
       {"us", "pro", "PROD", "default", "!prod", "prod & us", "!prod | us", "!(us | eu)"}) {
    EXPECT_EQ(Selected(OnProfile(fails), {"prod", "eu"}), "") << fails;
  }
}

TEST(SpringProfilesTest, AMalformedExpressionIsRefusedWithItsLine) {
  const std::vector<std::string> texts = {"a & b | c",
                                          "a &",
                                          "| a",
                                          "(a",
                                          "a)",
                                          "()",
                                          "!",
                                          "a (b)",
                                          std::string(100'000, '('),
                                          std::string(1'000, '!') + "a"};
  for (const std::string& text : texts) {
    EXPECT_THAT(Selected("a: 1\n---\n" + OnProfile(text), {"a"}),
                ::testing::MatchesRegex("line 3.* is malformed.*"));
  }
  EXPECT_THAT(Selected("spring.profiles: !prod\n", {"a"}), ::testing::HasSubstr("put it in quotes"));
}

TEST(SpringProfilesTest, AConditionIsFoundInEverySpellingAndRemoved) {
  for (const std::string condition :
       {"spring: {config: {activate: {on-profile: prod}}}", "spring.config: {activate.onProfile: [us, prod]}",
        "spring.config.activate.on-profile[0]: prod", "spring: {profiles: prod}"}) {
    EXPECT_EQ(Selected(condition + "\na: 1\n", {"prod"}), R"({"a":1})") << condition;
    EXPECT_EQ(Selected(condition + "\na: 1\n", {"test"}), "") << condition;
  }
  EXPECT_EQ(Selected("spring: {profiles: prod, main: 1}", {"prod"}), R"({"spring":{"main":1}})");
  EXPECT_EQ(Selected("spring: {profiles: {active: us}}", {"prod"}),
            R"({"spring":{"profiles":{"active":"us"}}})");
}

TEST(SpringProfilesTest, ADocumentForACloudPlatformNeverApplies) {
  EXPECT_EQ(Selected(OnProfile("prod") + "spring.config.activate.on-cloud-platform: kubernetes\n", {"prod"}),
            "");
}

TEST(SpringProfilesTest, TheStrongestLayerSuppliesAWholeList) {
  LayerMerge merge;
  for (const char* key : {"a", "list[0].x", "list[1].x", "map[k]", "text"})
    EXPECT_TRUE(merge.Takes(key)) << key;
  merge.NextLayer();
  for (const char* key : {"a", "list", "list[0].y", "list[2].x", "map[k]", "text[0]"})
    EXPECT_FALSE(merge.Takes(key)) << key;
  for (const char* key : {"a.b", "lists[0]", "map[other]"}) EXPECT_TRUE(merge.Takes(key)) << key;
}

}  // namespace

}  // namespace cairn::formats
