#include "common/http/answer_head.h"

#include <string>

#include "gtest/gtest.h"

namespace cairn {
namespace {

TEST(AnswerHeadTest, ItWaitsForTheFinalHeadHoweverTheBytesArrive) {
  const std::string text =
      "HTTP/1.1 100\n\nHTTP/1.1 103 Early Hints\r\nLocation: /hint\r\n\r\nHTTP/1.0  302\nA: b\n "
      "c\nlocation:\n /x\n\n";
  for (size_t size = 0; size < text.size(); ++size) {
    AnswerHead head(/*for_check=*/false);
    EXPECT_EQ(head.Add(text.substr(0, size)), std::nullopt) << size;
    EXPECT_EQ(head.Add(text.substr(size) + "a\nb"),
              "HTTP/1.0 302 \r\nA: b\r\n c\r\nlocation:\r\n /x\r\n\r\na\nb")
        << size;
  }
  EXPECT_EQ(AnswerHead(/*for_check=*/true).Add(text), "HTTP/1.0 302 \r\nlocation:\r\n /x\r\n\r\n");
}

TEST(AnswerHeadTest, ASwitchOfProtocolsAndOtherTextAreFinal) {
  for (const std::string text :
       {"HTTP/1.1 101 Switching Protocols\r\n\r\nHTTP/1.1 200 OK\r\n\r\n", "SSH-2.0", "\x15\x03", "\n"})
    EXPECT_EQ(AnswerHead(/*for_check=*/true).Add(text), text);
}

}  // namespace
}  // namespace cairn
