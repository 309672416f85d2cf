#include "common/http/answer_head.h"

#include <string>

#include "gtest/gtest.h"

namespace cairn {
namespace {

TEST(AnswerHeadTest, ItWaitsForTheFinalHeadHoweverTheBytesArrive) {
  const std::string head =
      "HTTP/1.1 100\n\nHTTP/1.1 103 Early Hints\r\nLocation: /hint\r\n\r\nHTTP/1.0  302\nA: b\nlocation: "
      "/x\n\n";
  for (size_t size = 0; size < head.size(); ++size)
    EXPECT_EQ(WithStrictHead(head.substr(0, size), /*only_location=*/false), std::nullopt) << size;
  EXPECT_EQ(WithStrictHead(head + "a\nb", /*only_location=*/false),
            "HTTP/1.0 302 \r\nA: b\r\nlocation: /x\r\n\r\na\nb");
  EXPECT_EQ(WithStrictHead(head, /*only_location=*/true), "HTTP/1.0 302 \r\nlocation: /x\r\n\r\n");
}

TEST(AnswerHeadTest, ASwitchOfProtocolsAndOtherTextAreFinal) {
  for (const std::string text :
       {"HTTP/1.1 101 Switching Protocols\r\n\r\nHTTP/1.1 200 OK\r\n\r\n", "SSH-2.0", "\x15\x03"})
    EXPECT_EQ(WithStrictHead(text, /*only_location=*/true), text);
}

}  // namespace
}  // namespace cairn
