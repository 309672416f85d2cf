#include "server/api/shared/shared_answers.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "boost/asio/executor_work_guard.hpp"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace cairn::server {
namespace {

class SharedAnswersTest : public testing::Test {
 protected:
  static HttpResponse OfSize(size_t bytes) { return HttpResponse::Text(200, std::string(bytes, 'x')); }

  // Adds the answer's text or error to `told_`, once there is one.
  void Ask(const AnswerKey& key, const absl::StatusOr<std::string>& text, bool has_left = false) {
    const Caller caller = Caller::Anonymous().WithHangUpCheck([has_left] { return has_left; });
    SharedAnswers<HttpResponse>::Done done = [this](const auto& answer) {
      told_.push_back(answer.ok() ? (*answer)->content() : absl::StatusCodeToString(answer.status().code()));
    };
    if (answers_.Join(key, caller, done)) return;
    const auto write = [text]() -> absl::StatusOr<HttpResponse> {
      if (!text.ok()) return text.status();
      return HttpResponse::Text(200, *text);
    };
    answers_.WriteOnWorker(worker_, {.key = key, .caller = caller, .write = write}, std::move(done));
  }

  const std::vector<std::string>& Told(size_t count) {
    const auto keep_running = boost::asio::make_work_guard(loop_);
    loop_.restart();
    while (told_.size() < count) loop_.run_one();
    return told_;
  }

  boost::asio::io_context loop_;
  rpc::RequestWorker worker_{loop_};
  SharedAnswers<HttpResponse> answers_{10'000};
  std::vector<std::string> told_;
};

TEST_F(SharedAnswersTest, ANewVersionReplacesItsAnswerAndNoOther) {
  answers_.Keep({"a", "1"}, OfSize(1000));
  answers_.Keep({"b", "1"}, OfSize(1000));
  const size_t bytes = answers_.bytes();
  EXPECT_EQ(answers_.Find({"a", "2"}), nullptr);
  answers_.Keep({"a", "2"}, OfSize(1000));
  EXPECT_EQ(answers_.Find({"a", "1"}), nullptr);
  EXPECT_NE(answers_.Find({"a", "2"}), nullptr);
  EXPECT_NE(answers_.Find({"b", "1"}), nullptr);
  EXPECT_EQ(answers_.bytes(), bytes);
}

TEST_F(SharedAnswersTest, AnAnswerInUseOutlastsManyOthersAndAHugeOne) {
  answers_.Keep({"used"}, OfSize(1000));
  for (size_t i = 0; i < 100; ++i) {
    const size_t bytes = i == 50 ? 100'000 : 3000;
    EXPECT_EQ(answers_.Keep({std::to_string(i)}, OfSize(bytes))->content().size(), bytes);
    EXPECT_NE(answers_.Find({"used"}), nullptr);
    EXPECT_LE(answers_.bytes(), 10'000U);
  }
}

TEST_F(SharedAnswersTest, OnlyCallersOfOneVersionShareAWorkersAnswerOrError) {
  Ask({"a", "1"}, "first");
  Ask({"a", "1"}, "unused");
  Ask({"a", "2"}, "second");
  Ask({"b"}, absl::NotFoundError(""));
  Ask({"b"}, "unused");
  EXPECT_THAT(Told(5), testing::ElementsAre("first", "first", "second", "NOT_FOUND", "NOT_FOUND"));
  EXPECT_NE(answers_.Find({"a", "2"}), nullptr);
  EXPECT_EQ(answers_.Find({"b"}), nullptr);
}

TEST_F(SharedAnswersTest, TheWorkerDropsAJobOnlyIfAllHaveLeft) {
  Ask({"running"}, "running");
  Ask({"wanted"}, "wanted", /*has_left=*/true);
  Ask({"wanted"}, "unused");
  Ask({"unwanted"}, "unused", /*has_left=*/true);
  EXPECT_THAT(Told(4), testing::UnorderedElementsAre("running", "wanted", "wanted", "CANCELLED"));
}

}  // namespace
}  // namespace cairn::server
