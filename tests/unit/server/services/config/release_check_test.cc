#include "server/services/config/release_check.h"

#include <deque>
#include <map>
#include <random>
#include <string>
#include <vector>

#include "absl/strings/substitute.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace cairn::server {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class ReleaseCheckTest : public testing::Test {
 protected:
  // The values are JSON, and "" is a hidden item.
  using Values = std::map<std::string, std::string>;

  const cairn::v1::ConfigItem* Add(const std::string& key, const std::string& value,
                                   cairn::v1::ConfigFormat format = cairn::v1::CONFIG_FORMAT_JSON,
                                   bool stored = false) {
    cairn::v1::ConfigItem& item = items_.emplace_back();
    item.set_key(key);
    item.set_value(value);
    item.set_hidden(value.empty());
    item.set_format(format);
    item.set_release(stored ? 1 : 0);
    return &item;
  }
  std::string Run(const ReleaseToCheck& release) {
    warnings_.clear();
    return std::string(CheckRelease(release, &warnings_).message());
  }
  std::string Problems(const std::string& schema, const Values& values, bool nested = true) {
    ReleaseToCheck release;
    release.schema = schema;
    release.schema_is_nested = release.schema_is_new = nested;
    for (const auto& [key, value] : values) release.items.push_back(Add(key, value));
    return Run(release);
  }

  std::deque<cairn::v1::ConfigItem> items_;
  std::vector<std::string> warnings_;
};

std::string RandomSchemaText(std::minstd_rand& random, int depth) {
  const std::vector<std::string> leaves = {"true",
                                           R"({"maximum": 1})",
                                           R"({"enum": [2, "x"]})",
                                           R"({"not": {"const": 1}})",
                                           R"({"uniqueItems": true})",
                                           R"({"not": {"const": {"b": 2}}})",
                                           R"({"not": {"type": "string"}})"};
  const std::vector<std::string> branches = {
      R"({"properties": {"a": $0, "b": $1}})",
      R"({"properties": {"a.b": $0, "l": $1}})",
      R"({"patternProperties": {"b$$": $0}, "additionalProperties": $1})",
      R"({"items": $0, "additionalProperties": $1})",
      R"({"prefixItems": [$0], "contains": $1})",
      R"({"oneOf": [$0, $1]})",
      R"({"if": $0, "then": $1})",
      R"({"dependentSchemas": {"a": $0}, "allOf": [$1]})"};
  if (depth == 0 || (depth < 3 && random() % 3 == 0)) return leaves[random() % leaves.size()];
  const std::string first = RandomSchemaText(random, depth - 1), second = RandomSchemaText(random, depth - 1);
  return absl::Substitute(branches[random() % branches.size()], first, second);
}

TEST_F(ReleaseCheckTest, TrustInTheAcceptedReleaseNeverChangesTheVerdictOfAnEdit) {
  const std::vector<std::string> values = {"1", "2", "3", R"("x")", "null", "{}", ""};
  int refused = 0;
  for (uint64_t seed = 1; seed <= 1500; ++seed) {
    std::minstd_rand random(seed * 7919);
    const std::string schema = RandomSchemaText(random, 3);
    ReleaseToCheck release{.schema = schema, .items = {}, .accepted = {}};
    for (const char* key : {"a", "a.a", "a.b", "a[b]", "b", "l[0]", "l[2]", "l[3].b"}) {
      if (random() % 2 == 0)
        release.items.push_back(
            Add(key, values[random() % 4], cairn::v1::CONFIG_FORMAT_JSON, /*stored=*/true));
    }
    if (!Run(release).empty()) continue;
    release.accepted = release.items;
    for (size_t at = 0; at < release.items.size(); ++at) {
      ReleaseToCheck edited = release;
      edited.items[at] = Add(release.items[at]->key(), values[random() % values.size()]);
      const std::string verdict = Run(edited);
      edited.trusts_accepted = true;
      ASSERT_EQ(Run(edited), verdict) << "seed " << seed << ": " << schema;
      if (!verdict.empty()) ++refused;
    }
  }
  EXPECT_GT(refused, 50);
}

TEST_F(ReleaseCheckTest, AValueThatGrowsCountsAgainstTheBudgetOfTheWholeRelease) {
  const std::string text(30'000, 'a');
  ReleaseToCheck release{.schema = R"({"additionalProperties": {"pattern": "^[a-z]{1,500}"}})",
                         .items = {},
                         .accepted = {},
                         .trusts_accepted = true};
  for (const char* key : {"a", "b", "c", "d", "e", "f"})
    release.items.push_back(Add(key, text, cairn::v1::CONFIG_FORMAT_TEXT));
  release.accepted = release.items;
  release.accepted[0] = Add("a", "a", cairn::v1::CONFIG_FORMAT_TEXT);
  EXPECT_THAT(Run(release), HasSubstr("patterns are too large"));
}

TEST_F(ReleaseCheckTest, AnEditOfOneValueChecksNoTrustedItemAgain) {
  ReleaseToCheck release{.schema = R"({"additionalProperties": {"maximum": 5}})",
                         .items = {Add("a", "1"), Add("b", "9")},
                         .accepted = {}};
  release.accepted = {Add("a", "2"), release.items[1]};
  EXPECT_THAT(Run(release), HasSubstr("[b]"));
  release.trusts_accepted = true;
  EXPECT_EQ(Run(release), "");
}

constexpr char kFileSchema[] = R"({
  "$defs": {"Db": {"type": "object", "additionalProperties": false, "required": ["port"],
                   "properties": {"port": {"type": "integer"}, "pool.size": {"type": "integer"}}}},
  "type": "object", "additionalProperties": false,
  "properties": {
    "db": {"anyOf": [{"$ref": "#/$defs/Db"}, {"type": "null"}]},
    "port": {"type": "integer"},
    "servers": {"type": "array", "items": {"$ref": "#/$defs/Db"}, "maxItems": 11},
    "hosts": {"type": "object", "additionalProperties": {"$ref": "#/$defs/Db"}},
    "levels": {"type": "object", "additionalProperties": {"enum": ["warn"]}}}})";

TEST_F(ReleaseCheckTest, ANestedSchemaSeesDottedKeysAsSections) {
  EXPECT_EQ(Problems(kFileSchema, {{"db.port", "1"}, {"db.pool.size", "2"}, {"hosts.a.port", "3"}}), "");
  EXPECT_THAT(warnings_, IsEmpty());
  EXPECT_THAT(Problems(kFileSchema, {{"db.port", "\"banana\""}}), HasSubstr("[db][port]: Value type"));
  EXPECT_THAT(Problems(kFileSchema, {{"db.pool.size", "2"}}), HasSubstr("Missing required property 'port'"));
  EXPECT_THAT(Problems(kFileSchema, {{"db.port", "1"}, {"db.größe", "1"}}), HasSubstr("'größe'"));
  EXPECT_THAT(Problems(kFileSchema, {{"port.number", "1"}}), HasSubstr("'port.number'"));
  EXPECT_THAT(Problems(R"({"properties": {"port": {"type": "integer"}}})", {{"port.number", "1"}}),
              HasSubstr("[port]: Value type"));
  EXPECT_THAT(Problems(kFileSchema, {{"db", "{}"}, {"db.port", "true"}}), HasSubstr("[db][port]"));
  EXPECT_EQ(Problems(kFileSchema, {{"db", R"({"port": 1})"}}), "");
}

TEST_F(ReleaseCheckTest, NamesInASectionMayHaveDots) {
  EXPECT_EQ(Problems(kFileSchema, {{"levels.org.acme", "\"warn\""},
                                   {"hosts[a.example].port", "1"},
                                   {"hosts.\"b.example\".port", "1"}}),
            "");
  EXPECT_THAT(Problems(kFileSchema, {{"levels.org.acme", "1"}}), HasSubstr("[levels][org.acme]"));

  ReleaseToCheck release;
  release.schema = kFileSchema;
  release.items.push_back(Add("hosts.c.example.port", "true"));
  items_.back().add_literal_dots(7);
  release.items.push_back(Add("db.port", "true"));
  items_.back().add_literal_dots(2);
  EXPECT_THAT(Run(release), testing::AllOf(HasSubstr("[db][port]"), HasSubstr("[hosts][c.example][port]")));
}

TEST_F(ReleaseCheckTest, IndexedKeysFormArrays) {
  Values servers;
  for (int i = 0; i < 11; ++i) servers["servers[" + std::to_string(i) + "].port"] = "1";
  EXPECT_EQ(Problems(kFileSchema, servers), "");
  servers["servers[10].port"] = "true";
  EXPECT_THAT(Problems(kFileSchema, servers), HasSubstr("[servers][10][port]"));
  EXPECT_EQ(Problems(kFileSchema,
                     {{"servers.0.port", "1"}, {"servers[4000000000].port", "1"}, {"hosts.0.port", "1"}}),
            "");
  EXPECT_THAT(Problems(kFileSchema, {{"servers.first.port", "1"}}), HasSubstr("'servers.first.port'"));
}

TEST_F(ReleaseCheckTest, AHiddenItemIsNullOnlyWhereTheSchemaAsksForIt) {
  const std::string schema =
      R"({"required": ["db"], "properties": {"db": {"required": ["timeout"], "properties": {
      "timeout": {"type": ["integer", "null"]}, "port": {"type": "integer"}}}}})";
  EXPECT_EQ(Problems(schema, {{"db.timeout", ""}, {"db.port", ""}}), "");
  EXPECT_EQ(Problems(kFileSchema, {{"db.port", ""}, {"other", ""}}), "");
  EXPECT_THAT(Problems(kFileSchema, {{"db.port", ""}, {"db.pool.size", "1"}}), HasSubstr("Missing required"));
}

TEST_F(ReleaseCheckTest, SchemasForWholeKeysGiveTheSameAnswersUnderBothRules) {
  const Values valid = {{"db", "1"}, {"db.port", "1"}, {"app.json", R"({"port": 1})"}};
  const Values invalid = {{"db.port", "\"x\""}, {"app.json", R"({"port": "x"})"}, {"Other.name", "[]"}};
  for (
      const char* schema : {
          R"({"properties": {"db.port": {"type": "integer"}, "db": {"type": "integer"}}, "required": ["db.port"]})",
          R"({"additionalProperties": {"type": ["integer", "object"]}, "properties": {"a.b": {}}})",
          R"({"additionalProperties": {"not": {"type": "string"}}, "minProperties": 3})",
          R"({"properties": {"db.port": {}, "db": {}, "app.json": {"properties": {"port": {"type": "integer"}}}},
               "additionalProperties": false})",
      }) {
    EXPECT_EQ(Problems(schema, valid), "") << schema;
    EXPECT_THAT(warnings_, IsEmpty());
    EXPECT_NE(Problems(schema, invalid), "") << schema;
    EXPECT_EQ(Problems(schema, invalid), Problems(schema, invalid, /*nested=*/false));
  }
  EXPECT_EQ(Problems(R"({"additionalProperties": {"required": ["port"]}})", {{"app.json", R"({"port": 1})"}}),
            "");
  EXPECT_EQ(Problems(R"({"additionalProperties": {"type": "array"}})", {{"db.hosts", "[]"}}), "");
  EXPECT_EQ(Problems(R"({"propertyNames": {"pattern": "^db[.]"}})", {{"db.port", "1"}}), "");
}

TEST_F(ReleaseCheckTest, ANewSchemaThatMatchesNoItemGetsAWarning) {
  for (const Values& values : {Values{{"db.port", "1"}}, Values{}}) {
    EXPECT_EQ(Problems(R"({"properties": {"db": {"properties": {"prot": {"type": "integer"}}}}})", values),
              "");
    EXPECT_THAT(warnings_, ElementsAre(HasSubstr("matches no item")));
  }
}

TEST_F(ReleaseCheckTest, AStoredItemThatIsReadDifferentlyTodayBlocksNoOtherChange) {
  const auto* unreadable = Add("broken", "a: [", cairn::v1::CONFIG_FORMAT_YAML, /*stored=*/true);
  const auto* retyped = Add("mask", "31", cairn::v1::CONFIG_FORMAT_YAML, /*stored=*/true);
  ReleaseToCheck release;
  release.schema = R"({"required": ["broken"], "properties": {"broken": {"type": "object"},
                       "mask": {"type": "string"}, "port": {"type": "integer"}}})";
  release.schema_is_nested = false;
  release.accepted = {unreadable, retyped};
  release.items = {unreadable, retyped, Add("port", "1")};
  EXPECT_EQ(Run(release), "");
  release.items = {unreadable, retyped, Add("port", "true")};
  EXPECT_THAT(Run(release), HasSubstr("[port]"));
  release.items = {unreadable, Add("mask", "32", cairn::v1::CONFIG_FORMAT_YAML)};
  EXPECT_THAT(Run(release), HasSubstr("[mask]"));
  release.schema_is_nested = true;
  release.items = {unreadable, Add("port", "1")};
  EXPECT_EQ(Run(release), "");
}

TEST_F(ReleaseCheckTest, OddKeysAreCheckedToo) {
  const std::string schema =
      R"({"additionalProperties": {"anyOf": [{"$ref": "#"}, {"type": "integer"}]}, "type": "object"})";
  for (const std::string& key :
       {std::string("."), std::string("a..b."), std::string("a[]["), std::string("[0][1]"),
        std::string("a.\"b"), std::string("a\\"), std::string(1024, '.')}) {
    EXPECT_EQ(Problems(schema, {{key, "1"}}), "") << key;
    EXPECT_NE(Problems(schema, {{key, "true"}}), "") << key;
  }
}

}  // namespace
}  // namespace cairn::server
