// The client port: gRPC, HTTP/1.1 and HTTP/2. An input is what one client sends, and each part is one write.
#include <array>
#include <chrono>
#include <list>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "boost/asio/write.hpp"
#include "common/check.h"
#include "common/compression.h"
#include "gtest/gtest.h"
#include "proto/cairn/v1/registry.pb.h"
#include "proto/etcd/rpc.pb.h"
#include "server/wire/http/http_error.h"
#include "server/wire/http/http_server.h"
#include "server/wire/http/message_json.h"
#include "server/wire/http/message_writer.h"
#include "server/wire/rpc/request_shape.h"
#include "server/wire/rpc/server.h"
// stream.h must come first in a joint build: the function Frame of wire.h hides its struct Frame.
#include "server/wire/rpc/stream.h"
#include "tests/fuzz/target.h"
#include "tests/unit/server/wire/rpc/wire.h"

namespace cairn::fuzz {
namespace {

using server::HttpReply;
using server::HttpRequest;
using server::HttpResponse;

class FuzzedStream final : public rpc::StreamHandler {
 public:
  explicit FuzzedStream(rpc::CallPtr call) : call_(std::move(call)) {}
  void OnMessage(std::string_view message) override {
    call_->Send(std::string(message));
    if (message != "pause") return;
    call_->PauseReading();
    call_->ResumeReading();
  }
  void OnHalfClose() override { call_->Finish(); }
  void OnCancel(rpc::CancelReason /*reason*/) override {}

 private:
  const rpc::CallPtr call_;
};

class FuzzedPort {
 public:
  FuzzedPort() : grpc_(loop_, GrpcOptions()), http_(loop_, {.max_header_bytes = 1000}, Routes()) {
    grpc_.AddUnary("/fuzz.Fuzz/Unary", Rule::kOpen, [](const rpc::CallPtr& call, std::string_view request) {
      const auto& type = *etcdserverpb::TxnRequest::descriptor();
      const absl::Status shape = rpc::CheckShape(request, type, {.list_entries = 20, .messages = 50});
      for (const auto& [key, value] : call->metadata().entries()) call->AddTrailer(key, value);
      if (!shape.ok()) return call->Finish(GrpcCode::kInvalidArgument, std::string(shape.message()));
      call->Respond(rpc::HasFewFields(request, type) ? std::string(request) : "");
    });
    grpc_.AddStream("/fuzz.Fuzz/Bidi", Rule::kOpen,
                    [](rpc::CallPtr call) { return std::make_unique<FuzzedStream>(std::move(call)); });
    http_.ServeOn(grpc_);
    port_ = grpc_.Listen("127.0.0.1", 0).value();
  }

  // Loopback delivers within the sender's system call, so polling is enough.
  void Serve(std::string_view opening, std::string_view input) {
    boost::asio::ip::tcp::socket client(loop_);
    // libFuzzer's timer would interrupt a blocking connect.
    client.async_connect({boost::asio::ip::address_v4::loopback(), port_},
                         [](const boost::system::error_code& error) { EXPECT_FALSE(error) << error; });
    client.set_option(boost::asio::ip::tcp::no_delay(true));
    client.set_option(boost::asio::socket_base::linger(true, 0));  // A reset leaves no port in TIME_WAIT.
    client.non_blocking(true);
    for (std::string_view part = opening;; part = TakePart(&input)) {
      boost::system::error_code error;
      boost::asio::write(client, boost::asio::buffer(part), error);
      loop_.poll();
      while (!error) client.read_some(boost::asio::buffer(answers_), error);
      if (input.empty()) break;
    }
    client.close();
    waiting_.clear();
    const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(5);
    for (loop_.poll(); grpc_.stats().connections + http_.stats().connections > 0;)
      ASSERT_GT(loop_.run_one_until(end), 0U) << "the server keeps a closed connection";
    EXPECT_EQ(grpc_.stats().calls + grpc_.stats().queued_bytes + grpc_.stats().received_bytes, 0U);
    EXPECT_EQ(http_.stats().streams + http_.stats().waiting + http_.stats().buffered_bytes, 0U);
  }

 private:
  // A short input can reach these limits.
  static rpc::ServerOptions GrpcOptions() {
    rpc::ServerOptions options;
    options.max_receive_message_bytes = options.max_header_list_bytes = 1000;
    options.max_connection_received_bytes = options.max_stream_queued_bytes = 1500;
    options.max_connection_calls = 6;
    return options;
  }

  server::HttpRouter Routes() {
    server::HttpRouter router;
    const auto parse = [](const HttpRequest& request, HttpReply reply) {
      v1::RegisterRequest body;
      v1::DiscoverRequest query;
      absl::Status status = server::FromJson(request.body, &body);
      status.Update(server::FromQuery(request, &query));
      if (!status.ok()) return reply(server::JsonError(status));
      const auto json = server::WriteMessageJson(*v1::RegisterRequest::descriptor(), body.SerializeAsString(),
                                                 server::JsonForm::kCairn);
      CAIRN_CHECK(json.has_value()) << "a parsed message has no JSON form";
      reply(HttpResponse::Text(200, *json));
    };
    for (const char* method : {"GET", "POST", "PUT"}) router.Add(method, "/*", Rule::kOpen, parse, 1000);
    router.Add("GET", "/stream", Rule::kOpen, [](const HttpRequest& request, HttpReply reply) {
      reply.Stream(HttpResponse()).Send(request.path);
    });
    router.Add("GET", "/wait", Rule::kOpen, [this](const HttpRequest& /*request*/, HttpReply reply) {
      reply.WhenGone([] {});
      waiting_.push_back(std::move(reply));
    });
    return router;
  }

  boost::asio::io_context loop_{1};
  rpc::Server grpc_;
  server::HttpServer http_;
  uint16_t port_ = 0;
  std::list<HttpReply> waiting_;
  std::array<char, 1 << 16> answers_{};
};

FuzzedPort& Port() {
  static FuzzedPort port;
  return port;
}

// Encodes without Huffman's code, so that mutations give other texts. Each text has under 127 bytes.
std::string PlainHeaders(const std::vector<std::string>& names_and_values) {
  std::string block;
  for (size_t i = 0; i < names_and_values.size(); ++i) {
    if (i % 2 == 0) block += '\0';
    block += static_cast<char>(names_and_values[i].size()) + names_and_values[i];
  }
  return block;
}

std::string Http2Request(uint32_t stream, const std::vector<std::string>& headers, std::string_view body) {
  return rpc::Frame(NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, stream, PlainHeaders(headers)) +
         rpc::Frame(NGHTTP2_DATA, 0, stream, body) +
         rpc::Frame(NGHTTP2_DATA, NGHTTP2_FLAG_END_STREAM, stream, "");
}

Inputs GrpcSeeds() {
  etcdserverpb::TxnRequest txn;
  txn.add_compare()->set_key("key");
  txn.add_success()->mutable_request_txn()->add_failure()->mutable_request_put()->set_value("value");
  const std::string message = rpc::Framed(txn.SerializeAsString());
  std::string packed = rpc::Framed(Gzip(txn.SerializeAsString()));
  packed[0] = 1;
  const auto call = [](uint32_t stream, const char* path, const std::string& name, const std::string& value,
                       const std::string& body) {
    return Http2Request(stream,
                        {":method", "POST", ":scheme", "http", ":path", path, ":authority", "fuzz",
                         "content-type", "application/grpc", "te", "trailers", name, value},
                        body);
  };
  Inputs seeds = {rpc::UnaryCall(1, "") + rpc::Frame(NGHTTP2_PING, 0, 0, "12345678"),
                  call(1, "/fuzz.Fuzz/Unary", "grpc-encoding", "gzip", packed),
                  call(1, "/fuzz.Fuzz/Bidi", "grpc-timeout", "5S", message + rpc::Framed("pause") + message) +
                      rpc::Frame(NGHTTP2_RST_STREAM, 0, 1, std::string("\0\0\0\x8", 4)),
                  call(1, "/fuzz.Fuzz/Unary", "k-bin", "AAE", message) +
                      call(3, "/no.Such/Method", "token", "secret", "")};
  for (const std::string& text : LiteralsOf({"server/wire/rpc/server_test.cc"})) {
    if (text.size() < 40) seeds.push_back(call(1, "/fuzz.Fuzz/Unary", text, text, message));
  }
  return seeds;
}

Inputs HttpSeeds() {
  Inputs seeds;
  const std::string body =
      R"({"registrations": [{"instance": {"service": "web", "ports": [{"number": 80}]}}]})";
  Inputs targets = {"/stream", "/wait", "/a?service=web&read.stale=true&selector.tags=x"};
  for (const std::string& text :
       LiteralsOf({"server/wire/http/http_server_test.cc", "server/wire/http/http_message_test.cc"})) {
    if (text.find("HTTP/1") != std::string::npos) seeds.push_back(text);
    if (text.starts_with('/') && text.size() < 100) targets.push_back(text);
  }
  for (const std::string& target : targets) {
    seeds.push_back(absl::StrCat("GET ", target, " HTTP/1.1\r\nHost: x\r\nContent-Length: ", body.size(),
                                 "\r\n\r\n", body));
    const std::vector<std::string> headers = {":method", "GET",  ":scheme",        "http",
                                              ":path",   target, ":authority",     "x",
                                              "cookie",  "a=b",  "content-length", absl::StrCat(body.size())};
    seeds.push_back(rpc::Opening() + Http2Request(1, headers, body));
  }
  return seeds;
}

const bool kHasGrpc =
    AddTarget("grpc", {[](std::string_view input) { Port().Serve(rpc::Opening(), input); }, GrpcSeeds});
const bool kHasHttp = AddTarget("http", {[](std::string_view input) { Port().Serve("", input); }, HttpSeeds});

}  // namespace
}  // namespace cairn::fuzz
