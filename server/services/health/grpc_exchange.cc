#include "server/services/health/grpc_exchange.h"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "proto/grpc/health.pb.h"

namespace cairn::server {
namespace {

constexpr size_t kMostFed = 64 << 10;
constexpr size_t kMostBody = 256;
constexpr size_t kMostText = 256;
constexpr size_t kFrameBytes = 5;  // of gRPC, before the message

nghttp2_nv Field(std::string_view name, std::string_view value) {
  const auto bytes = [](std::string_view text) {
    return reinterpret_cast<uint8_t*>(const_cast<char*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

}  // namespace

struct GrpcExchange::Session {
  nghttp2_session* handle = nullptr;
  ~Session() { nghttp2_session_del(handle); }

  static GrpcExchange& Of(void* user) { return *static_cast<GrpcExchange*>(user); }

  static int OnHeader(nghttp2_session*, const nghttp2_frame*, const uint8_t* name, size_t name_size,
                      const uint8_t* value, size_t value_size, uint8_t, void* user) {
    const std::string_view key(reinterpret_cast<const char*>(name), name_size);
    const std::string text(reinterpret_cast<const char*>(value), std::min(value_size, kMostText));
    if (key == ":status") Of(user).http_status_ = text;
    if (key == "grpc-status") Of(user).grpc_status_ = text;
    if (key == "grpc-message") Of(user).grpc_message_ = text;
    return 0;
  }
  static int OnData(nghttp2_session*, uint8_t, int32_t, const uint8_t* data, size_t size, void* user) {
    std::string& body = Of(user).body_;
    body.append(reinterpret_cast<const char*>(data), std::min(size, kMostBody - body.size()));
    return 0;
  }
  static int OnClose(nghttp2_session*, int32_t, uint32_t, void* user) {
    Of(user).End();
    return 0;
  }
  static ssize_t ReadRequest(nghttp2_session*, int32_t, uint8_t* to, size_t most, uint32_t* flags,
                             nghttp2_data_source* source, void*) {
    GrpcExchange& self = *static_cast<GrpcExchange*>(source->ptr);
    const size_t size = std::min(most, self.request_.size() - self.request_sent_);
    std::memcpy(to, self.request_.data() + self.request_sent_, size);
    self.request_sent_ += size;
    if (self.request_sent_ == self.request_.size()) *flags |= NGHTTP2_DATA_FLAG_EOF;
    return static_cast<ssize_t>(size);
  }
};

GrpcExchange::GrpcExchange(const std::string& service, const std::string& authority, bool tls)
    : session_(std::make_unique<Session>()) {
  grpc::health::v1::HealthCheckRequest message;
  message.set_service(service);
  const std::string bytes = message.SerializeAsString();
  request_.push_back(0);
  for (int shift = 24; shift >= 0; shift -= 8) request_.push_back(static_cast<char>(bytes.size() >> shift));
  request_ += bytes;

  nghttp2_session_callbacks* callbacks = nullptr;
  CAIRN_CHECK(nghttp2_session_callbacks_new(&callbacks) == 0) << "out of memory";
  nghttp2_session_callbacks_set_on_header_callback(callbacks, &Session::OnHeader);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, &Session::OnData);
  nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, &Session::OnClose);
  const int made = nghttp2_session_client_new(&session_->handle, callbacks, this);
  nghttp2_session_callbacks_del(callbacks);
  CAIRN_CHECK(made == 0) << "out of memory";

  const nghttp2_settings_entry no_push = {NGHTTP2_SETTINGS_ENABLE_PUSH, 0};
  nghttp2_submit_settings(session_->handle, NGHTTP2_FLAG_NONE, &no_push, 1);
  const std::array<nghttp2_nv, 7> head = {Field(":method", "POST"),
                                          Field(":scheme", tls ? "https" : "http"),
                                          Field(":path", "/grpc.health.v1.Health/Check"),
                                          Field(":authority", authority),
                                          Field("content-type", "application/grpc"),
                                          Field("te", "trailers"),
                                          Field("user-agent", "cairn-check")};
  nghttp2_data_provider body{};
  body.source.ptr = this;
  body.read_callback = &Session::ReadRequest;
  nghttp2_submit_request(session_->handle, nullptr, head.data(), head.size(), &body, nullptr);
}

GrpcExchange::~GrpcExchange() = default;

void GrpcExchange::Drain() {
  const uint8_t* data = nullptr;
  for (;;) {
    const ssize_t size = nghttp2_session_mem_send(session_->handle, &data);
    if (size <= 0) return;
    output_.append(reinterpret_cast<const char*>(data), static_cast<size_t>(size));
  }
}

std::string GrpcExchange::TakeOutput() {
  Drain();
  return std::exchange(output_, {});
}

bool GrpcExchange::Feed(std::string_view bytes) {
  fed_ += bytes.size();
  if (fed_ > kMostFed) return false;
  const auto* data = reinterpret_cast<const uint8_t*>(bytes.data());
  if (nghttp2_session_mem_recv(session_->handle, data, bytes.size()) < 0) return false;
  if (result_.has_value()) return true;
  // What is no HTTP/2 ends the session, with a last word to the server.
  Drain();
  return nghttp2_session_want_read(session_->handle) != 0;
}

void GrpcExchange::End() {
  ProbeResult& result = result_.emplace();
  if (http_status_ != "200") {
    result.note =
        absl::StrCat("HTTP ", http_status_.empty() ? "without a status" : http_status_, ", no gRPC");
    return;
  }
  if (grpc_status_ != "0") {
    result.note = absl::StrCat("gRPC status ", grpc_status_.empty() ? "missing" : grpc_status_,
                               grpc_message_.empty() ? "" : ": ", grpc_message_);
    return;
  }
  grpc::health::v1::HealthCheckResponse response;
  if (body_.size() < kFrameBytes || body_[0] != 0 ||
      !response.ParseFromArray(body_.data() + kFrameBytes, static_cast<int>(body_.size() - kFrameBytes))) {
    result.note = "the answer is no HealthCheckResponse";
    return;
  }
  using Response = grpc::health::v1::HealthCheckResponse;
  if (response.status() == Response::SERVING) result.state = cairn::v1::INSTANCE_STATE_PASSING;
  result.note = Response::ServingStatus_IsValid(response.status())
                    ? Response::ServingStatus_Name(response.status())
                    : absl::StrCat("status ", static_cast<int>(response.status()));
}

}  // namespace cairn::server
