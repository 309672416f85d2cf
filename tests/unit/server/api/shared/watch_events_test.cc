#include "server/api/shared/watch_events.h"

#include <memory>
#include <string>
#include <utility>

#include "gtest/gtest.h"

namespace cairn::server {
namespace {

std::shared_ptr<const std::string> Response(std::string bytes) {
  return std::make_shared<const std::string>(std::move(bytes));
}

TEST(EventTextsTest, AResponseIsWrittenOnceHoweverManyAreSentIt) {
  int written = 0;
  EventTexts texts{[&](const std::string& response) {
    ++written;
    return "data: " + response;
  }};
  const auto first = Response("1"), second = Response("1");
  const auto text = texts.Of(first);
  EXPECT_EQ(text->text, "data: 1");
  EXPECT_EQ(texts.Of(first), text);
  EXPECT_EQ(written, 1);
  EXPECT_NE(texts.Of(second), text) << "another response, though it says the same";
  EXPECT_EQ(texts.Of(first), text);
  EXPECT_EQ(written, 2);
}

TEST(EventTextsTest, NoLaterResponseGetsTheAddressOfOneThatHasAText) {
  EventTexts texts{[](const std::string& response) { return response; }};
  for (int i = 0; i < 3000; ++i) ASSERT_EQ(texts.Of(Response(std::to_string(i)))->text, std::to_string(i));
}

TEST(EventTextsTest, FewTextsAreKept) {
  int written = 0;
  EventTexts texts{[&](const std::string&) {
    ++written;
    return std::string(5 << 20, 'x');
  }};
  const auto first = Response("");
  texts.Of(first);
  for (int i = 0; i < 3; ++i) texts.Of(Response(""));
  texts.Of(first);
  EXPECT_EQ(written, 5);
}

}  // namespace
}  // namespace cairn::server
