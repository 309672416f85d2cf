#include "common/formats/yaml_shape.h"

#include <optional>
#include <string>

#include "absl/strings/str_replace.h"
#include "common/formats/yaml_reader.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace cairn::formats {
namespace {

std::string Repeated(size_t count, const std::string& text) {
  std::string all;
  for (size_t i = 0; i < count; ++i) all += text;
  return all;
}

std::string ShapeProblem(const std::string& text) {
  return FindOversizedYaml(text).value_or(Problem()).cause;
}

// @ stands for 200 opening brackets.
std::string WithBrackets(const char* text) { return absl::StrReplaceAll(text, {{"@", Repeated(200, "[")}}); }

TEST(YamlShapeTest, BracketsInTextDoNotCount) {
  for (const char* text : {"a: '@'",
                           "a: 'it''s\n  @'",
                           R"(a: "\"@")",
                           "# @\na: 1 # @",
                           "a: b@",
                           "a: b\n  @",
                           "- b\n\n  @",
                           "b\n@",
                           "a: |\n  @\n\n  '\n  @\nb: 1",
                           "- a: >-\n    @",
                           "--- |\n@",
                           "a:\n- |\n  @",
                           "a:\n  |\n  @",
                           "&x a: !t |2\n    x\n  @",
                           R"({"a":"@", 'b':'@'})",
                           R"({"a":1, "b":"@"})",
                           "[a, # @\n  b]",
                           "? |\n  @\n: 1",
                           "'a': |\n @",
                           "a:\n  b:\n    c: 1\n  d: |\n   @"}) {
    EXPECT_EQ(ReadYaml(WithBrackets(text), Source::kItem).status(), absl::OkStatus()) << text;
  }
}

TEST(YamlShapeTest, BracketsAfterTextCount) {
  for (const char* text :
       {"@", "a: @", "- it's\n- @", "a: |\n  \"\nb: @", "- a: |\n    '\n  b: @", "a: 'x'' '\nb: @", "# '\n@",
        "[it's, @", "[\"]\", @", "&a !t @", "|\n'\n--- @", "{\"a\":@", "a: b\n  \"c\nd: @"}) {
    EXPECT_THAT(ShapeProblem(WithBrackets(text)), testing::HasSubstr("100 levels")) << text;
  }
  EXPECT_THAT(ShapeProblem("a\n---\n" + Repeated(200, "- ")), testing::HasSubstr("100 levels"));
}

TEST(YamlShapeTest, TheLargestDocumentsPass) {
  EXPECT_TRUE(ReadYaml(Repeated(kMaxDepth + 1, "[") + Repeated(kMaxDepth + 1, "]")).ok());
  EXPECT_TRUE(ReadYaml(Repeated(kMaxDepth, "- ") + "[]").ok());
  EXPECT_EQ(ShapeProblem("{" + Repeated(kMaxValues - 1, "? &a !t 'k''' : &b !t [],") + "}"), "");
  for (const char* entry : {"a,", ",", "'' '' ''"}) {
    EXPECT_THAT(ShapeProblem("[" + Repeated(kMaxValues + 1, entry)), testing::HasSubstr("200000 values"))
        << entry;
  }
}

TEST(YamlShapeTest, DocumentsShareTheirAliasBudget) {
  AliasBudget budget{.nodes_left = 5};
  EXPECT_TRUE(ReadYamlWithin(&budget, "[&a [1, 2], *a]", Source::kItem).ok());
  EXPECT_TRUE(ReadYamlWithin(&budget, "[1, 2, 3, 4, 5, 6]", Source::kItem).ok());
  EXPECT_FALSE(ReadYamlWithin(&budget, "[&a [1, 2], *a]", Source::kStoredItem).ok());
  EXPECT_TRUE(budget.exhausted());
}

}  // namespace
}  // namespace cairn::formats
