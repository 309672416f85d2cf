#include "server/services/health/grpc_exchange.h"

#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace cairn::server {
namespace {

using testing::HasSubstr;

// A frame of HTTP/2.
std::string Frame(char type, char flags, char stream, const std::string& payload) {
  std::string frame = {
      0,     static_cast<char>(payload.size() >> 8), static_cast<char>(payload.size()), type, flags, 0, 0, 0,
      stream};
  return frame + payload;
}
constexpr char kHeaders = 1;
constexpr char kData = 0;
constexpr char kEndStream = 1;
constexpr char kEndHeaders = 4;

// A header field without compression.
std::string Field(const std::string& name, const std::string& value) {
  return std::string(1, 0) + static_cast<char>(name.size()) + name + static_cast<char>(value.size()) + value;
}
std::string Settings() { return Frame(4, 0, 0, ""); }
std::string Head(const std::string& status) {
  return Frame(kHeaders, kEndHeaders, 1,
               Field(":status", status) + Field("content-type", "application/grpc"));
}
std::string Trailers(const std::string& status, const std::string& message = "") {
  std::string fields = Field("grpc-status", status);
  if (!message.empty()) fields += Field("grpc-message", message);
  return Frame(kHeaders, kEndHeaders | kEndStream, 1, fields);
}
std::string Answer(char serving_status) {
  return Frame(kData, 0, 1, std::string({0, 0, 0, 0, 2, 8, serving_status}));
}

ProbeResult ResultOf(const std::string& answer) {
  GrpcExchange exchange("db", "10.0.0.1:50051", false);
  EXPECT_THAT(exchange.TakeOutput(), HasSubstr("PRI * HTTP/2.0"));
  EXPECT_TRUE(exchange.Feed(answer));
  EXPECT_TRUE(exchange.result().has_value());
  return exchange.result().value_or(ProbeResult());
}

TEST(GrpcExchangeTest, ServingPassesAndAllElseFails) {
  const ProbeResult serving = ResultOf(Settings() + Head("200") + Answer(1) + Trailers("0"));
  EXPECT_EQ(serving.state, cairn::v1::INSTANCE_STATE_PASSING);
  EXPECT_EQ(serving.note, "SERVING");
  const ProbeResult stopped = ResultOf(Settings() + Head("200") + Answer(2) + Trailers("0"));
  EXPECT_EQ(stopped.state, cairn::v1::INSTANCE_STATE_CRITICAL);
  EXPECT_EQ(stopped.note, "NOT_SERVING");
}

TEST(GrpcExchangeTest, AnErrorIsToldWithItsText) {
  const ProbeResult result = ResultOf(Settings() + Head("200") + Trailers("5", "unknown service"));
  EXPECT_EQ(result.state, cairn::v1::INSTANCE_STATE_CRITICAL);
  EXPECT_EQ(result.note, "gRPC status 5: unknown service");
  EXPECT_EQ(ResultOf(Settings() + Head("404") + Trailers("0")).note, "HTTP 404, no gRPC");
  EXPECT_EQ(ResultOf(Settings() + Head("200") + Trailers("0")).note, "the answer is no HealthCheckResponse");
}

TEST(GrpcExchangeTest, WhatIsNoHttp2OrTooMuchIsRefused) {
  GrpcExchange plain("", "a:1", false);
  EXPECT_FALSE(plain.Feed("HTTP/1.1 400 Bad Request\r\n\r\n"));
  GrpcExchange huge("", "a:1", false);
  EXPECT_FALSE(huge.TakeOutput().empty());
  EXPECT_TRUE(huge.Feed(Settings() + Head("200")));
  const std::string data = Frame(kData, 0, 1, std::string(16'000, 'x'));
  EXPECT_TRUE(huge.Feed(data) && huge.Feed(data) && huge.Feed(data));
  EXPECT_FALSE(huge.Feed(data) && huge.Feed(data));
  EXPECT_FALSE(huge.result().has_value());
}

}  // namespace
}  // namespace cairn::server
