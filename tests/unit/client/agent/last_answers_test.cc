#include "client/agent/consul/last_answers.h"

#include <string>

#include "gtest/gtest.h"

namespace cairn::agent {
namespace {

HttpAnswer AnswerWith(unsigned status, const std::string& body) {
  return {.status = status,
          .reason = "",
          .location = "",
          .body = body,
          .headers = {{"X-Consul-LastContact", "500"}}};
}

TEST(LastAnswersTest, TheAgeCountsFromTheLastConfirmation) {
  LastAnswers answers;
  const SteadyClock::time_point start;
  answers.Note("a", AnswerWith(200, "[]"), start);
  answers.Note("a", AnswerWith(200, "[]"), start + std::chrono::seconds(7));
  HttpAnswer found = answers.Find("a", start + std::chrono::seconds(10)).value_or(HttpAnswer());
  EXPECT_EQ(found.headers["X-Consul-LastContact"], "3500");
  EXPECT_EQ(found.headers["Age"], "3");
}

TEST(LastAnswersTest, ARefusalEndsAnAnswerAndARateLimitDoesNot) {
  LastAnswers answers;
  answers.Note("a", AnswerWith(200, "[]"), {});
  answers.Note("a", AnswerWith(429, "too many requests"), {});
  EXPECT_EQ(answers.Find("a", {}).value_or(HttpAnswer()).status, 200u);
  answers.Note("a", AnswerWith(403, "ACL not found"), {});
  EXPECT_FALSE(answers.Find("a", {}).has_value());
}

TEST(LastAnswersTest, TheLongestUnusedAnswerGoesFirst) {
  LastAnswers answers(100'000);
  for (const char* key : {"a", "b", "a", "c"})
    answers.Note(key, AnswerWith(200, std::string(40'000, 'x')), {});
  answers.Note("huge", AnswerWith(200, std::string(90'000, 'x')), {});
  for (const char* key : {"a", "c"}) EXPECT_TRUE(answers.IndexOf(key).has_value()) << key;
  for (const char* key : {"b", "huge"}) EXPECT_FALSE(answers.IndexOf(key).has_value()) << key;
}

}  // namespace
}  // namespace cairn::agent
