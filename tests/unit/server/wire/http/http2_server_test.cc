// The limits of http_server_test.cc over HTTP/2, where a limit ends one stream and spares its connection.
#include <chrono>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <random>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "server/wire/http/http_server.h"
#include "server/wire/rpc/server.h"
#include "tests/unit/server/wire/http/http2_client.h"

namespace cairn::server {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::Pair;

// The parameter is true on a port that gRPC shares.
class Http2ServerTest : public ::testing::TestWithParam<bool> {
 protected:
  using Answer = Http2Client::Answer;
  static constexpr size_t kLargeBytes = 1 << 20;

  void Start() {
    HttpRouter router;
    router.Add("GET", "/hello", Rule::kOpen, [](const HttpRequest& request, HttpReply reply) {
      HttpResponse response = HttpResponse::Text(200, "hello\n");
      response.headers = {{"X-Host", *request.Header("host")}, {"X-Content-Type-Options", "other"}};
      reply(std::move(response));
    });
    const auto echo = [](const HttpRequest& request, HttpReply reply) {
      reply(HttpResponse::Text(200, request.body));
    };
    router.Add("POST", "/echo", Rule::kOpen, echo, 1000);
    router.Add("PUT", "/echo", Rule::kOpen, echo, kLargeBytes);
    router.Add("GET", "/large", Rule::kOpen, [](const HttpRequest&, HttpReply reply) {
      reply(HttpResponse::Text(200, std::string(kLargeBytes, 'x')));
    });
    const auto hold = [this](const HttpRequest&, HttpReply reply) { held_.push_back(std::move(reply)); };
    router.Add("GET", "/held", Rule::kOpen, hold);
    router.Add("PUT", "/held", Rule::kOpen, hold, kLargeBytes);
    router.Add("GET", "/waits", Rule::kOpen, [this](const HttpRequest&, HttpReply reply) {
      reply.WhenGone([this] { ++gone_; });
      held_.push_back(std::move(reply));
    });
    router.Add("GET", "/stream", Rule::kOpen, [this](const HttpRequest&, HttpReply reply) {
      reply.WhenGone([this] { ++gone_; });
      HttpResponse head;
      head.content_type = "text/event-stream";
      stream_ = reply.Stream(std::move(head));
    });
    server_ = std::make_unique<HttpServer>(io_, options_, std::move(router));
    server_->SetOnLimit([this](std::string_view what) { limits_told_.emplace_back(what); });
    grpc_.AddUnary("/test.Test/Echo", Rule::kOpen, [](const rpc::CallPtr& call, std::string_view bytes) {
      call->Respond(std::string(bytes));
    });
    server_->ServeOn(grpc_);
    port_ = (GetParam() ? grpc_.Listen("127.0.0.1", 0) : server_->Listen("127.0.0.1", 0)).value();
  }

  void RunUntil(const std::function<bool()>& is_done) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(60);
    while (!is_done()) {
      if (std::chrono::steady_clock::now() > deadline) throw std::runtime_error("the event did not happen");
      io_.restart();
      io_.run_one_for(std::chrono::milliseconds(1));
      for (Http2Client& client : clients_) client.Poll();
    }
  }

  Http2Client& Connect(uint32_t window = Http2Client::kWideWindow) {
    Http2Client& client = clients_.emplace_back(io_, port_, window);
    RunUntil([&] { return client.has_settings || client.closed; });
    return client;
  }
  const Answer& Await(Http2Client& client, uint32_t id) {
    RunUntil([&] { return client[id].ended || client[id].reset.has_value() || client.closed; });
    return client[id];
  }
  const Answer& Get(Http2Client& client, const std::string& target, const Http2Client::Headers& more = {}) {
    return Await(client, client.Request("GET", target, more));
  }
  const Answer& Upload(Http2Client& client, const std::string& method, std::string_view body,
                       const Http2Client::Headers& more = {}) {
    const uint32_t id = client.Request(method, "/echo", more);
    client.Body(id, body);
    return Await(client, id);
  }
  uint32_t OpenStream(Http2Client& client) {
    const uint32_t id = client.Request("GET", "/stream");
    RunUntil([&] { return client[id].status() == "200"; });
    return id;
  }
  // An answer without a body needs no window.
  void ExpectServes(Http2Client& client) {
    EXPECT_EQ(Await(client, client.Request("HEAD", "/hello")).status(), "200");
  }
  void Stop(absl::Duration grace = absl::Hours(1)) {
    server_->Stop(grace, [this] { stopped_ = true; });
  }
  HttpStats Stats() const { return server_->stats(); }

  boost::asio::io_context io_;
  HttpServerOptions options_;
  std::vector<std::string> limits_told_;
  size_t gone_ = 0;
  bool stopped_ = false;
  rpc::Server grpc_{io_, rpc::ServerOptions()};
  std::unique_ptr<HttpServer> server_;
  uint16_t port_ = 0;
  std::list<HttpReply> held_;
  HttpStream stream_;
  std::list<Http2Client> clients_;
};

INSTANTIATE_TEST_SUITE_P(Ports, Http2ServerTest, ::testing::Bool(),
                         [](const auto& one) { return one.param ? "SharedWithGrpc" : "OnlyHttp"; });

TEST_P(Http2ServerTest, AnAnswerHasItsHeadersOnceAndInLowerCase) {
  Start();
  Http2Client& client = Connect();
  const Answer& answer = Get(client, "/hello");
  EXPECT_EQ(answer.body, "hello\n");
  EXPECT_THAT(answer.headers,
              ::testing::UnorderedElementsAre(Pair(":status", "200"), Pair("content-length", "6"),
                                              Pair("content-type", "text/plain; charset=utf-8"),
                                              Pair("date", HasSubstr(" GMT")), Pair("x-host", "x"),
                                              Pair("x-content-type-options", "other")));
  const Answer& head = Await(client, client.Request("HEAD", "/hello"));
  EXPECT_EQ(head.Header("content-length"), "6");
  EXPECT_EQ(head.body, "");
  EXPECT_EQ(Stats().requests, 2U);
  EXPECT_EQ(Stats().answers[2], 2U);
  EXPECT_EQ(Stats().connections, 1U);
  EXPECT_EQ(grpc_.stats().calls, 0U);
}

TEST_P(Http2ServerTest, TheHostComesFromTheAuthorityOrFromTheHostHeader) {
  Start();
  Http2Client& client = Connect();
  const auto ask = [&](const Http2Client::Headers& last) {
    Http2Client::Headers headers = {{":path", "/hello"}, {":method", "GET"}, {":scheme", "http"}};
    headers.insert(headers.end(), last.begin(), last.end());
    return Await(client, client.Send(headers, /*ends=*/true));
  };
  ExpectServes(client);  // Its authority must not reach a later request.
  EXPECT_EQ(ask({}).status(), "400");
  EXPECT_EQ(ask({{":authority", "a"}}).Header("x-host"), "a");
  EXPECT_EQ(ask({{"host", "b"}}).Header("x-host"), "b");
  EXPECT_EQ(ask({{":authority", "a"}, {"host", "A"}}).Header("x-host"), "a");
  EXPECT_EQ(ask({{":authority", "a"}, {"host", "b"}}).status(), "400");
}

TEST_P(Http2ServerTest, AMalformedRequestIsRefusedAndTheConnectionServesOn) {
  Start();
  Http2Client& client = Connect();
  EXPECT_EQ(Get(client, "hello").status(), "400");
  EXPECT_EQ(Get(client, "/%zz").status(), "400");
  EXPECT_EQ(Get(client, "/hello", {{"content-length", "1"}}).status(), "400");
  for (const char* length : {"-1", "", "2x", "1", "3"})
    EXPECT_EQ(Upload(client, "POST", "ab", {{"content-length", length}}).status(), "400") << length;
  EXPECT_EQ(Upload(client, "POST", "ab", {{"content-length", "1"}, {"content-length", "2"}}).status(), "400");
  EXPECT_EQ(Stats().requests_malformed, 9U);
  EXPECT_EQ(Get(client, "/hello", {{"transfer-encoding", "chunked"}}).reset,
            uint32_t{NGHTTP2_PROTOCOL_ERROR});
  EXPECT_EQ(Stats().requests, 0U);
  ExpectServes(client);
}

TEST_P(Http2ServerTest, HeadersMayBeAsLargeAsOverHttp1) {
  Start();
  Http2Client& client = Connect();
  const std::string text(60'000, 'a');
  EXPECT_EQ(Get(client, "/hello", {{"authorization", text}}).status(), "200");
  EXPECT_EQ(Get(client, "/hello?" + text).status(), "200");
  EXPECT_EQ(Get(client, "/hello", {{"a", text}, {"b", text}}).status(), "431");
  ExpectServes(client);
}

TEST_P(Http2ServerTest, EachRouteHasItsOwnLimitOfABody) {
  Start();
  Http2Client& client = Connect();
  const std::string body(100'000, 'b');
  EXPECT_EQ(Upload(client, "PUT", body).body, body);
  EXPECT_EQ(Upload(client, "POST", std::string(1000, 'b')).status(), "200");
  EXPECT_EQ(Upload(client, "POST", std::string(1001, 'b')).status(), "413");
  EXPECT_EQ(Stats().buffered_bytes, 0U);
}

TEST_P(Http2ServerTest, ARefusedBodyIsDroppedUntilItsTimeIsUp) {
  options_.request_timeout = absl::Milliseconds(20);
  Start();
  Http2Client& client = Connect();
  const uint32_t id = client.Request("POST", "/echo", {{"content-length", "1001"}});
  EXPECT_THAT(Await(client, id).body, HasSubstr("too large: send at most 1000 bytes"));
  RunUntil([&] {
    client.Body(id, "x", /*ends=*/false);
    return client[id].reset.has_value();
  });
  EXPECT_EQ(client[id].reset, uint32_t{NGHTTP2_NO_ERROR});
  ExpectServes(client);
}

TEST_P(Http2ServerTest, AClientThatAsksMayGoOnWithItsBody) {
  Start();
  Http2Client& client = Connect();
  const uint32_t id = client.Request("POST", "/echo", {{"expect", "100-continue"}});
  RunUntil([&] { return client[id].status() == "100"; });
  client.Body(id, "ab");
  EXPECT_EQ(Await(client, id).body, "ab");
}

TEST_P(Http2ServerTest, LargeBodiesAndAnswersAreBoundedTogether) {
  options_.max_buffered_bytes = 100'000;
  Start();
  Http2Client& client = Connect();
  EXPECT_EQ(Get(client, "/large").status(), "503");
  const Http2Client::Headers length = {{"content-length", "150000"}};
  const uint32_t first = client.Request("PUT", "/echo", length);
  EXPECT_EQ(Await(client, client.Request("PUT", "/echo", length)).status(), "503");
  EXPECT_THAT(limits_told_, Contains(HasSubstr("too many large requests")));
  EXPECT_GT(Stats().buffered_bytes, 0U);
  client.Cancel(first);
  RunUntil([&] { return Stats().buffered_bytes == 0; });
}

TEST_P(Http2ServerTest, AnUnfinishedBodyLosesItsStreamAndUnfinishedHeadersTheirConnection) {
  options_.request_timeout = absl::Milliseconds(20);
  Start();
  Http2Client& client = Connect();
  EXPECT_EQ(Await(client, client.Request("POST", "/echo")).reset, uint32_t{NGHTTP2_CANCEL});
  ExpectServes(client);
  client.Write(rpc::Frame(NGHTTP2_HEADERS, 0, 101, rpc::Hpack({rpc::Header(":method", "GET")})));
  RunUntil([&] { return client.closed; });
  EXPECT_EQ(Stats().connections, 0U);
}

TEST_P(Http2ServerTest, AnAnswerOrAStreamThatNobodyReadsIsReset) {
  options_.answer_timeout = absl::Milliseconds(50);
  Start();
  Http2Client& client = Connect(/*window=*/10);
  EXPECT_EQ(Get(client, "/large").reset, uint32_t{NGHTTP2_CANCEL});
  const uint32_t id = OpenStream(client);
  stream_.Send(std::string(kLargeBytes, 's'));
  EXPECT_EQ(Await(client, id).reset, uint32_t{NGHTTP2_CANCEL});
  EXPECT_EQ(gone_, 1U);
  EXPECT_EQ(Stats().streams, 0U);
  EXPECT_EQ(Stats().buffered_bytes, 0U);
  EXPECT_FALSE(client.closed);
}

TEST_P(Http2ServerTest, AnUnreadStreamHoldsItsHandlerBackAndNoOtherRequest) {
  Start();
  Http2Client& client = Connect(/*window=*/10);
  const uint32_t id = OpenStream(client);
  size_t wakes = 0;
  stream_.WhenWritable([&] { ++wakes; });
  size_t sent = 10'000;
  while (stream_.Send(std::string(10'000, 's'))) sent += 10'000;
  EXPECT_GE(sent, options_.stream_high_water_bytes);
  EXPECT_EQ(Get(client, "/hello").body, "hello\n");
  EXPECT_EQ(wakes, 0U);
  client.Widen(id);
  RunUntil([&] { return wakes == 1; });
  EXPECT_TRUE(stream_.Send("end\n"));
  stream_ = HttpStream();
  EXPECT_EQ(Await(client, id).body, std::string(sent, 's') + "end\n");
  EXPECT_TRUE(client[id].ended);
  EXPECT_EQ(gone_, 0U);
  EXPECT_EQ(Stats().streams, 0U);
}

TEST_P(Http2ServerTest, AStreamBeyondWhatMayBeBufferedIsResetEvenIfItsHandlerEndsIt) {
  options_.max_buffered_bytes = 1000;
  Start();
  Http2Client& client = Connect();
  const uint32_t id = OpenStream(client);
  EXPECT_FALSE(stream_.Send(std::string(kLargeBytes, 's')));
  stream_ = HttpStream();
  EXPECT_FALSE(Await(client, id).ended);
  ExpectServes(client);
}

TEST_P(Http2ServerTest, ASilentEventStreamGetsComments) {
  options_.event_comment_interval = absl::Milliseconds(5);
  Start();
  Http2Client& client = Connect();
  const uint32_t id = OpenStream(client);
  RunUntil([&] { return client[id].body.starts_with(": keep-alive\n: keep-alive\n"); });
  EXPECT_FALSE(client[id].ended);
}

TEST_P(Http2ServerTest, HeadEndsAStreamAfterItsHeaders) {
  Start();
  Http2Client& client = Connect();
  const Answer& answer = Await(client, client.Request("HEAD", "/stream"));
  EXPECT_EQ(answer.Header("content-type"), "text/event-stream");
  EXPECT_TRUE(answer.ended);
  EXPECT_EQ(gone_, 1U);
}

TEST_P(Http2ServerTest, AResetOrALostConnectionEndsTheRepliesThatWait) {
  Start();
  Http2Client& client = Connect();
  const uint32_t id = client.Request("GET", "/waits");
  OpenStream(client);
  EXPECT_EQ(Stats().waiting, 2U);
  client.Cancel(id);
  RunUntil([&] { return gone_ == 1; });
  held_.front()(HttpResponse::Text(200, "late\n"));
  client.Close();
  RunUntil([&] { return gone_ == 2; });
  EXPECT_FALSE(stream_.Send("late"));
  EXPECT_EQ(Stats().waiting, 0U);
  EXPECT_EQ(Stats().connections, 0U);
}

TEST_P(Http2ServerTest, OneWaitingRequestTooManyIsRefusedAndShortOnesAreServed) {
  options_.max_waiting = 1;
  Start();
  Http2Client& client = Connect();
  OpenStream(client);
  EXPECT_THAT(Get(client, "/waits").body, HasSubstr("too many requests wait"));
  EXPECT_EQ(gone_, 1U);
  EXPECT_EQ(Stats().waiting, 1U);
  ExpectServes(client);
}

TEST_P(Http2ServerTest, OneConnectionCannotOpenRequestsWithoutEndOrLockOthersOut) {
  options_.max_connections = 4;
  Start();
  Http2Client& greedy = Connect(/*window=*/0);
  std::vector<uint32_t> ids(9);
  for (uint32_t& id : ids) id = greedy.Request("GET", "/held");
  EXPECT_EQ(Await(greedy, ids[8]).reset, uint32_t{NGHTTP2_REFUSED_STREAM});
  EXPECT_EQ(held_.size(), 4U);
  EXPECT_THAT(limits_told_, Contains(HasSubstr("too many were open")));
  Http2Client& modest = Connect();
  OpenStream(modest);
  ExpectServes(modest);
  greedy.Widen(ids[4]);
  EXPECT_THAT(Await(greedy, ids[4]).body, HasSubstr("too many requests are open at this member (limit 4)"));
  EXPECT_EQ(greedy[ids[4]].status(), "503");
}

TEST_P(Http2ServerTest, ACancelledRequestCountsUntilItsHandlerAnswersOrWaits) {
  options_.max_connections = 2;
  Start();
  Http2Client& client = Connect();
  for (int i = 0; i < 2; ++i) {
    const uint32_t id = client.Request("PUT", "/held");
    client.Body(id, "x");
    client.Cancel(id);
  }
  EXPECT_EQ(Get(client, "/held").status(), "503");
  client.Close();
  ExpectServes(Connect());
  EXPECT_EQ(held_.size(), 2U);
  EXPECT_GT(Stats().buffered_bytes, 0U);

  held_.front()(HttpResponse::Text(200, "late\n"));
  held_.back().WhenGone([this] { ++gone_; });
  EXPECT_EQ(gone_, 0U);
  RunUntil([&] { return gone_ == 1 && Stats().connections == 1; });
  EXPECT_EQ(Stats().buffered_bytes, 0U);
}

TEST_P(Http2ServerTest, ANewConnectionReplacesOneWithAnUnfinishedRequestButNoBusyOne) {
  options_.max_connections = 1;
  Start();
  Http2Client& slow = Connect();
  const uint32_t id = slow.Request("POST", "/echo", {{"expect", "100-continue"}});
  RunUntil([&] { return slow[id].status() == "100"; });
  Http2Client& busy = Connect();
  OpenStream(busy);
  Http2Client& late = Connect();
  const uint32_t refused = late.Request("GET", "/hello");
  RunUntil([&] { return slow.closed && late.closed; });
  EXPECT_EQ(late[refused].status(), "");
  EXPECT_FALSE(busy.closed);
}

TEST_P(Http2ServerTest, TrailersEndABodyUnlessTheyAreMalformed) {
  Start();
  Http2Client& client = Connect();
  const auto upload = [&](std::string_view name, uint8_t flags) {
    const uint32_t id = client.Request("POST", "/echo");
    client.Body(id, "ab", /*ends=*/false);
    client.Write(rpc::Frame(NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS | flags, id,
                            rpc::Hpack({rpc::Header(name, "1")})));
    return Await(client, id);
  };
  EXPECT_EQ(upload("x-sum", NGHTTP2_FLAG_END_STREAM).body, "ab");
  EXPECT_EQ(upload(":path", NGHTTP2_FLAG_END_STREAM).reset, uint32_t{NGHTTP2_PROTOCOL_ERROR});
  EXPECT_EQ(upload("x-sum", NGHTTP2_FLAG_NONE).reset, uint32_t{NGHTTP2_PROTOCOL_ERROR});
  EXPECT_EQ(Stats().requests, 1U);
}

TEST_P(Http2ServerTest, RandomRequestsAndResetsLeaveNothingBehind) {
  Start();
  const std::vector<std::string> methods = {"GET", "GET", "HEAD", "POST", "PUT"};
  const std::vector<std::string> paths = {"/hello",  "/echo",           "/held", "/waits",
                                          "/stream", "/test.Test/Echo", "x"};
  const Http2Client::Headers fields = {{"content-type", "application/grpc"},
                                       {"content-type", "text/plain"},
                                       {"content-length", "3"},
                                       {"expect", "100-continue"},
                                       {"upgrade", "x"},
                                       {"a", "b"}};
  for (uint32_t seed = 0; seed < 100; ++seed) {
    std::mt19937 random(seed);
    const auto pick = [&](const auto& list) { return list[random() % list.size()]; };
    Http2Client& client = Connect(/*window=*/seed % 3 * 10);
    std::vector<uint32_t> ids = {client.Request("GET", "/stream")};
    for (int step = 0; step < 60; ++step) {
      const auto choice = random() % 100;
      if (choice < 40) {
        ids.push_back(client.Request(pick(methods), pick(paths), {pick(fields)}));
      } else if (choice < 60) {
        client.Body(ids.back(), std::string(random() % 3 * 600 + 3, 'b'), /*ends=*/random() % 2 == 0);
      } else if (choice < 75) {
        client.Cancel(pick(ids));
      } else if (choice < 85) {
        stream_.Send("part\n");
      } else if (choice < 99) {
        if (!held_.empty()) held_.pop_front();
      } else {
        client.Write(rpc::Frame(random() % 10, random() % 256, pick(ids), "\1\2\3\4"));
      }
      client.Poll();
      io_.restart();
      io_.poll();
    }
    client.Close();
    RunUntil([&] {
      held_.clear();
      return Stats().connections == 0 && grpc_.stats().connections == 0;
    });
    ASSERT_EQ(Stats().streams + Stats().waiting + Stats().buffered_bytes + grpc_.stats().calls, 0U) << seed;
    clients_.clear();
  }
  EXPECT_GT(Stats().requests, 100U);
  ExpectServes(Connect());
}

TEST_P(Http2ServerTest, OneConnectionTooManyClosesTheOneIdleLongest) {
  options_.max_connections = 3;
  Start();
  Http2Client& busy = Connect();
  OpenStream(busy);
  Http2Client& first = Connect();
  ExpectServes(first);
  Http2Client& second = Connect();
  ExpectServes(second);
  ExpectServes(first);
  ExpectServes(Connect());
  RunUntil([&] { return second.closed; });
  EXPECT_TRUE(second.has_goaway);
  ExpectServes(first);
  ExpectServes(busy);
}

TEST_P(Http2ServerTest, AnIdleConnectionIsClosed) {
  options_.idle_timeout = absl::Milliseconds(20);
  Start();
  Http2Client& client = clients_.emplace_back(io_, port_, Http2Client::kWideWindow);
  client.Request("GET", "/hello");
  RunUntil([&] { return client.closed; });
  EXPECT_EQ(Stats().connections, 0U);
}

TEST_P(Http2ServerTest, AnHttpClientMayPingAsOftenAsItLikes) {
  Start();
  Http2Client& client = Connect();
  OpenStream(client);
  for (int i = 0; i < 10; ++i) client.Write(rpc::Frame(NGHTTP2_PING, 0, 0, "12345678"));
  RunUntil([&] { return client.pings_answered == 10 || client.closed; });
  ExpectServes(client);
}

TEST_P(Http2ServerTest, StoppingEndsWhatWaitsAndAnswersWhatIsUnderWay) {
  Start();
  Http2Client& client = Connect();
  const uint32_t held = client.Request("GET", "/held");
  const uint32_t waits = client.Request("GET", "/waits");
  const uint32_t stream = OpenStream(client);
  const uint32_t on_its_way = client.Request("GET", "/waits");
  Stop();
  EXPECT_EQ(Await(client, waits).status(), "503");
  EXPECT_EQ(Await(client, on_its_way).status(), "503");
  EXPECT_TRUE(Await(client, stream).ended);
  EXPECT_EQ(gone_, 3U);
  RunUntil([&] { return client.has_goaway; });
  EXPECT_FALSE(stopped_);
  held_.front()(HttpResponse::Text(200, "still\n"));
  EXPECT_EQ(Await(client, held).body, "still\n");
  RunUntil([&] { return stopped_; });
}

TEST_P(Http2ServerTest, StoppingWaitsNoLongerThanItsGrace) {
  Start();
  Http2Client& client = Connect();
  const uint32_t id = client.Request("GET", "/held");
  RunUntil([&] { return !held_.empty(); });
  Stop(absl::Milliseconds(20));
  RunUntil([&] { return stopped_; });
  EXPECT_FALSE(Await(client, id).ended);
}

TEST_P(Http2ServerTest, ARequestWithUnfinishedHeadersGetsNoStatusWhenItsConnectionIsCut) {
  Start();
  Http2Client& client = Connect();
  client.Request("GET", "/held");
  client.Write(rpc::Frame(NGHTTP2_HEADERS, 0, 3, rpc::Hpack({rpc::Header(":method", "PUT")})));
  RunUntil([&] { return !held_.empty(); });
  Stop(absl::ZeroDuration());
  grpc_.Shutdown(absl::ZeroDuration(), [] {});
  EXPECT_EQ(Await(client, 3).status(), "");
}

TEST_P(Http2ServerTest, AReplyMayComeAfterTheServerIsGone) {
  Start();
  Http2Client& client = Connect();
  const uint32_t id = client.Request("GET", "/waits");
  RunUntil([&] { return !held_.empty(); });
  server_.reset();
  EXPECT_EQ(gone_, 1U);
  held_.front()(HttpResponse::Text(200, "late\n"));
  EXPECT_FALSE(Await(client, id).ended);
}

class Http2BesideGrpcTest : public Http2ServerTest {};
INSTANTIATE_TEST_SUITE_P(Ports, Http2BesideGrpcTest, ::testing::Values(true));

TEST_P(Http2BesideGrpcTest, AConnectionWithAGrpcCallOutlivesTheIdleTimeOfHttp) {
  options_.idle_timeout = absl::Milliseconds(20);
  Start();
  Http2Client& client = Connect();
  const uint32_t call = client.Request("POST", "/test.Test/Echo", {{"content-type", "application/grpc"}});
  ExpectServes(client);
  RunUntil([&] { return Stats().connections == 0; });
  ExpectServes(client);
  client.Body(call, rpc::Framed("ping"));
  EXPECT_EQ(Await(client, call).body, rpc::Framed("ping"));
  EXPECT_EQ(client[call].Header("grpc-status"), "0");
}

}  // namespace
}  // namespace cairn::server
