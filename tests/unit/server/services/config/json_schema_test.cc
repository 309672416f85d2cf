#include "server/services/config/schema/json_schema.h"

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/services/config/schema/exact_number.h"
#include "server/services/config/schema/schema_check.h"

namespace cairn::server {
namespace {

using testing::HasSubstr;

// Returns the error for the schema or the document, or "" if the document fits.
std::string Verdict(const std::string& schema, const std::string& document = "null") {
  const auto parsed_schema = ParseWithExactNumbers(schema);
  const auto parsed_document = ParseWithExactNumbers(document);
  if (!parsed_schema.has_value() || !parsed_document.has_value()) {
    ADD_FAILURE() << "not JSON: " << schema << " or " << document;
    return "";
  }
  const auto read = JsonSchema::Read(*parsed_schema);
  if (!read.ok()) return std::string(read.status().message());
  return std::string(CheckDocument(**read, *parsed_document).message());
}

void ExpectVerdicts(const std::string& schema, const std::vector<const char*>& valid,
                    const std::vector<const char*>& invalid) {
  for (const char* document : valid) EXPECT_EQ(Verdict(schema, document), "") << schema << " on " << document;
  for (const char* document : invalid) {
    EXPECT_THAT(Verdict(schema, document), HasSubstr("breaks its schema: ")) << schema << " on " << document;
  }
}

TEST(JsonSchemaTest, AReferenceIsResolvedAgainstTheFolderOfItsBase) {
  for (const char* reference : {"t", "./t", "x/../t", "../b//t", "/a/b/t", "../../../a/b/t"}) {
    ExpectVerdicts(absl::StrCat(R"({"$id": "http://h/a/b/c", "$ref": ")", reference,
                                R"(", "$defs": {"t": {"$id": "http://h/a/b/t", "type": "null"}}})"),
                   {"null"}, {"1"});
  }
}

TEST(JsonSchemaTest, NumbersCountByTheirExactValue) {
  ExpectVerdicts(R"({"type": "integer"})", {"1", "1.0", "1e3", "-0.0", "12345678901234567890123"},
                 {"1.10", "1e-3", "12345678901234567890123.5", "\"1\""});
  ExpectVerdicts(R"({"maximum": 12345678901234567890123, "exclusiveMinimum": 0})",
                 {"12345678901234567890123", "18446744073709551615", "1e-300"},
                 {"12345678901234567890124", "0", "-1e30"});
  ExpectVerdicts(R"({"multipleOf": 0.1})", {"0.3", "1.10", "0", "1e300", "\"0.35\""}, {"0.35"});
  ExpectVerdicts(R"({"multipleOf": 2})", {"4.0", "12345678901234567890122"},
                 {"2.5", "12345678901234567890123"});
  ExpectVerdicts(R"({"enum": [1.1, 1000, {"a": [1]}]})", {"1.10", "1e3", R"({"a": [1.0]})"},
                 {"\"1.1\"", "[]"});
  ExpectVerdicts(R"({"uniqueItems": true})", {"[1, \"1\", true, [1]]"}, {"[1, 2, 1.0]"});
}

TEST(JsonSchemaTest, KeywordsOfTheNewerDraftsAreEnforced) {
  ExpectVerdicts(R"({"prefixItems": [{"type": "integer"}, {"type": "string"}], "items": false})",
                 {"[]", "[1]", R"([1, "a"])"}, {"[1, 2]", R"([1, "a", 3])"});
  ExpectVerdicts(R"({"contains": {"const": 1}, "minContains": 2, "maxContains": 3})", {"[1, 0, 1]", "{}"},
                 {"[]", "[1]", "[1, 1, 1, 1]"});
  ExpectVerdicts(
      R"({"dependentRequired": {"cert": ["key"]}, "dependentSchemas": {"key": {"maxProperties": 2}}})",
      {"{}", R"({"cert": 1, "key": 1})"}, {R"({"cert": 1})", R"({"cert": 1, "key": 1, "x": 1})"});
  ExpectVerdicts(R"({"patternProperties": {"^x-": {"type": "integer"}, "b$": {"minimum": 2}},
                     "properties": {"name": true}, "additionalProperties": false})",
                 {R"({"x-a": 1, "x-b": 2, "name": ""})"}, {R"({"x-a": ""})", R"({"x-b": 1})", R"({"y": 1})"});
  ExpectVerdicts(R"({"anyOf": [{"type": "string", "format": "uri", "maxLength": 5}, {"type": "null"}],
                     "default": null, "title": "Url", "deprecated": true, "examples": [{"$dynamicRef": "#"}]})",
                 {"null", "\"größe\""}, {"1", "\"größer\""});
}

TEST(JsonSchemaTest, KeywordsOfTheOlderDraftsAreEnforced) {
  ExpectVerdicts(R"({"items": [{"type": "integer"}], "additionalItems": {"type": "string"}, "minItems": 1})",
                 {R"([1, "a"])"}, {"[1, 2]", "[]"});
  ExpectVerdicts(R"({"if": {"minimum": 10}, "then": {"multipleOf": 10}, "else": {"not": {"const": 5}}})",
                 {"20", "4"}, {"11", "5"});
  ExpectVerdicts(R"({"oneOf": [{"minimum": 2}, {"maximum": 3}], "allOf": [{"maximum": 9}]})", {"1", "4"},
                 {"2", "10"});
  ExpectVerdicts(
      R"({"dependencies": {"a": ["b"], "b": {"required": ["c"]}}, "propertyNames": {"maxLength": 1}})",
      {R"({"b": 1, "c": 1})"}, {R"({"a": 1})", R"({"b": 1})", R"({"long": 1})"});
  ExpectVerdicts(
      R"({"$schema": "http://json-schema.org/draft-04/schema#", "minimum": 1, "exclusiveMinimum": true,
                     "maximum": 3, "exclusiveMaximum": false, "type": "integer"})",
      {"2", "3"}, {"1", "4", "2.0"});
  EXPECT_THAT(
      Verdict(
          R"({"$schema": "http://json-schema.org/draft-07/schema#", "minimum": 1, "exclusiveMinimum": true})"),
      HasSubstr("draft 4"));
}

TEST(JsonSchemaTest, KeywordsBesideAReferenceCountAfterDraft7) {
  const std::string rest = R"("$defs": {"n": {"type": "integer"}}, "$ref": "#/$defs/n", "maximum": 5})";
  ExpectVerdicts("{" + rest, {"5"}, {"6", "null"});
  ExpectVerdicts(R"({"$schema": "https://json-schema.org/draft/2019-09/schema", )" + rest, {"5"}, {"6"});
  ExpectVerdicts(R"({"$schema": "http://json-schema.org/draft-07/schema#", )" + rest, {"6"}, {"null"});
}

TEST(JsonSchemaTest, ReferencesLeadToPointersAnchorsAndIds) {
  for (const char* reference : {"#/$defs/a%20b", "#port", "https://acme.example/s/shop#port", "types/n.json",
                                "../s/types/n.json#/$defs/n"}) {
    ExpectVerdicts(absl::StrCat(R"({"$id": "https://acme.example/s/shop", "$defs": {
                     "a b": {"$anchor": "port", "type": "integer"},
                     "other": {"$id": "types/n.json", "$ref": "#/$defs/n", "$defs": {"n": {"type": "integer"}}}},
                     "$ref": ")",
                                reference, "\"}"),
                   {"1"}, {"null"});
  }
  EXPECT_THAT(Verdict(R"({"$ref": "https://acme.example/other"})"), HasSubstr("leads out of it"));
  EXPECT_THAT(Verdict(R"({"$ref": "#/$defs/größe"})"), HasSubstr("größe\" leads nowhere"));
}

TEST(JsonSchemaTest, ATypeMayContainItself) {
  ExpectVerdicts(
      R"({"$defs": {"Node": {"type": "object", "properties": {"below": {"items": {"$ref": "#/$defs/Node"}}}}},
                     "$ref": "#/$defs/Node"})",
      {R"({"below": [{"below": [{}]}]})"}, {R"({"below": [{"below": [1]}]})"});
  EXPECT_THAT(Verdict(R"({"anyOf": [{"not": {"$ref": "#"}}]})"), HasSubstr("circle"));
}

TEST(JsonSchemaTest, LeadingLookaheadsAndUnicodeEscapesWork) {
  ExpectVerdicts(R"({"pattern": "^(?!^[-+.]*$)[+-]?0*\\d*\\.?\\d*$"})", {"\"-1.5\""},
                 {"\"+.\"", "\"\"", "\"x\""});
  ExpectVerdicts(R"({"pattern": "^(?=.*[)0-9])(?=.*\\u00e4).{3,}$"})", {"\"aä1\""},
                 {"\"aäb\"", "\"ab1\"", "\"ä1\""});
  for (const char* pattern : {"a(?=b)", "^(?=a)a|b", "^(?=a)?b", "(?<=a)b", "(a)\\\\1"}) {
    EXPECT_THAT(Verdict(absl::StrCat(R"({"patternProperties": {")", pattern, R"(": {}}})")), HasSubstr("RE2"))
        << pattern;
  }
}

TEST(JsonSchemaTest, AKeywordThatIsMalformedOrCannotBeEnforcedIsRefusedByName) {
  const std::pair<const char*, const char*> refused[] = {
      {"unevaluatedProperties", "false"},
      {"unevaluatedItems", "false"},
      {"$dynamicRef", "\"#a\""},
      {"$recursiveRef", "\"#\""},
      {"type", "\"text\""},
      {"minimum", "\"1\""},
      {"multipleOf", "0"},
      {"required", "[1]"},
      {"prefixItems", "{}"},
      {"properties", "{\"a\": 1}"},
      {"minLength", "-1"},
      {"dependentRequired", "{\"a\": {}}"},
      {"$schema", "\"https://json-schema.org/draft/2031-01/schema\""}};
  for (const auto& [word, value] : refused) {
    const std::string verdict =
        Verdict(absl::StrCat(R"({"$defs": {"unused": {")", word, "\": ", value, "}}}"));
    EXPECT_THAT(verdict, testing::AllOf(HasSubstr("is not taken"), HasSubstr(word)));
    EXPECT_EQ(Verdict(absl::StrCat(R"({"properties": {")", word, R"(": {}}})")), "")
        << "a property may have that name";
  }
}

TEST(JsonSchemaTest, TheWorkIsBounded) {
  // A chain of references that is followed again for every level of an array.
  const auto chain = [](int length) {
    std::string schema = R"({"$defs": {"d0": {"items": {"$ref": "#"}})";
    for (int i = 1; i <= length; ++i)
      absl::StrAppend(&schema, ", \"d", i, R"(": {"$ref": "#/$defs/d)", i - 1, "\"}");
    return absl::StrCat(schema, R"(}, "$ref": "#/$defs/d)", length, "\"}");
  };
  EXPECT_THAT(Verdict(chain(2'000)), HasSubstr("200 deep"));
  EXPECT_EQ(Verdict(chain(150), "[[]]"), "");
  EXPECT_THAT(Verdict(chain(150), std::string(90, '[') + std::string(90, ']')), HasSubstr("too deeply"));
  // Each level of the array doubles the work, and the failure must not turn into a success under `not`.
  const std::string doubling = R"({"not": {"$ref": "#/$defs/a"}, "$defs": {"a": {
      "items": {"allOf": [{"$ref": "#/$defs/a"}, {"$ref": "#/$defs/a"}]}, "additionalProperties": true}}})";
  const std::string object = "{\"" + std::string(100'000, 'x') + "\": 1}";
  EXPECT_THAT(Verdict(doubling, std::string(60, '[') + object + std::string(60, ']')),
              HasSubstr("too often"));
  EXPECT_THAT(
      Verdict(R"({"patternProperties": {"[ab]{1000}c": {}}})", "{\"" + std::string(500'000, 'a') + "\": 1}"),
      HasSubstr("patterns are too large"));
}

}  // namespace
}  // namespace cairn::server
