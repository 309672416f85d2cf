// Placeholders and nesting. tests/integration/spring_config tests the paths and the sources.
#include <cstddef>
#include <iterator>
#include <map>
#include <random>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/formats/tree_files.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/api/spring_config/nested_document.h"
#include "server/api/spring_config/placeholders.h"
#include "server/api/spring_config/property_sources.h"

namespace cairn::server::spring {
namespace {

using ::testing::HasSubstr;
using Texts = std::map<std::string, std::string>;

Properties PropertiesOf(const Texts& texts) {
  Properties properties;
  for (const auto& [key, text] : texts) properties[key].text = text;
  return properties;
}

// Returns the resolved value of the key "a", or the error.
std::string ResolvedA(const Texts& texts) {
  const absl::StatusOr<Properties> resolved = ResolvePlaceholders(PropertiesOf(texts));
  return resolved.ok() ? resolved->at("a").text : std::string(resolved.status().message());
}

std::string Nested(const Texts& texts) {
  const absl::StatusOr<formats::Node> root = NestProperties(PropertiesOf(texts));
  return root.ok() ? formats::WriteCompact(*root) : std::string(root.status().message());
}

std::string Repeat(size_t count, const std::string& text) {
  std::string all;
  for (size_t i = 0; i < count; ++i) all += text;
  return all;
}

TEST(PlaceholdersTest, KeysAndDefaultsAreResolved) {
  const Texts cases = {{"x${b}y${b}", "x1y1"},    {"${c}", "1"},       {"${b:2}", "1"},
                       {"${no:2}", "2"},          {"${no:}", ""},      {"${no:http://h:80}", "http://h:80"},
                       {"${no:${no:${b}}}", "1"}, {"${${name}}", "1"}, {"${${no:b}:2}", "1"},
                       {"${no:{x}}", "{x}"},      {"${b:${a}}", "1"},  {"\\${b} ${b}", "${b} 1"},
                       {"${escaped}", "${b}"}};
  for (const auto& [text, expected] : cases) {
    EXPECT_EQ(ResolvedA({{"a", text}, {"b", "1"}, {"c", "${b}"}, {"name", "b"}, {"escaped", "\\${b}"}}),
              expected)
        << text;
  }
}

TEST(PlaceholdersTest, UnknownAndUnclosedPlaceholdersStay) {
  for (const char* text : {"${HOME}", "${}", "${b", "$b}", "${", "$", "${${no}}"})
    EXPECT_EQ(ResolvedA({{"a", text}, {"b", "1"}}), text);
  const std::string unclosed = Repeat(500'000, "${");
  EXPECT_TRUE(ResolvedA({{"a", unclosed}}) == unclosed);
}

TEST(PlaceholdersTest, CyclesAreRefused) {
  EXPECT_THAT(ResolvedA({{"a", "${a:1}"}}), HasSubstr("cycle"));
  EXPECT_THAT(ResolvedA({{"a", "${b}"}, {"b", "${no:${a}}"}}), HasSubstr("cycle"));
}

TEST(PlaceholdersTest, DepthSizeAndWorkAreBounded) {
  const auto chain = [](int length, size_t copies, const std::string& last) {
    Texts texts = {{"a", "${k0}"}, {absl::StrCat("k", length), last}};
    for (int i = 0; i < length; ++i)
      texts[absl::StrCat("k", i)] = Repeat(copies, absl::StrCat("${k", i + 1, "}"));
    return texts;
  };
  EXPECT_EQ(ResolvedA(chain(99, 1, "x")), "x");
  EXPECT_THAT(ResolvedA(chain(10'000, 1, "x")), HasSubstr("more than 100 deep"));
  EXPECT_THAT(ResolvedA(chain(60, 2, "x")), HasSubstr("more than 16 MiB"));
  EXPECT_EQ(ResolvedA(chain(60, 2, "")), "");  // Each key is resolved once.
  EXPECT_THAT(ResolvedA({{"a", Repeat(90, "${no:") + std::string(1 << 20, 'x') + Repeat(90, "}")}}),
              HasSubstr("for their size"));
}

TEST(NestedDocumentTest, DotsAndIndexesNest) {
  EXPECT_EQ(Nested({}), "{}");
  EXPECT_EQ(Nested({{"a.b", "1"}, {"a.c[0].d", "2"}, {"a.c[1][0]", "3"}}),
            R"({"a":{"b":"1","c":[{"d":"2"},["3"]]}})");
  Texts list;
  for (int i = 0; i <= 10; ++i) list[absl::StrCat("a[", i, "]")] = absl::StrCat(i);
  EXPECT_EQ(Nested(list), R"({"a":["0","1","2","3","4","5","6","7","8","9","10"]})");
}

TEST(NestedDocumentTest, KeysThatCannotNestStayNames) {
  EXPECT_EQ(Nested({{"a", "1"}, {"a.b", "2"}}), R"({"a":"1","a.b":"2"})");
  EXPECT_EQ(Nested({{"a[4000000000]", "1"}}), R"({"a":{"[4000000000]":"1"}})");
  EXPECT_EQ(Nested({{"a[x.y].b", "1"}}), R"({"a":{"[x.y]":{"b":"1"}}})");
}

TEST(NestedDocumentTest, DepthAndValuesAreBounded) {
  EXPECT_THAT(Nested({{Repeat(100'000, "a.") + "z", "1"}}),
              ::testing::StartsWith(Repeat(99, R"({"a":)") + R"({"a.a.)"));
  Texts deep;
  for (int i = 0; i < 3'000; ++i) deep[absl::StrCat(i, Repeat(90, ".a"))] = "";
  EXPECT_THAT(Nested(deep), HasSubstr("200000 values"));
}

TEST(NestedDocumentTest, FlatteningGivesTheSamePropertiesForAnyKeys) {
  const std::string parts[] = {"a", "b", ".", ".", "[0]", "[1]", "[", "]", "[x.y]"};
  std::seed_seq seed{31};
  std::mt19937 random(seed);
  for (int round = 0; round < 2'000 && !HasFailure(); ++round) {
    Texts texts;
    for (int number = 0; number < 6; ++number) {
      std::string key;
      for (size_t count = 1 + random() % 4; count > 0; --count) key += parts[random() % std::size(parts)];
      texts[key] = absl::StrCat(number);
    }
    v1::GetConfigResponse config;
    v1::ConfigItem& item = *config.add_items();
    item.set_key("application.yml");
    item.set_format(v1::CONFIG_FORMAT_YAML);
    item.set_value(formats::WriteYaml(NestProperties(PropertiesOf(texts)).value()));
    const Properties flat = SourceReader({}).Read("a/b/c", config).value();
    Texts again;
    for (const auto& [key, property] : flat) again[key] = property.text;
    EXPECT_EQ(again, texts) << item.value();
  }
}

}  // namespace

}  // namespace cairn::server::spring
