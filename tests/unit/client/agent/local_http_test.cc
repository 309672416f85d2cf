#include "client/agent/api/local_http.h"

#include <sys/resource.h>
#include <unistd.h>

#include <chrono>
#include <string>
#include <thread>
#include <vector>

#include "boost/asio/buffer.hpp"
#include "boost/asio/post.hpp"
#include "boost/asio/read.hpp"
#include "boost/asio/read_until.hpp"
#include "boost/asio/write.hpp"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace cairn::agent {
namespace {

using boost::asio::ip::tcp;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class LocalHttpTest : public ::testing::Test {
 protected:
  void SetUp() override {
    auto http =
        LocalHttp::Listen(io_, "127.0.0.1", 0, LocalHttp::Methods::kOnlyGet, [](const LocalRequest& request) {
          return LocalAnswer{200, "{\"target\":\"" + request.target + "\"}"};
        });
    ASSERT_TRUE(http.ok()) << http.status();
    http_ = *std::move(http);
    thread_ = std::thread([this] { io_.run(); });
  }
  void TearDown() override {
    boost::asio::post(io_, [this] { http_.reset(); });
    thread_.join();  // nothing of it is left that would keep the io_context busy
  }
  // What comes back until the other side closes.
  std::string Exchange(const std::string& request) {
    tcp::socket socket = Connect();
    boost::system::error_code ignored;
    boost::asio::write(socket, boost::asio::buffer(request), ignored);
    std::string answer;
    boost::asio::read(socket, boost::asio::dynamic_buffer(answer), ignored);
    return answer;
  }
  tcp::socket Connect() {
    tcp::socket socket(peer_);
    socket.connect({boost::asio::ip::address_v4::loopback(), http_->port()});
    return socket;
  }

  boost::asio::io_context io_, peer_;
  std::unique_ptr<LocalHttp> http_;
  std::thread thread_;
};

TEST_F(LocalHttpTest, AnswersGetAgainAndAgain) {
  const std::string answer =
      Exchange("GET /a?b HTTP/1.1\r\nHost: x\r\n\r\nGET /c HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
  EXPECT_THAT(answer, StartsWith("HTTP/1.1 200 "));
  EXPECT_THAT(answer, HasSubstr("{\"target\":\"/a?b\"}\n"));
  EXPECT_THAT(answer, HasSubstr("{\"target\":\"/c\"}\n"));
}

TEST_F(LocalHttpTest, OtherMethodsAreRefused) {
  EXPECT_THAT(Exchange("DELETE /a HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n"),
              StartsWith("HTTP/1.1 405 "));
}

TEST_F(LocalHttpTest, WhatIsNoRequestEndsTheConnection) {
  EXPECT_EQ(Exchange("\x16\x03\x01 hello\r\n\r\n"), "");
  EXPECT_EQ(Exchange("GET / HTTP/1.1\r\nX: " + std::string(100'000, 'x')), "");
  EXPECT_EQ(Exchange("GET / HTTP/1.1\r\nContent-Length: 1000000\r\n\r\n"), "");
}

TEST_F(LocalHttpTest, ConnectionsAreLimited) {
  std::vector<tcp::socket> idle;
  for (int i = 0; i < 64; ++i) idle.push_back(Connect());
  const std::string request = "GET /a HTTP/1.1\r\nHost: x\r\n\r\n";
  const auto ask = [&](tcp::socket& socket) {
    boost::system::error_code error;
    boost::asio::write(socket, boost::asio::buffer(request), error);
    std::string answer;
    boost::asio::read_until(socket, boost::asio::dynamic_buffer(answer), "}\n", error);
    return answer;
  };
  EXPECT_THAT(ask(idle[63]), StartsWith("HTTP/1.1 200 ")) << "so all have been taken";
  EXPECT_THAT(ask(idle[0]), StartsWith("HTTP/1.1 200 "));
  tcp::socket one_more = Connect();
  EXPECT_THAT(ask(one_more), StartsWith("HTTP/1.1 200 "));
  EXPECT_EQ(ask(idle[1]), "") << "it had been idle the longest";
  EXPECT_THAT(ask(idle[0]), StartsWith("HTTP/1.1 200 "));
  EXPECT_THAT(ask(idle[2]), StartsWith("HTTP/1.1 200 "));
}

// Takes all descriptors that the process may have.
class NoDescriptors {
 public:
  NoDescriptors() {
    getrlimit(RLIMIT_NOFILE, &before_);
    const int lowest_free = dup(0);
    close(lowest_free);
    const rlimit none{static_cast<rlim_t>(lowest_free), before_.rlim_max};
    setrlimit(RLIMIT_NOFILE, &none);
  }
  ~NoDescriptors() { setrlimit(RLIMIT_NOFILE, &before_); }

 private:
  rlimit before_{};
};

TEST(LocalHttpAloneTest, WithoutDescriptorsItWaitsForSome) {
  boost::asio::io_context io;
  auto http = LocalHttp::Listen(io, "127.0.0.1", 0, LocalHttp::Methods::kOnlyGet, nullptr);
  ASSERT_TRUE(http.ok()) << http.status();
  tcp::socket socket(io, tcp::v4());
  {
    const NoDescriptors none;
    socket.connect({boost::asio::ip::address_v4::loopback(), (*http)->port()});
    const auto begin = std::chrono::steady_clock::now();
    EXPECT_EQ(io.run_one(), 1u);
    const bool tries_again = io.poll_one() != 0;
    const auto passed = std::chrono::steady_clock::now() - begin;
    EXPECT_TRUE(!tries_again || passed >= std::chrono::milliseconds(100)) << "it tries again at once";
  }
  boost::asio::write(socket, boost::asio::buffer(std::string("no request\r\n\r\n")));
  std::string answer;
  bool is_taken = false;
  boost::asio::async_read(socket, boost::asio::dynamic_buffer(answer),
                          [&](const boost::system::error_code& error, size_t) {
                            is_taken = error == boost::asio::error::eof;
                            http->reset();
                          });
  io.run();
  EXPECT_TRUE(is_taken) << "and ended: it was no request";
}

TEST_F(LocalHttpTest, APortThatIsTakenIsAnError) {
  const auto second =
      LocalHttp::Listen(peer_, "127.0.0.1", http_->port(), LocalHttp::Methods::kOnlyGet, nullptr);
  EXPECT_TRUE(absl::IsUnavailable(second.status()));
  EXPECT_THAT(std::string(second.status().message()), HasSubstr("in use"));
}

}  // namespace
}  // namespace cairn::agent
