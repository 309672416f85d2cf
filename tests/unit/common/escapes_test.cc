#include "common/escapes.h"

#include <string>

#include "gtest/gtest.h"

namespace cairn {
namespace {

TEST(PercentDecodeTest, DecodesEachEscapeOnce) {
  bool malformed = false;
  EXPECT_EQ(PercentDecode("%41b%2541%fF%00", '+', &malformed), std::string("Ab%41\xff\0", 7));
  EXPECT_FALSE(malformed);
  EXPECT_EQ(PercentDecode({}), "");
}

TEST(PercentDecodeTest, ReplacesOnlyALiteralPlus) {
  EXPECT_EQ(PercentDecode("a+b%2B"), "a+b+");
  EXPECT_EQ(PercentDecode("a+b%2B", ' '), "a b+");
}

TEST(PercentDecodeTest, KeepsAndReportsAMalformedEscape) {
  for (const char* text : {"%", "a%4", "%4g", "%g4", "%-1", "%+1", "% 1", "%0x"}) {
    bool malformed = false;
    EXPECT_EQ(PercentDecode(text, '+', &malformed), text);
    EXPECT_TRUE(malformed) << text;
  }
  EXPECT_EQ(PercentDecode("%%41"), "%A");
}

}  // namespace
}  // namespace cairn
