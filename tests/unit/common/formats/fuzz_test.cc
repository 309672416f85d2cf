// Feeds generated input to every reader. The seed is fixed. For a longer run with other seeds:
//   formats_test --gtest_filter='FuzzTest.*' --gtest_shuffle --gtest_repeat=100
#include <cstddef>
#include <random>
#include <span>
#include <string>
#include <string_view>

#include "absl/strings/escaping.h"
#include "common/formats/document.h"
#include "common/formats/env_reader.h"
#include "common/formats/json_reader.h"
#include "common/formats/properties_reader.h"
#include "common/formats/yaml_reader.h"
#include "common/utf8.h"
#include "gtest/gtest.h"
#include "nlohmann/json.hpp"

namespace cairn::formats {
namespace {

// clang-format off
constexpr std::string_view kPieces[] = {
    "\n", "\n", "\n  ", "\n    ", " ", " ", "\t", "\r", "\r\n", ": ", ":", "- ", "-", "? ", ",", "[", "]", "{", "}",
    "\"", "'", "\\", "\\\n", "\\u", "\\ud83d", "\\ude00", "\\x", "\\U0001", "\\0", "\\L", "#", " #", "|", "|+", ">-",
    "|2", ">\n", "&a ", "&b", "*a", "*b ", "<<: ", "!", "!!", "!!int ", "!!str ", "!e!", "!<x>", "%41", "%c3", "%",
    "---", "\n---\n", "\n...\n", "%YAML 1.1\n", "%YAML 1.3\n", "%TAG !e! x\n", "//", "/*", "*/", "=", "export ",
    "\n#---\n", "a", "key", "0", "0x1F", "1.10", "1e999", ".inf", "true", "null", "~", "ä", "😀", "\xc2\x85",
    "\xc2\xa0", "\xe2\x80\xa8", "\xef\xbb\xbf", "\xff\xfe", "\xc3", "\x01", "\x7f", std::string_view("\0", 1)};

constexpr std::string_view kSamples[] = {
    "",
    "base: &a\n  x: 1\n  y: [a, 'b', \"c\\n\"]\nnext:\n  <<: *a\n  z: !!str 5\nlist:\n- a: 1\n  b:\n- - 2\n",
    "a: |\n  one\n\n  two\nb: >+\n  three\n   four\n\n? [c]\n: d\n  e\nf: \"x\n  y\"\ng: [\n  1\n]\n",
    "%YAML 1.1\n%TAG !e! tag:x,2000:\n--- !e!map\n&b k: !e!s |-\n  x\nl: {*b : 'x\n\n  y', m}\n...\n",
    "{\"a\": [1.10, -0, true, null, {\"b\": \"\\u00e4\\\"\"}], \"c\": {}, \"d\": 1e3}",
    "{ // one\n\"a\": [1, /* two */ 2,],\n}",
    "a = 1\nb\\ c: \\u00e4\\\n  d\n#---\nexport E=\"x\ny\" # z\nF='g'\n"};
// clang-format on

class Generator {
 public:
  // The seed is 0 unless the tests are shuffled.
  Generator() : random_(GTEST_FLAG_GET(shuffle) ? testing::UnitTest::GetInstance()->random_seed() : 0) {}

  size_t Below(size_t limit) { return random_() % limit; }
  std::string_view OneOf(std::span<const std::string_view> all) { return all[Below(all.size())]; }

  std::string DamagedSample() {
    std::string text(OneOf(kSamples));
    for (size_t changes = 1 + Below(text.empty() ? 16 : 4); changes > 0; --changes) {
      const size_t at = Below(text.size() + 1);
      const size_t change = Below(10);
      if (change == 0) {
        text.resize(at);
      } else if (change == 1) {
        text.insert(at, text.substr(Below(text.size() + 1), 20));
      } else {
        text.replace(at, change < 5 ? Below(4) : 0, OneOf(kPieces));
      }
    }
    return text;
  }

  nlohmann::json Value(int depth) {
    const size_t kind = Below(depth == 0 ? 4 : 6);
    if (kind == 0) return Below(2) == 0 ? nlohmann::json() : nlohmann::json(Below(2) == 0);
    if (kind == 1) return static_cast<double>(Below(2'000)) / 8 - 100;
    if (kind < 4) return String();
    nlohmann::json value = kind == 4 ? nlohmann::json::array() : nlohmann::json::object();
    for (size_t count = Below(4); count > 0; --count) {
      (kind == 4 ? value.emplace_back() : value[String()]) = Value(depth - 1);
    }
    return value;
  }

 private:
  std::string String() {
    std::string text;
    for (size_t count = Below(5); count > 0; --count) {
      if (const std::string_view piece = OneOf(kPieces); IsUtf8(piece)) text += piece;
    }
    return text;
  }

  std::mt19937_64 random_;
};

// Also checks the promises of document.h.
nlohmann::json CheckedValue(const Node& node) {
  EXPECT_TRUE(IsUtf8(node.text) && IsUtf8(node.key));
  if (node.IsNull()) return nullptr;
  if (node.kind == Node::Kind::kString) return node.text;
  if (node.IsScalar()) return nlohmann::json::parse(JsonSpelling(node).value_or("null"));
  nlohmann::json value = node.IsMap() ? nlohmann::json::object() : nlohmann::json::array();
  for (const Node& child : node.children) {
    (node.IsMap() ? value[child.key] : value.emplace_back()) = CheckedValue(child);
  }
  EXPECT_EQ(value.size(), node.children.size()) << "a key is there twice";
  return value;
}

void CheckOutcome(const absl::StatusOr<Node>& root) {
  if (root.ok()) {
    CheckedValue(*root);
    return;
  }
  const std::string message(root.status().message());
  EXPECT_TRUE(absl::IsInvalidArgument(root.status()) && message.starts_with("line ") && IsUtf8(message))
      << message;
}

TEST(FuzzTest, DamagedInputGivesATreeOrAnErrorWithItsLine) {
  Generator generator;
  for (int round = 0; round < 4'000 && !HasFailure(); ++round) {
    const std::string text = generator.DamagedSample();
    SCOPED_TRACE(absl::CEscape(text));
    const auto source = static_cast<Source>(generator.Below(3));
    CheckOutcome(ReadYaml(text, source));
    CheckOutcome(ReadProperties(text, source));
    CheckOutcome(ReadEnv(text));
    const absl::StatusOr<Node> json = ReadJson(text, source);
    CheckOutcome(json);
    if (json.ok() && source == Source::kItem) {
      EXPECT_EQ(CheckedValue(*json), nlohmann::json::parse(text));
    }
  }
}

TEST(FuzzTest, GeneratedJsonHasTheSameValueForBothReaders) {
  Generator generator;
  for (int round = 0; round < 1'000 && !HasFailure(); ++round) {
    const nlohmann::json value = nlohmann::json::array({generator.Value(3)});
    const std::string text =
        value.dump(static_cast<int>(generator.Below(3)) - 1, ' ', generator.Below(2) == 0);
    for (const absl::StatusOr<Node>& root : {ReadJson(text), ReadYaml(text)}) {
      ASSERT_TRUE(root.ok()) << root.status() << " in " << text;
      EXPECT_EQ(CheckedValue(*root), value) << text;
    }
  }
}

}  // namespace
}  // namespace cairn::formats
