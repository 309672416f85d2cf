#include "server/api/keys/kv_json.h"

#include <string>

#include "common/utf8.h"
#include "gtest/gtest.h"

namespace cairn::server {
namespace {

TEST(Utf8Test, TextIsWhatIsWellFormedUtf8) {
  for (const char* text :
       {"", "a", "\n\x7f", "ä", "☃", "\xf0\x9f\x8e\x89", "\xed\x9f\xbf", "\xf4\x8f\xbf\xbf"}) {
    EXPECT_TRUE(IsUtf8(text)) << text;
  }
  // Lone and missing continuations, overlong forms, surrogates, beyond Unicode, cut off.
  for (const char* bytes :
       {"\x80", "\xc3", "a\xc3(", "\xc0\xaf", "\xc1\xbf", "\xe0\x80\xaf", "\xe2\x98", "\xed\xa0\x80",
        "\xf0\x80\x80\xaf", "\xf4\x90\x80\x80", "\xf8\x88\x80\x80\x80", "\xff"}) {
    EXPECT_FALSE(IsUtf8(bytes));
  }
}

TEST(KvJsonTest, OtherBytesAreBase64) {
  JsonWriter json;
  EXPECT_EQ(WriteKvBytes("\xff", WriteKvBytes("plain", json)).Take(), R"("plain",{"base64":"/w=="})");
}

TEST(KvJsonTest, ALeaseIsSixteenDigits) {
  EXPECT_EQ(LeaseText(0x1f), "000000000000001f");
  EXPECT_EQ(LeaseText(-1), "ffffffffffffffff");
}

}  // namespace
}  // namespace cairn::server
