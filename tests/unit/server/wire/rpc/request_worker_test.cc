#include "server/wire/rpc/request_worker.h"

#include <string>
#include <thread>
#include <vector>

#include "boost/asio/executor_work_guard.hpp"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace cairn::rpc {
namespace {

class RequestWorkerTest : public testing::Test {
 protected:
  void Read(size_t bytes, const std::string& name) {
    worker_.Run(
        bytes,
        [name, loop_thread = std::this_thread::get_id()] {
          EXPECT_NE(std::this_thread::get_id(), loop_thread);
          return absl::UnknownError(name);
        },
        [this](const absl::Status& status) { results_.emplace_back(status.message()); });
  }
  void RunUntilResults(size_t count) {
    const auto keep_running = boost::asio::make_work_guard(loop_);
    loop_.restart();
    while (results_.size() < count) loop_.run_one();
  }

  boost::asio::io_context loop_;
  RequestWorker worker_{loop_};
  std::vector<std::string> results_;
};

TEST_F(RequestWorkerTest, AFullQueueRefusesRequestsUntilItHasRoomAgain) {
  Read(RequestWorker::kMaxWaitingBytes - 1, "first");
  Read(1, "second");
  Read(1, "refused");
  RunUntilResults(3);
  Read(RequestWorker::kMaxWaitingBytes, "third");
  RunUntilResults(4);
  EXPECT_THAT(results_, testing::ElementsAre(testing::HasSubstr("128 MiB"), "first", "second", "third"));
}

TEST_F(RequestWorkerTest, AStoppedWorkerReportsNothing) {
  Read(1, "dropped");
  worker_.Stop();
  loop_.run();
  EXPECT_THAT(results_, testing::IsEmpty());
}

}  // namespace
}  // namespace cairn::rpc
