#include "common/json_writer.h"

#include <array>
#include <cstdint>
#include <limits>
#include <random>
#include <string>

#include "gtest/gtest.h"
#include "nlohmann/json.hpp"

namespace cairn {
namespace {

TEST(JsonWriterTest, PutsCommasOnlyBetweenValues) {
  JsonWriter json(JsonEscapes::kShort, "data: ");
  json.BeginObject()
      .Name("a")
      .BeginList()
      .EndList()
      .Name("b")
      .BeginList()
      .Null()
      .Bool(true)
      .BeginObject()
      .EndObject();
  json.Number(std::numeric_limits<int64_t>::min())
      .QuotedNumber(std::numeric_limits<uint64_t>::max())
      .Raw("[1]");
  EXPECT_EQ(json.Base64("\xff").EndList().EndObject().Take("\n"),
            "data: "
            R"({"a":[],"b":[null,true,{},-9223372036854775808,"18446744073709551615",[1],"/w=="]})"
            "\n");
}

TEST(JsonWriterTest, WritesAnyBytesAsNlohmannJsonDoes) {
  constexpr std::array<uint8_t, 20> kOddBytes = {0,    '\n', 0x1f, '"',  '\\', '<',  '>',  0x7f, 0x80, 0x8f,
                                                 0x90, 0xa0, 0xbf, 0xc1, 0xc3, 0xe0, 0xed, 0xf0, 0xf4, 0xff};
  for (uint32_t seed = 1; seed <= 20'000; ++seed) {
    std::minstd_rand random(seed);
    std::string text(random() % 40, 'a');
    const size_t rarity = 1 + (random() % 20);
    for (char& byte : text)
      byte = static_cast<char>(random() % rarity == 0 ? kOddBytes.at(random() % kOddBytes.size())
                                                      : ' ' + (random() % 95));
    ASSERT_EQ(JsonWriter().String(text).Take(),
              nlohmann::json(text).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace))
        << "seed " << seed;
  }
}

TEST(AppendJsonStringTest, EscapesQuotesBackslashesAndControlCharacters) {
  std::string json = "[";
  AppendJsonString("a\"\\\n\x1f/\xc3\xa4", &json);
  EXPECT_EQ(json, "[\"a\\\"\\\\\\u000a\\u001f/\xc3\xa4\"");
}

}  // namespace
}  // namespace cairn
