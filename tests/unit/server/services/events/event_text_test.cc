#include "server/services/events/event_text.h"

#include <random>
#include <string>
#include <vector>

#include "common/utf8.h"
#include "gtest/gtest.h"
#include "server/services/events/event_filter.h"

namespace cairn::server {
namespace {

TEST(EventTextTest, NoTextLeavesItsCodeSpanOrMentionsAnybody) {
  const std::vector<std::string> parts = {"`",  "```", "<!channel>",    "<@U1>",  "@all",   "\n",   "\r",
                                          "\\", "*",   "[a](http://b)", "\u202e", "\u2028", "\xff", "\u00e4",
                                          " ",  "x"};
  std::mt19937 random(3);
  for (int round = 0; round < 2000; ++round) {
    std::string text;
    for (size_t left = random() % (round % 10 == 0 ? 300 : 6); left > 0; --left)
      text += parts[random() % parts.size()];
    const std::string quoted = QuoteForChat(text);
    ASSERT_TRUE(IsUtf8(quoted) && quoted.size() > 2 && quoted.front() == '`' && quoted.back() == '`')
        << quoted;
    ASSERT_FALSE(quoted.ends_with("\\`")) << quoted;
    for (const char* active : {"`", "<", ">", "@", "\n", "\r", "://", "\u202e", "\u2028"})
      ASSERT_EQ(quoted.substr(1, quoted.size() - 2).find(active), std::string::npos) << quoted;
  }
  EXPECT_EQ(QuoteForChat("shop/prod/cart_1: 5 * 3"), "`shop/prod/cart_1: 5 * 3`");
}

TEST(EventTextTest, EachSentenceQuotesAllTextsOfUsers) {
  v1::Event event;
  for (std::string* text :
       {event.mutable_name(), event.mutable_item(), event.mutable_cause(), event.mutable_user(),
        event.mutable_caller_address(), event.mutable_service()->mutable_address(),
        event.mutable_audit()->mutable_call()})
    *text = "@all";
  for (const EventType& type : EventTypes()) {
    event.set_type(std::string(type.name));
    for (const bool is_automatic : {false, true}) {
      event.set_automatic(is_automatic);
      EXPECT_EQ(SentenceOf(event, QuoteForChat).find_first_of("@$"), std::string::npos) << type.name;
    }
  }
}

TEST(EventFilterTest, AKindIsAWholeWordAndAPrefixIsText) {
  v1::Event event;
  event.set_type("rollout.aborted");
  event.set_name("shop/prod/cart");
  EXPECT_TRUE(EventFilter::Of({"rollout"}, {"other/", "shop/"})->Matches(event));
  EXPECT_TRUE(EventFilter::Of({"draft", "rollout.aborted"}, {})->Matches(event));
  EXPECT_FALSE(EventFilter::Of({"rollout.started"}, {})->Matches(event));
  EXPECT_FALSE(EventFilter::Of({}, {"prod"})->Matches(event));
  EXPECT_FALSE(EventFilter::Of({"roll"}, {}).ok());
}

}  // namespace

}  // namespace cairn::server
