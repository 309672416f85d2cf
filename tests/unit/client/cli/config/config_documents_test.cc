// Files of `cairn config import` and `export`, and what the commands show of differences and steps.
#include "common/config_files/config_documents.h"

#include <cstdint>
#include <map>
#include <random>
#include <sstream>
#include <string>
#include <vector>

#include "client/cli/config/config_diff.h"
#include "client/cli/config/config_text.h"
#include "client/cli/config/line_diff.h"
#include "client/cli/config/rollout_syntax.h"
#include "common/formats/line_files.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace cairn::client {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Pair;

constexpr FileFormat kAll[] = {FileFormat::kYaml, FileFormat::kJson, FileFormat::kProperties,
                               FileFormat::kEnv};

// "text:8080", "json:8080", "hidden"
std::map<std::string, std::string> Shown(const ConfigItems& items) {
  std::map<std::string, std::string> shown;
  for (const auto& [key, item] : items) {
    shown[key] = item.hidden() ? "hidden" : FormatName(item.format()) + ":" + item.value();
  }
  return shown;
}

std::map<std::string, std::string> Read(const std::string& text, FileFormat format) {
  const auto items = ReadDocument(text, format);
  EXPECT_TRUE(items.ok()) << items.status() << " in " << text;
  return items.ok() ? Shown(*items) : std::map<std::string, std::string>();
}

std::string ErrorOf(const std::string& text, FileFormat format) {
  const auto items = ReadDocument(text, format);
  EXPECT_EQ(items.status().code(), absl::StatusCode::kInvalidArgument) << text;
  return std::string(items.status().message());
}

ConfigItems Items(const std::vector<std::pair<std::string, std::string>>& values,
                  v1::ConfigFormat format = v1::CONFIG_FORMAT_TEXT) {
  ConfigItems items;
  for (const auto& [key, value] : values) {
    items[key].set_key(key);
    items[key].set_value(value);
    items[key].set_format(format);
  }
  return items;
}

// --- Trees ---

TEST(ConfigProfilesTest, TheDocumentsOfAProfileAreMergedOverTheCommonOnes) {
  const std::string yaml =
      "db: {host: a, port: 1}\nhosts: [a, b]\n---\nspring.config.activate.on-profile: prod\ndb.host: "
      "p\nhosts: [c]\n"
      "---\nspring.profiles: eu\ndb: {host: e}\n";
  EXPECT_THAT(
      Shown(ReadProfiles(yaml, FileFormat::kYaml, {"prod"}).value()),
      ElementsAre(Pair("db.host", "text:p"), Pair("db.port", "json:1"), Pair("hosts", "json:[\"c\"]")));
  EXPECT_EQ(ReadProfiles(yaml, FileFormat::kYaml, {"default"}).value().at("db.host").value(), "a");
  EXPECT_EQ(ReadProfiles(yaml, FileFormat::kYaml, {"eu", "prod"}).value().at("db.host").value(), "e");

  const std::string properties =
      "h[0]=a\nh[1]=b\nx=1\n#---\nspring.config.activate.on-profile=prod\nh[0]=c\n";
  EXPECT_THAT(Shown(ReadProfiles(properties, FileFormat::kProperties, {"prod"}).value()),
              ElementsAre(Pair("h[0]", "text:c"), Pair("x", "text:1")));
}

TEST(ConfigProfilesTest, RefusalsSayWhatToDo) {
  const auto refusal = [](const std::string& text, FileFormat format) {
    return std::string(ReadProfiles(text, format, {"prod"}).status().message());
  };
  EXPECT_THAT(refusal("a: 1\n---\nspring.profiles: eu | us\n", FileFormat::kYaml),
              HasSubstr("use one of default, eu, us"));
  EXPECT_THAT(refusal("spring.profiles: prod\n---\n- a\n", FileFormat::kYaml),
              HasSubstr("has to be a mapping"));
  EXPECT_THAT(refusal("a: 1\n---\nb: [\n", FileFormat::kYaml), HasSubstr("no well-formed YAML"));
  EXPECT_THAT(refusal("{}", FileFormat::kJson), HasSubstr("leave out --profile"));
  EXPECT_THAT(ErrorOf("a=1\n#---\na=2\n", FileFormat::kProperties), HasSubstr("--profile NAME"));
}

TEST(ConfigDocumentsTest, ATreeOfYamlIsLaidFlat) {
  EXPECT_THAT(
      Read("db:\n  host: x.example\n  port: 5432\n  tls: true\n  old: ~\nname: 'shop'\n", FileFormat::kYaml),
      ElementsAre(Pair("db.host", "text:x.example"), Pair("db.old", "hidden"), Pair("db.port", "json:5432"),
                  Pair("db.tls", "json:true"), Pair("name", "text:shop")));
}

TEST(ConfigDocumentsTest, ATreeOfJsonIsLaidFlat) {
  EXPECT_THAT(
      Read(R"({"db": {"host": "x", "port": 1, "deep": {"on": false}}, "none": null})", FileFormat::kJson),
      ElementsAre(Pair("db.deep.on", "json:false"), Pair("db.host", "text:x"), Pair("db.port", "json:1"),
                  Pair("none", "hidden")));
}

TEST(ConfigDocumentsTest, ListsAndEmptyObjectsAreOneItem) {
  EXPECT_THAT(Read("hosts: [a, 'b', 3, {x: null}]\nempty: {}\nnone: []\n", FileFormat::kYaml),
              ElementsAre(Pair("empty", "json:{}"), Pair("hosts", R"(json:["a","b",3,{"x":null}])"),
                          Pair("none", "json:[]")));
}

TEST(ConfigDocumentsTest, NumbersAreKeptAsTheyAreWritten) {
  EXPECT_THAT(
      Read("a: 1.10\nb: 0x1f\nc: 010\nd: 1e3\ne: .5\nf: '7'\ng: !!str 8\nh: yes\n", FileFormat::kYaml),
      ElementsAre(Pair("a", "json:1.10"), Pair("b", "yaml:0x1f"), Pair("c", "yaml:010"),
                  Pair("d", "json:1e3"), Pair("e", "yaml:.5"), Pair("f", "text:7"), Pair("g", "text:8"),
                  Pair("h", "text:yes")));
}

TEST(ConfigDocumentsTest, NumbersKeepTheirTextInJsonAndInLists) {
  EXPECT_THAT(
      Read(R"({"a": 1.10, "b": 1e3, "c": 12345678901234567890123, "d": [{"e": 2.50}]})", FileFormat::kJson),
      ElementsAre(Pair("a", "json:1.10"), Pair("b", "json:1e3"), Pair("c", "json:12345678901234567890123"),
                  Pair("d", R"(json:[{"e":2.50}])")));
  EXPECT_THAT(
      Read("a: [3.9, 3.10, True]\nb: [0x1F, .inf]\nc: FALSE\n", FileFormat::kYaml),
      ElementsAre(Pair("a", "json:[3.9,3.10,true]"), Pair("b", "yaml:[0x1F,.inf]"), Pair("c", "json:false")));
}

TEST(ConfigDocumentsTest, MergeKeysAreWrittenOut) {
  EXPECT_THAT(Read("base: &b {x: 1}\na:\n  <<: *b\n", FileFormat::kYaml),
              ElementsAre(Pair("a.x", "json:1"), Pair("base.x", "json:1")));
}

TEST(ConfigDocumentsTest, AnEmptyDocumentHasNoItems) {
  EXPECT_TRUE(Read("", FileFormat::kYaml).empty());
  EXPECT_TRUE(Read("# nothing\n", FileFormat::kYaml).empty());
  EXPECT_TRUE(Read("{}", FileFormat::kJson).empty());
  EXPECT_TRUE(Read("", FileFormat::kProperties).empty());
  EXPECT_TRUE(Read("\n# x\n", FileFormat::kEnv).empty());
}

TEST(ConfigDocumentsTest, WhatIsNotWellFormedIsRefusedWithAPlace) {
  EXPECT_THAT(ErrorOf("a: [1", FileFormat::kYaml), HasSubstr("line 1"));
  EXPECT_THAT(ErrorOf("{\"a\": }", FileFormat::kJson), HasSubstr("line 1, column 7"));
  EXPECT_THAT(ErrorOf("{\"a\": 1e999}", FileFormat::kJson), HasSubstr("too large"));
  EXPECT_THAT(ErrorOf("a = 1\nb = \\u12", FileFormat::kProperties), HasSubstr("line 2"));
  EXPECT_THAT(ErrorOf("A=1\nB='x", FileFormat::kEnv), HasSubstr("line 2"));
  EXPECT_THAT(ErrorOf("A=\"x\" y", FileFormat::kEnv), HasSubstr("line 1"));
  EXPECT_THAT(ErrorOf("no pair", FileFormat::kEnv), HasSubstr("KEY=VALUE"));
  EXPECT_THAT(ErrorOf("- 1", FileFormat::kYaml), HasSubstr("mapping"));
  EXPECT_THAT(ErrorOf("[]", FileFormat::kJson), HasSubstr("object"));
  EXPECT_THAT(ErrorOf("a: 1\n---\nb: 1\n", FileFormat::kYaml), HasSubstr("several documents"));
  EXPECT_THAT(ErrorOf("a: !secret x", FileFormat::kYaml), HasSubstr("!secret"));
}

TEST(ConfigDocumentsTest, WhatIsNoUtf8IsRefusedWhereverItStands) {
  for (const char* text : {"a: gr\xf6n", "gr\xf6n: a", "a: [gr\xf6n]", "a: [{gr\xf6n: 1}]"}) {
    EXPECT_THAT(ErrorOf(text, FileFormat::kYaml), HasSubstr("iconv"));
  }
  EXPECT_THAT(ErrorOf("A=gr\xf6n", FileFormat::kEnv), HasSubstr("iconv"));
}

TEST(ConfigDocumentsTest, AKeyThatIsThereTwiceIsRefused) {
  EXPECT_THAT(ErrorOf("a: 1\na: 2\n", FileFormat::kYaml), HasSubstr("key a is there twice"));
  EXPECT_THAT(ErrorOf(R"({"a": 1, "a": 2})", FileFormat::kJson), HasSubstr("name a is there twice"));
  EXPECT_THAT(ErrorOf(R"({"a": [{"b": 1, "b": 2}]})", FileFormat::kJson), HasSubstr("name b is there twice"));
  EXPECT_THAT(ErrorOf(R"({"a.b": 1, "a": {"b": 2}})", FileFormat::kJson),
              HasSubstr("key a.b is there twice"));
  EXPECT_THAT(ErrorOf("a=1\na=2\n", FileFormat::kProperties), HasSubstr("key a is there twice"));
  EXPECT_THAT(ErrorOf("A=1\nexport A=2\n", FileFormat::kEnv), HasSubstr("key A is there twice"));
}

TEST(ConfigDocumentsTest, WhatIsTooDeepOrTooMuchIsRefused) {
  std::string deep, yaml;
  for (int i = 0; i < 200; ++i) deep += "{\"a\":";
  deep += "1" + std::string(200, '}');
  EXPECT_THAT(ErrorOf(deep, FileFormat::kJson), HasSubstr("100 levels"));
  const std::string list = "{\"a\":" + std::string(100'000, '[') + std::string(100'000, ']') + "}";
  EXPECT_THAT(ErrorOf(list, FileFormat::kJson), HasSubstr("100 levels"));
  EXPECT_THAT(ErrorOf("a: " + std::string(150, '[') + std::string(150, ']'), FileFormat::kYaml),
              HasSubstr("100 levels"));
  // Each line stands for ten of the one before.
  yaml = "l0: &l0 [x]\n";
  for (int i = 1; i <= 9; ++i) {
    yaml += "l" + std::to_string(i) + ": &l" + std::to_string(i) + " [";
    for (int j = 0; j < 10; ++j) yaml += "*l" + std::to_string(i - 1) + (j < 9 ? "," : "");
    yaml += "]\n";
  }
  EXPECT_THAT(ErrorOf(yaml, FileFormat::kYaml), HasSubstr("values"));
}

TEST(ConfigDocumentsTest, KeysArePartedAtDotsUnlessAnotherItemStandsInTheWay) {
  const ConfigItems items =
      Items({{"a", "1"}, {"a.b", "2"}, {"a.b.c", "3"}, {"x.p", "4"}, {"x.p.z", "5"}, {"x.q", "6"}});
  EXPECT_EQ(WriteDocument(items, FileFormat::kYaml),
            "a: \"1\"\na.b: \"2\"\na.b.c: \"3\"\nx:\n  p: \"4\"\n  p.z: \"5\"\n  q: \"6\"\n");
  EXPECT_EQ(Read(WriteDocument(items, FileFormat::kYaml), FileFormat::kYaml), Shown(items));
}

TEST(ConfigDocumentsTest, ValuesHaveTheirTypesWhereTheyComeBackTheSame) {
  ConfigItems items = Items({{"m", "8080"},
                             {"b", "true"},
                             {"l", "[1,2]"},
                             {"e", "{}"},
                             {"pretty", "[1, 2]"},
                             {"o", "{\"x\":1}"},
                             {"f", "1.10"}},
                            v1::CONFIG_FORMAT_JSON);  // clang-format off
  items["t"] = Items({{"t", "8080"}})["t"];
  items["h"].set_key("h");
  items["h"].set_hidden(true);
  EXPECT_EQ(WriteDocument(items, FileFormat::kYaml),
            "b: true\ne: {}\nf: 1.10\nh: ~\nl:\n  - 1\n  - 2\nm: 8080\no: \"{\\\"x\\\":1}\"\n"
            "pretty: \"[1, 2]\"\nt: \"8080\"\n");  // clang-format on
  EXPECT_THAT(WriteDocument(items, FileFormat::kJson), HasSubstr("\"m\": 8080"));
}

TEST(ConfigDocumentsTest, PropertiesAreWrittenInAscii) {
  EXPECT_EQ(WriteDocument(Items({{"größe", "café 😀"}}), FileFormat::kProperties),
            "gr\\u00f6\\u00dfe = caf\\u00e9 \\ud83d\\ude00\n");
}

TEST(ConfigDocumentsTest, SomeKeysDoNotFitIntoAnEnvFile) {
  for (const char* key : {"a b", "a=b", "#a", "a\"b"}) EXPECT_FALSE(formats::IsEnvKey(key)) << key;
  for (const char* key : {"_A", "db.host", "größe", "a[0]"}) EXPECT_TRUE(formats::IsEnvKey(key)) << key;
}

// --- There and back ---

std::string RandomText(std::mt19937_64& random, bool is_key) {
  static constexpr const char* kKeyParts[] = {"a", "b", "Z", "0", ".", "..", "_",
                                              "-", "/", ":", "@", "+", "~"};
  static constexpr const char* kParts[] = {
      "a",  "0", "1e3", "null", "true", "~",  " ",    "  ",   "\t",    "\n",    "\r",  "'",  "\"",
      "\\", "#", " #",  "=",    ":",    ": ", "- ",   "{",    "}",     "[",     "]",   "$x", "`",
      "!",  "%", "&",   "*",    "ä",    "😀", "\x01", "\x7f", "u0041", "\\u12", "yes", "."};
  std::string text = is_key ? "k" : "";
  for (uint64_t i = random() % 8; i > 0; --i) {
    text += is_key ? kKeyParts[random() % std::size(kKeyParts)] : kParts[random() % std::size(kParts)];
  }
  return text;
}

TEST(ConfigDocumentsTest, AnyItemsComeBackAsTheyWere) {
  std::mt19937_64 random(4711);
  for (int round = 0; round < 2'000; ++round) {
    std::vector<std::pair<std::string, std::string>> values;
    for (uint64_t i = random() % 6; i > 0; --i) {
      values.emplace_back(RandomText(random, true), RandomText(random, false));
    }
    const ConfigItems items = Items(values);
    for (const FileFormat format : kAll) {
      const std::string text = WriteDocument(items, format);
      ASSERT_EQ(Read(text, format), Shown(items)) << text;
    }
  }
}

TEST(ConfigDocumentsTest, AFileIsExportedAsItWasImported) {
  const std::pair<std::string, FileFormat> files[] = {
      {"\"$schema\": x\n\"/**\": closed\nflat.key: 1.10\nhosts:\n  a.example:\n    port: 0x1F\n"
       "  b:\n    example: .inf\nlist:\n  - a.b: 0644\n    c:\n      - - 1\n        - {}\n\"slow größe\": "
       "1e3\n",
       FileFormat::kYaml},
      {"? " + std::string(1'100, 'k') + "\n: 1\n", FileFormat::kYaml},
      {"{\n  \"Level\": {\n    \"Microsoft\": {\n      \"a\": [\n        1.10,\n        []\n      ]\n    },\n"
       "    \"Microsoft.hosting\": 12345678901234567890123\n  }\n}\n",
       FileFormat::kJson},
      {"%dev.port = 1\nlog.\"org.hibernate\".level = x\nservers[0].url = y\n", FileFormat::kProperties},
      {"CERTIFICATE=\"a\\nb\"\n_JAVA_OPTIONS=-Xmx1g\n", FileFormat::kEnv}};
  for (const auto& [text, format] : files) {
    const ConfigItems items = ReadDocument(text, format).value();
    EXPECT_EQ(WriteDocument(items, format), text);
    for (const FileFormat other : {format, FileFormat::kYaml, FileFormat::kJson, FileFormat::kProperties}) {
      const std::string exported = WriteDocument(items, other);
      EXPECT_TRUE(ChangedItems(items, ReadDocument(exported, other).value(), other).empty()) << exported;
    }
  }
}

TEST(ConfigDocumentsTest, ADotWithinANameIsAChangeOnlyIfTheExportDiffers) {
  const auto changes = [](const ConfigItems& stored, const std::string& yaml) {
    return ChangedItems(stored, ReadDocument(yaml, FileFormat::kYaml).value(), FileFormat::kYaml).size();
  };
  EXPECT_EQ(changes(Items({{"a.b", "x"}}), "a: {b: x}"), 0u);
  EXPECT_EQ(changes(Items({{"a.b", "x"}}), "a.b: x"), 1u);
  EXPECT_EQ(changes(Items({{"a", "x"}, {"a.b", "x"}}), "a: x\na.b: x"), 0u);
}

TEST(ConfigDocumentsTest, JsonGetsTheValuesOfNumbersThatOnlyYamlCanSpell) {
  const ConfigItems items = ReadDocument("a: 0x1F\nb: 0644\nc: .inf\n", FileFormat::kYaml).value();
  EXPECT_EQ(WriteDocument(items, FileFormat::kJson),
            "{\n  \"a\": 31,\n  \"b\": \"0644\",\n  \"c\": \".inf\"\n}\n");
}

TEST(ConfigDocumentsTest, NoTextHarmsTheReaders) {
  std::mt19937_64 random(4712);
  for (int round = 0; round < 5'000; ++round) {
    std::string text;
    for (uint64_t i = random() % 20; i > 0; --i) text += RandomText(random, false);
    for (const FileFormat format : kAll) (void)ReadDocument(text, format).ok();
  }
}

TEST(ConfigDocumentsTest, TheFormatIsThatOfTheEnding) {
  EXPECT_EQ(FileFormatOf("a/b.yml"), FileFormat::kYaml);
  EXPECT_EQ(FileFormatOf("b.yaml"), FileFormat::kYaml);
  EXPECT_EQ(FileFormatOf(".env"), FileFormat::kEnv);
  EXPECT_EQ(FileFormatOf("prod.env"), FileFormat::kEnv);
  EXPECT_EQ(FileFormatOf("x.properties"), FileFormat::kProperties);
  EXPECT_EQ(FileFormatOf("x.json"), FileFormat::kJson);
  EXPECT_EQ(FileFormatOf("SHOP.YML"), FileFormat::kYaml);
  EXPECT_EQ(FileFormatOf("app/.env.production"), FileFormat::kEnv);
  EXPECT_EQ(FileFormatOf(".env.json"), FileFormat::kJson);
  EXPECT_EQ(FileFormatOf(".env.d/notes"), std::nullopt);
  EXPECT_EQ(FormatOfFile("X.JSON"), v1::CONFIG_FORMAT_JSON);
  EXPECT_EQ(FileFormatOf("x.txt"), std::nullopt);
  EXPECT_EQ(FileFormatOf("-"), std::nullopt);
  EXPECT_EQ(FormatOfFile("x.yml"), v1::CONFIG_FORMAT_YAML);
  EXPECT_EQ(FormatOfFile("x.toml"), v1::CONFIG_FORMAT_TOML);
  EXPECT_EQ(FormatOfFile("x.txt"), v1::CONFIG_FORMAT_UNSPECIFIED);
}

// --- Differences ---

v1::ConfigItemChange Change(const std::string& key, const std::string& before, const std::string& after) {
  v1::ConfigItemChange change;
  change.set_key(key);
  change.mutable_before()->set_value(before);
  change.mutable_before()->set_format(v1::CONFIG_FORMAT_TEXT);
  change.mutable_after()->set_value(after);
  change.mutable_after()->set_format(v1::CONFIG_FORMAT_TEXT);
  return change;
}

std::string Printed(const v1::ConfigDiff& diff, bool colours = false) {
  std::ostringstream out;
  PrintDiff(out, diff, colours);
  return out.str();
}

TEST(ConfigDiffTest, EachItemIsShownWithWhatGoesAndComes) {
  v1::ConfigDiff diff;
  *diff.add_items() = Change("port", "80", "81");
  *diff.add_items() = Change("new", "", "x");
  diff.mutable_items(1)->clear_before();
  *diff.add_items() = Change("old", "x", "");
  diff.mutable_items(2)->mutable_after()->set_hidden(true);
  diff.set_schema_changed(true);
  EXPECT_EQ(Printed(diff),
            "changed  port (text)\n  - 80\n  + 81\nadded    new (text)\n  + x\nchanged  old (text → "
            "hidden)\n  - x\n"
            "another schema\n");
  EXPECT_THAT(Printed(diff, true), HasSubstr("\x1b[31m  - 80\x1b[0m\n\x1b[32m  + 81\x1b[0m\n"));
  EXPECT_EQ(Printed({}), "nothing differs\n");
}

TEST(ConfigDiffTest, OfLongValuesTheLinesThatDiffer) {
  v1::ConfigDiff diff;
  *diff.add_items() = Change("f", "1\n2\n3\n4\n5\n6\n7\n8\n", "1\n2\n3\n4\nfive\n6\n7\n8\n");
  EXPECT_EQ(Printed(diff), "changed  f (text)\n    …\n    3\n    4\n  - 5\n  + five\n    6\n    7\n    …\n");
}

TEST(ConfigDiffTest, TwoDistantLinesOfAVeryLongValueStayTwoLines) {
  std::string middle;
  for (int line = 0; line < 100'000; ++line) middle += line % 2 == 0 ? "}\n" : std::to_string(line) + "\n";
  v1::ConfigDiff diff;
  *diff.add_items() = Change("f", "a\n" + middle + "z", "A\n" + middle + "}");
  EXPECT_EQ(Printed(diff),
            "changed  f (text)\n  - a\n  + A\n    }\n    1\n    …\n    }\n    99999\n  - z\n  + }\n");
}

TEST(ConfigDiffTest, ThousandsOfChangesLeaveTheOtherRecordsAlone) {
  std::vector<std::string> names(5000);
  std::vector<std::string_view> before, after;
  for (size_t record = 0; record < names.size(); ++record) {
    names[record] = "s" + std::to_string(record);
    before.insert(before.end(), {names[record], record % 2 == 0 ? "on" : "off", "port: 80"});
    if (record < 1000 || record >= 2000) after.insert(after.end(), {names[record], "off", "port: 80"});
  }
  const std::vector<DiffLine> lines = CompareLines(before, after);
  EXPECT_EQ(std::ranges::count(lines, '-', &DiffLine::sign), 3000 + 2000);
  EXPECT_EQ(std::ranges::count(lines, '+', &DiffLine::sign), 2000);
}

TEST(ConfigDiffTest, TheLinesGiveBothTextsAgainAlsoIfMostHaveMoved) {
  std::mt19937 random(7);
  std::vector<std::string> words(3000);
  for (size_t i = 0; i < words.size(); ++i) words[i] = std::to_string(i);
  for (int round = 0; round <= 300; ++round) {
    // The last round is too large for the shortest difference.
    const auto text = [&] {
      std::vector<std::string_view> lines(round == 300 ? 4000 + random() % 1000 : random() % 12);
      for (std::string_view& line : lines) line = words[random() % (round == 300 ? words.size() : 6)];
      return lines;
    };
    const std::vector<std::string_view> before = text(), after = text();
    std::vector<std::string_view> old_lines, new_lines;
    char last = ' ';
    for (const DiffLine& line : CompareLines(before, after)) {
      if (line.sign != '+') old_lines.push_back(line.text);
      if (line.sign != '-') new_lines.push_back(line.text);
      ASSERT_FALSE(std::exchange(last, line.sign) == '+' && line.sign == '-');
    }
    ASSERT_TRUE(old_lines == before && new_lines == after) << round;
    if (round == 300) break;
    // It keeps a longest common subsequence.
    std::vector<size_t> longest(after.size() + 1);
    for (const std::string_view line : before) {
      const std::vector<size_t> above = longest;
      for (size_t i = 0; i < after.size(); ++i)
        longest[i + 1] = line == after[i] ? above[i] + 1 : std::max(above[i + 1], longest[i]);
    }
    ASSERT_EQ(CompareLines(before, after).size(), before.size() + after.size() - longest.back()) << round;
  }
}

TEST(ConfigDiffTest, NothingOfAValueReachesTheTerminalUnescaped) {
  v1::ConfigDiff diff;
  *diff.add_items() = Change("f", "\x1b[2J", "x");
  EXPECT_EQ(Printed(diff).find('\x1b'), std::string::npos);
}

// --- Steps ---

TEST(RolloutSyntaxTest, StepsComeBackAsTheyWere) {
  for (const char* text : {"label:canary=yes", "10%", "label:a=1,label:b=2,zone:north,12.5%",
                           "zone:a,zone:b|cidr:10.0.0.0/8", "cidr:2001:db8::/32", "label:url=a=b", "0%"}) {
    const auto step = ParseStep(text);
    ASSERT_TRUE(step.ok()) << step.status();
    EXPECT_EQ(StepText(*step), text);
  }
  EXPECT_EQ(StepText(*ParseStep("10%,zone:north")), "zone:north,10%");
  EXPECT_EQ(ParseStep("zone:north,10%|zone:south")->selectors_size(), 2);
}

TEST(RolloutSyntaxTest, WhatIsNoStepIsRefused) {
  for (const char* text : {"", "10", "%", "-1%", "101%", "nan%", "zone:", "zone", "label:x", "label:=y",
                           "10%,20%", "a,b", "zone:a||zone:b", "color:red"}) {
    EXPECT_EQ(ParseStep(text).status().code(), absl::StatusCode::kInvalidArgument) << text;
  }
}

}  // namespace
}  // namespace cairn::client
