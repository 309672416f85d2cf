// The HTTP server over real connections: what keeps a connection, what ends it, and what a client may cost.
#include "server/wire/http/http_server.h"

#include <chrono>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "boost/asio/buffer.hpp"
#include "boost/asio/executor_work_guard.hpp"
#include "boost/asio/post.hpp"
#include "boost/asio/read.hpp"
#include "boost/asio/write.hpp"
#include "gmock/gmock.h"

namespace cairn::server {
namespace {

using boost::asio::ip::tcp;
using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

class HttpServerTest : public ::testing::Test {
 protected:
  HttpServerTest() : work_(io_.get_executor()), acceptor_(io_, {boost::asio::ip::address_v4::loopback(), 0}) {
    options_.max_connections = 8;
  }
  ~HttpServerTest() override { Stop(); }

  // With the options as the test has set them.
  void Start() {
    HttpRouter router;
    router.Add("GET", "/hello", Rule::kOpen,
               [](const HttpRequest&, HttpReply reply) { reply(HttpResponse::Text(200, "hello\n")); });
    const auto echo = [](const HttpRequest& request, HttpReply reply) {
      reply(HttpResponse::Text(200, request.body));
    };
    router.Add("POST", "/echo", Rule::kOpen, echo, 1000);
    router.Add("PUT", "/echo", Rule::kOpen, echo, 1 << 20);
    router.Add("GET", "/waits", Rule::kOpen, [this](const HttpRequest&, HttpReply reply) {
      reply.WhenGone([this] { gone_.set_value(); });
      held_.emplace(std::move(reply));
      holding_.set_value();
    });
    router.Add("GET", "/stream", Rule::kOpen, [this](const HttpRequest&, HttpReply reply) {
      reply.WhenGone([this] { gone_.set_value(); });
      HttpResponse head;
      head.content_type = "text/event-stream";
      stream_ = reply.Stream(std::move(head));
      holding_.set_value();
    });
    router.Add("GET", "/large", Rule::kOpen, [](const HttpRequest&, HttpReply reply) {
      reply(HttpResponse::Text(200, std::string(32 << 20, 'x')));
    });
    router.Add("GET", "/held", Rule::kOpen, [this](const HttpRequest&, HttpReply reply) {
      held_.emplace(std::move(reply));
      holding_.set_value();
    });
    server_ = std::make_unique<HttpServer>(io_, options_, std::move(router));
    server_->SetOnLimit([this](std::string_view what) { limits_told_.emplace_back(what); });
    Accept();
    thread_ = std::thread([this] { io_.run(); });
  }
  void Stop() {
    if (!thread_.joinable()) return;
    OnLoop([this] {
      acceptor_.close();
      server_.reset();
      held_.reset();
      stream_ = HttpStream();
    });
    work_.reset();
    thread_.join();
  }

  template <typename Fn>
  void OnLoop(Fn fn) {
    std::promise<void> done;
    boost::asio::post(io_, [&] {
      fn();
      done.set_value();
    });
    done.get_future().get();
  }
  // Ready when the connections are gone.
  std::future<void> StopServing(absl::Duration grace = absl::Hours(1)) {
    const auto stopped = std::make_shared<std::promise<void>>();
    OnLoop([&] { server_->Stop(grace, [stopped] { stopped->set_value(); }); });
    return stopped->get_future();
  }
  HttpStats Stats() {
    HttpStats stats;
    OnLoop([&] { stats = server_->stats(); });
    return stats;
  }

  tcp::socket Connect() {
    tcp::socket socket(client_io_);
    socket.connect(acceptor_.local_endpoint());
    return socket;
  }
  static void Send(tcp::socket& socket, const std::string& bytes) {
    boost::asio::write(socket, boost::asio::buffer(bytes));
  }
  // All until the server closes.
  static std::string ReadAll(tcp::socket& socket) {
    std::string all;
    boost::system::error_code ignored;
    boost::asio::read(socket, boost::asio::dynamic_buffer(all), ignored);
    return all;
  }
  static std::string ReadBytes(tcp::socket& socket, size_t bytes) {
    std::string read(bytes, '\0');
    boost::asio::read(socket, boost::asio::buffer(read));
    return read;
  }
  std::string Ask(const std::string& bytes) {
    tcp::socket socket = Connect();
    Send(socket, bytes);
    return ReadAll(socket);
  }

  boost::asio::io_context io_;
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_;
  boost::asio::io_context client_io_;
  tcp::acceptor acceptor_;
  HttpServerOptions options_;
  std::unique_ptr<HttpServer> server_;
  std::optional<HttpReply> held_;
  HttpStream stream_;
  std::promise<void> holding_;
  std::promise<void> gone_;
  std::vector<std::string> limits_told_;  // on the loop
  std::thread thread_;

 private:
  void Accept() {
    acceptor_.async_accept([this](const boost::system::error_code& error, tcp::socket socket) {
      if (error) return;
      server_->Take(std::move(socket), "");
      Accept();
    });
  }
};

TEST_F(HttpServerTest, ARequestIsAnsweredAndTheConnectionKept) {
  Start();
  tcp::socket socket = Connect();
  for (int i = 0; i < 3; ++i) {
    Send(socket, "GET /hello HTTP/1.1\r\nHost: x\r\n\r\n");
    std::string answer;
    while (!answer.ends_with("hello\n")) answer += ReadBytes(socket, 1);
    EXPECT_THAT(answer, StartsWith("HTTP/1.1 200 OK\r\n"));
    EXPECT_THAT(answer, HasSubstr("Content-Length: 6\r\n"));
  }
  EXPECT_EQ(Stats().requests, 3u);
  EXPECT_EQ(Stats().connections, 1u);
}

TEST_F(HttpServerTest, HeadIsAnsweredWithoutABody) {
  Start();
  const std::string answer = Ask("HEAD /hello HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
  EXPECT_THAT(answer, HasSubstr("Content-Length: 6\r\n"));
  EXPECT_THAT(answer, EndsWith("\r\n\r\n"));
}

TEST_F(HttpServerTest, Http10IsAnsweredAndClosed) {
  Start();
  const std::string answer = Ask("GET /hello HTTP/1.0\r\n\r\n");
  EXPECT_THAT(answer, StartsWith("HTTP/1.0 200 OK\r\n"));
  EXPECT_THAT(answer, EndsWith("hello\n"));
}

TEST_F(HttpServerTest, APipelineIsAnsweredInOrder) {
  Start();
  const std::string answer =
      Ask("POST /echo HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\n\r\none"
          "POST /echo HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n3\r\ntwo\r\n0\r\n\r\n"
          "GET /none HTTP/1.1\r\nHost: x\r\n\r\n"
          "GET /hello HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
  const size_t one = answer.find("\r\n\r\none");
  const size_t two = answer.find("\r\n\r\ntwo");
  const size_t none = answer.find("404 page not found");
  EXPECT_LT(one, two);
  EXPECT_LT(two, none);
  EXPECT_LT(none, answer.find("hello\n"));
  EXPECT_THAT(answer, EndsWith("hello\n"));
}

TEST_F(HttpServerTest, TheNextOfAPipelineWaitsForTheAnswerBefore) {
  Start();
  tcp::socket socket = Connect();
  Send(socket,
       "GET /held HTTP/1.1\r\nHost: x\r\n\r\nGET /hello HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
  holding_.get_future().get();
  EXPECT_EQ(Stats().requests, 1u);
  OnLoop([&] { (*held_)(HttpResponse::Text(200, "held\n")); });
  const std::string answer = ReadAll(socket);
  EXPECT_LT(answer.find("held\n"), answer.find("hello\n"));
}

TEST_F(HttpServerTest, AClientThatAsksMayGoOnWithItsBody) {
  Start();
  tcp::socket socket = Connect();
  Send(socket,
       "POST /echo HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: 2\r\nExpect: "
       "100-continue\r\n\r\n");
  EXPECT_EQ(ReadBytes(socket, 25), "HTTP/1.1 100 Continue\r\n\r\n");
  Send(socket, "ab");
  EXPECT_THAT(ReadAll(socket), EndsWith("\r\n\r\nab"));
}

TEST_F(HttpServerTest, WhatIsMalformedIsRefusedAndClosed) {
  Start();
  for (const std::string& bytes : {
           std::string("GET /hello\r\n\r\n"),
           std::string("GET /hello HTTP/1.1\r\n\r\n"),  // no host
           std::string("GET /hello HTTP/1.1\r\nHost: x\r\nHost: y\r\n\r\n"),
           std::string("GET hello HTTP/1.1\r\nHost: x\r\n\r\n"),
           std::string("GET /%zz HTTP/1.1\r\nHost: x\r\n\r\n"),
           std::string("G\x01T /hello HTTP/1.1\r\nHost: x\r\n\r\n"),
           std::string("POST /echo HTTP/1.1\r\nHost: x\r\nContent-Length: -1\r\n\r\n"),
           std::string("POST /echo HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\nab"),
           std::string("POST /echo HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n"),
       }) {
    EXPECT_THAT(Ask(bytes), StartsWith("HTTP/1.1 400 ")) << bytes;
  }
  // One request for one server, another for the next: nobody may see both.
  EXPECT_THAT(
      Ask("POST /echo HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n"
          "GET /hello HTTP/1.1\r\nHost: x\r\n\r\n"),
      Not(HasSubstr("hello\n")));
  EXPECT_THAT(Ask("GET /hello HTTP/9.9\r\nHost: x\r\n\r\n"), StartsWith("HTTP/1.1 505 "));
  while (Stats().connections > 0) {  // until the server has seen that the clients are gone
  }
}

TEST_F(HttpServerTest, LongTokensAndQueriesAreAccepted) {
  Start();
  const std::string end = " HTTP/1.1\r\nHost: x\r\nConnection: close\r\n";
  const std::string text(60'000, 'a');
  EXPECT_THAT(Ask("GET /hello" + end + "Authorization: " + text + "\r\n\r\n"), StartsWith("HTTP/1.1 200 "));
  EXPECT_THAT(Ask("GET /hello?" + text + end + "\r\n"), StartsWith("HTTP/1.1 200 "));
  EXPECT_THAT(Ask("GET /hello" + end + "a:" + std::string(65'534, 'a') + "\r\n\r\n"),
              StartsWith("HTTP/1.1 431 "));
}

TEST_F(HttpServerTest, AnAnswerHasADate) {
  Start();
  EXPECT_THAT(Ask("GET /hello HTTP/1.0\r\n\r\n"),
              ::testing::ContainsRegex("\r\nDate: ..., [0-9]{2} ... [0-9]{4} [0-9:]{8} GMT\r\n"));
}

TEST_F(HttpServerTest, ASilentEventStreamGetsComments) {
  options_.event_comment_interval = absl::Milliseconds(5);
  Start();
  tcp::socket socket = Connect();
  Send(socket, "GET /stream HTTP/1.0\r\n\r\n");
  holding_.get_future().get();
  std::string read;
  while (!read.ends_with("\r\n\r\n")) read += ReadBytes(socket, 1);
  const std::string comments = ": keep-alive\n: keep-alive\n";
  EXPECT_EQ(ReadBytes(socket, comments.size()), comments);
}

TEST_F(HttpServerTest, WhatIsTooLargeIsRefused) {
  options_.max_header_bytes = 8 << 10;
  Start();
  const std::string field = "x-flood: " + std::string(1000, 'y') + "\r\n";
  std::string headers = "GET /hello HTTP/1.1\r\nHost: x\r\n";
  for (int i = 0; i < 9; ++i) headers += field;
  EXPECT_THAT(Ask(headers), StartsWith("HTTP/1.1 431 "));
  EXPECT_THAT(Ask("GET /" + std::string(9000, 'a')), StartsWith("HTTP/1.1 431 "));
  EXPECT_THAT(Ask("POST /echo HTTP/1.1\r\nHost: x\r\nContent-Length: 1001\r\n\r\n"),
              StartsWith("HTTP/1.1 413 "));
  EXPECT_THAT(Ask("POST /echo HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n3e9\r\n" +
                  std::string(1001, 'a')),
              StartsWith("HTTP/1.1 413 "));
  EXPECT_THAT(Ask("POST /echo HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: 1000\r\n\r\n" +
                  std::string(1000, 'a')),
              StartsWith("HTTP/1.1 200 "));
}

TEST_F(HttpServerTest, AnIdleConnectionIsClosed) {
  options_.idle_timeout = absl::Milliseconds(20);
  Start();
  tcp::socket socket = Connect();
  EXPECT_EQ(ReadAll(socket), "");
  EXPECT_EQ(Stats().connections, 0u);
}

TEST_F(HttpServerTest, ARequestThatDoesNotEndIsCutOff) {
  options_.request_timeout = absl::Milliseconds(20);
  Start();
  EXPECT_EQ(Ask("GET /hello HTTP/1.1\r\nHost"), "");
  EXPECT_EQ(Ask("POST /echo HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\nabc"), "");
}

TEST_F(HttpServerTest, AnAnswerThatNobodyTakesIsCutOff) {
  options_.answer_timeout = absl::Milliseconds(50);
  Start();
  tcp::socket socket = Connect();
  Send(socket, "GET /large HTTP/1.1\r\nHost: x\r\n\r\n");
  while (Stats().requests == 0 || Stats().connections > 0) {
  }
  EXPECT_LT(ReadAll(socket).size(), size_t{32} << 20);
}

TEST_F(HttpServerTest, OneConnectionTooManyClosesTheOneIdleLongest) {
  Start();
  std::vector<tcp::socket> sockets;
  for (size_t i = 0; i < options_.max_connections; ++i) {
    sockets.push_back(Connect());
    while (Stats().connections <= i) {
    }
  }
  Send(sockets[0], "GET /hello HTTP/1.1\r\nHost: x\r\n\r\n");
  std::string answer;
  while (!answer.ends_with("hello\n")) answer += ReadBytes(sockets[0], 1);
  tcp::socket another = Connect();
  EXPECT_EQ(ReadAll(sockets[1]), "");
  Send(another, "GET /hello HTTP/1.0\r\n\r\n");
  EXPECT_THAT(ReadAll(another), EndsWith("hello\n"));
  Send(sockets[0], "GET /hello HTTP/1.0\r\n\r\n");
  EXPECT_THAT(ReadAll(sockets[0]), EndsWith("hello\n"));
}

TEST_F(HttpServerTest, OneWaitingRequestTooManyIsRefusedAndShortOnesAreServed) {
  options_.max_waiting = 0;
  Start();
  const std::string answer = Ask("GET /waits HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
  EXPECT_THAT(answer, StartsWith("HTTP/1.1 503 "));
  EXPECT_THAT(answer, HasSubstr("too many requests wait"));
  gone_.get_future().get();
  EXPECT_EQ(Stats().waiting, 0u);
  EXPECT_THAT(Ask("GET /hello HTTP/1.0\r\n\r\n"), EndsWith("hello\n"));
}

TEST_F(HttpServerTest, ALimitThatCostsAClientSomethingIsTold) {
  options_.max_connections = 1;
  options_.max_waiting = 0;
  options_.max_buffered_bytes = 1000;
  Start();
  const auto ask = [this](const std::string& path) {
    Ask("GET " + path + " HTTP/1.0\r\n\r\n");
    while (Stats().connections > 0) {  // or the next one would be one too many
    }
  };
  ask("/hello");
  ask("/large");
  ask("/waits");
  tcp::socket idle = Connect();
  while (Stats().connections == 0) {
  }
  ask("/hello");
  OnLoop([&] {
    EXPECT_THAT(limits_told_,
                ElementsAre(HasSubstr("too many large requests"), HasSubstr("waits for a change was refused"),
                            HasSubstr("a connection over HTTP was closed")));
  });
}

TEST_F(HttpServerTest, AReplyMayComeAfterTheServerIsGone) {
  Start();
  tcp::socket socket = Connect();
  Send(socket, "GET /held HTTP/1.1\r\nHost: x\r\n\r\n");
  holding_.get_future().get();
  OnLoop([&] {
    server_.reset();
    (*held_)(HttpResponse::Text(200, "late\n"));
  });
  EXPECT_EQ(ReadAll(socket), "");
  OnLoop([&] { acceptor_.close(); });
}

TEST_F(HttpServerTest, StoppingAnswersWhatIsUnderWayAndClosesTheRest) {
  Start();
  tcp::socket idle = Connect();
  tcp::socket busy = Connect();
  Send(busy, "GET /held HTTP/1.1\r\nHost: x\r\n\r\n");
  holding_.get_future().get();
  while (Stats().connections < 2) {
  }
  StopServing();
  EXPECT_EQ(ReadAll(idle), "");
  OnLoop([&] { (*held_)(HttpResponse::Text(200, "still\n")); });
  const std::string answer = ReadAll(busy);
  EXPECT_THAT(answer, HasSubstr("Connection: close\r\n"));
  EXPECT_THAT(answer, EndsWith("still\n"));
}

TEST_F(HttpServerTest, StoppingEndsWhenTheLastAnswerHasBeenTaken) {
  Start();
  tcp::socket idle = Connect();
  tcp::socket slow = Connect();
  Send(slow, "GET /large HTTP/1.1\r\nHost: x\r\n\r\n");
  while (Stats().requests == 0 || Stats().connections < 2) {
  }
  std::future<void> stopped = StopServing();
  EXPECT_EQ(Stats().connections, 1u);
  EXPECT_EQ(stopped.wait_for(std::chrono::seconds(0)), std::future_status::timeout);
  const std::string answer = ReadAll(slow);
  EXPECT_EQ(answer.size() - answer.find("\r\n\r\n") - 4, size_t{32} << 20);
  slow.close();
  stopped.get();
}

TEST_F(HttpServerTest, StoppingWaitsNoLongerThanItsGrace) {
  Start();
  tcp::socket busy = Connect();
  Send(busy, "GET /held HTTP/1.1\r\nHost: x\r\n\r\n");
  holding_.get_future().get();
  StopServing(absl::Milliseconds(20)).get();
  EXPECT_EQ(ReadAll(busy), "");
}

TEST_F(HttpServerTest, APortOfItsOwnIsServed) {
  Start();
  uint16_t port = 0;
  OnLoop([&] { port = server_->Listen("127.0.0.1", 0).value(); });
  tcp::socket socket(client_io_);
  socket.connect({boost::asio::ip::address_v4::loopback(), port});
  Send(socket, "GET /hello HTTP/1.0\r\n\r\n");
  EXPECT_THAT(ReadAll(socket), EndsWith("hello\n"));
  StopServing();
  tcp::socket late(client_io_);
  boost::system::error_code error;
  late.connect({boost::asio::ip::address_v4::loopback(), port}, error);
  EXPECT_EQ(error, boost::asio::error::connection_refused);
  OnLoop([&] { EXPECT_FALSE(server_->Listen("no address", 0).ok()); });
}

TEST_F(HttpServerTest, EachRouteHasItsOwnLimitOfABody) {
  Start();
  const std::string body(100'000, 'b');
  const std::string head = "Host: x\r\nConnection: close\r\nContent-Length: 100000\r\n\r\n";
  EXPECT_THAT(Ask("PUT /echo HTTP/1.1\r\n" + head + body), EndsWith("\r\n\r\n" + body));
  EXPECT_THAT(Ask("POST /echo HTTP/1.1\r\n" + head), StartsWith("HTTP/1.1 413 "));
  EXPECT_THAT(Ask("PUT /echo HTTP/1.1\r\nHost: x\r\nContent-Length: 1048577\r\n\r\n"),
              StartsWith("HTTP/1.1 413 "));
  EXPECT_EQ(Stats().buffered_bytes, 0u);
}

TEST_F(HttpServerTest, LargeBodiesAndAnswersAreBoundedTogether) {
  options_.max_buffered_bytes = 100'000;
  Start();
  EXPECT_THAT(Ask("PUT /echo HTTP/1.1\r\nHost: x\r\nContent-Length: 200000\r\n\r\n"),
              StartsWith("HTTP/1.1 503 "));
  EXPECT_THAT(Ask("GET /large HTTP/1.0\r\n\r\n"), StartsWith("HTTP/1.0 503 "));
  tcp::socket socket = Connect();  // has said how large it will be, and sends nothing of it
  Send(socket, "PUT /echo HTTP/1.1\r\nHost: x\r\nContent-Length: 150000\r\n\r\n");
  while (Stats().buffered_bytes == 0) {
  }
  EXPECT_THAT(Ask("PUT /echo HTTP/1.1\r\nHost: x\r\nContent-Length: 150000\r\n\r\n"),
              StartsWith("HTTP/1.1 503 "));
  socket.close();
  while (Stats().buffered_bytes > 0) {
  }
}

TEST_F(HttpServerTest, AClientThatGoesEndsTheReplyThatIsHeldForIt) {
  Start();
  tcp::socket socket = Connect();
  Send(socket, "GET /waits HTTP/1.1\r\nHost: x\r\n\r\n");
  holding_.get_future().get();
  socket.close();
  gone_.get_future().get();
  EXPECT_EQ(Stats().connections, 0u);
  OnLoop([&] { (*held_)(HttpResponse::Text(200, "late\n")); });
}

TEST_F(HttpServerTest, AHeldReplyIsAnsweredAndTheConnectionKept) {
  Start();
  tcp::socket socket = Connect();
  Send(socket, "GET /waits HTTP/1.1\r\nHost: x\r\n\r\n");
  holding_.get_future().get();
  Send(socket, "GET /hello HTTP/1.0\r\n\r\n");  // waits behind it
  OnLoop([&] { (*held_)(HttpResponse::Text(200, "held\n")); });
  const std::string answers = ReadAll(socket);
  EXPECT_THAT(answers, HasSubstr("held\n"));
  EXPECT_THAT(answers, EndsWith("hello\n"));
}

TEST_F(HttpServerTest, AFloodBehindAHeldReplyClosesTheConnection) {
  Start();
  tcp::socket socket = Connect();
  Send(socket, "GET /waits HTTP/1.1\r\nHost: x\r\n\r\n");
  holding_.get_future().get();
  boost::system::error_code error;
  const std::string flood(1 << 20, 'x');
  boost::asio::write(socket, boost::asio::buffer(flood), error);
  gone_.get_future().get();
  EXPECT_EQ(Stats().connections, 0u);
}

TEST_F(HttpServerTest, StoppingAnswersWhatWaitsForAChange) {
  Start();
  tcp::socket socket = Connect();
  Send(socket, "GET /waits HTTP/1.1\r\nHost: x\r\n\r\n");
  holding_.get_future().get();
  StopServing();
  gone_.get_future().get();
  EXPECT_THAT(ReadAll(socket), StartsWith("HTTP/1.1 503 "));
  OnLoop([&] { (*held_)(HttpResponse::Text(200, "late\n")); });
}

TEST_F(HttpServerTest, AStreamIsSentInChunksAsItIsFed) {
  Start();
  tcp::socket socket = Connect();
  Send(socket, "GET /stream HTTP/1.1\r\nHost: x\r\n\r\n");
  holding_.get_future().get();
  OnLoop([&] { EXPECT_TRUE(stream_.Send("first\n")); });
  std::string read;
  while (!read.ends_with("first\n\r\n")) read += ReadBytes(socket, 1);
  EXPECT_THAT(read, StartsWith("HTTP/1.1 200 OK\r\n"));
  EXPECT_THAT(read, HasSubstr("Content-Type: text/event-stream\r\n"));
  EXPECT_THAT(read, HasSubstr("Transfer-Encoding: chunked\r\n"));
  EXPECT_THAT(read, EndsWith("\r\n\r\n6\r\nfirst\n\r\n"));
  OnLoop([&] {
    EXPECT_TRUE(stream_.Send("second\n"));
    stream_ = HttpStream();
  });
  EXPECT_EQ(ReadAll(socket), "7\r\nsecond\n\r\n0\r\n\r\n");
  socket.close();
  while (Stats().connections > 0) {
  }
  EXPECT_EQ(Stats().streams, 0u);
}

TEST_F(HttpServerTest, AStreamForHttp10IsSentAsItIs) {
  Start();
  tcp::socket socket = Connect();
  Send(socket, "GET /stream HTTP/1.0\r\n\r\n");
  holding_.get_future().get();
  OnLoop([&] {
    stream_.Send("all\n");
    stream_ = HttpStream();
  });
  EXPECT_THAT(ReadAll(socket), EndsWith("\r\n\r\nall\n"));
}

TEST_F(HttpServerTest, AStreamForHttp10EndsAlsoWhenAllOfItHasBeenTaken) {
  Start();
  tcp::socket socket = Connect();
  Send(socket, "GET /stream HTTP/1.0\r\n\r\n");
  holding_.get_future().get();
  OnLoop([&] { stream_.Send("all\n"); });
  std::string read;
  while (!read.ends_with("all\n")) read += ReadBytes(socket, 1);
  OnLoop([&] { stream_ = HttpStream(); });
  EXPECT_EQ(ReadAll(socket), "");
}

TEST_F(HttpServerTest, OfAStreamHeadTakesTheHeadAlone) {
  Start();
  tcp::socket socket = Connect();
  Send(socket, "HEAD /stream HTTP/1.1\r\nHost: x\r\n\r\n");
  EXPECT_THAT(ReadAll(socket), EndsWith("\r\n\r\n"));
  gone_.get_future().get();
}

TEST_F(HttpServerTest, AClientThatDoesNotReadHoldsItsStreamBack) {
  Start();
  tcp::socket socket = Connect();
  Send(socket, "GET /stream HTTP/1.0\r\n\r\n");
  holding_.get_future().get();
  std::promise<void> writable;
  size_t sent = 0;
  OnLoop([&] {
    stream_.WhenWritable([&] { writable.set_value(); });
    while (stream_.Send(std::string(10'000, 's'))) sent += 10'000;
    sent += 10'000;
  });
  EXPECT_GE(sent, options_.stream_high_water_bytes);
  std::thread reader([&] {
    std::string all = ReadAll(socket);
    EXPECT_EQ(all.size() - all.find("\r\n\r\n") - 4, sent + 4);
  });
  writable.get_future().get();
  OnLoop([&] {
    EXPECT_TRUE(stream_.Send("end\n"));
    stream_ = HttpStream();
  });
  reader.join();
}

TEST_F(HttpServerTest, AStreamThatNobodyTakesIsCut) {
  options_.answer_timeout = absl::Milliseconds(50);
  Start();
  tcp::socket socket = Connect();
  Send(socket, "GET /stream HTTP/1.1\r\nHost: x\r\n\r\n");
  holding_.get_future().get();
  OnLoop([&] { stream_.Send(std::string(32 << 20, 's')); });
  gone_.get_future().get();
  EXPECT_EQ(Stats().streams, 0u);
  EXPECT_EQ(Stats().buffered_bytes, 0u);
}

TEST_F(HttpServerTest, AStreamBeyondWhatMayBeBufferedIsCut) {
  options_.max_buffered_bytes = 1 << 20;
  Start();
  tcp::socket socket = Connect();
  Send(socket, "GET /stream HTTP/1.1\r\nHost: x\r\n\r\n");
  holding_.get_future().get();
  OnLoop([&] { EXPECT_FALSE(stream_.Send(std::string(2 << 20, 's'))); });
  gone_.get_future().get();
  EXPECT_EQ(Stats().connections, 0u);
}

TEST_F(HttpServerTest, AStreamEndsWhenTheServerStopsOrTheClientGoes) {
  Start();
  tcp::socket socket = Connect();
  Send(socket, "GET /stream HTTP/1.1\r\nHost: x\r\n\r\n");
  holding_.get_future().get();
  StopServing();
  gone_.get_future().get();
  EXPECT_THAT(ReadAll(socket), EndsWith("0\r\n\r\n"));
  OnLoop([&] { EXPECT_FALSE(stream_.Send("late")); });
}

}  // namespace
}  // namespace cairn::server
