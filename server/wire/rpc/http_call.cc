#include "server/wire/rpc/http_call.h"

#include <algorithm>
#include <chrono>
#include <cstring>

#include "server/wire/rpc/connection.h"
#include "server/wire/rpc/framing.h"
#include "server/wire/rpc/nghttp2.h"
#include "server/wire/rpc/request_rules.h"

namespace cairn::rpc {
namespace {

nghttp2_nv CopiedField(std::string_view name, std::string_view value) {
  nghttp2_nv field = Field(name, value);
  field.flags = NGHTTP2_NV_FLAG_NONE;
  return field;
}

ssize_t ReadBodyOf(nghttp2_session* /*session*/, int32_t /*id*/, uint8_t* out, size_t length, uint32_t* flags,
                   nghttp2_data_source* source, void* /*connection*/) {
  return static_cast<HttpCall*>(source->ptr)->ReadBody(out, length, flags);
}

}  // namespace

HttpCall::HttpCall(Connection& connection, int32_t id) : connection_(connection), id_(id) {
  const ServerCore& core = connection_.core();
  core.timers->Set(*this,
                   std::chrono::steady_clock::now() + absl::ToChronoNanoseconds(core.http->header_timeout()));
}

// Closing the connection destroys this object.
void HttpCall::OnTimer() { connection_.Close(CancelReason::kConnectionLost); }

// --- The request ---

bool HttpCall::OnHeader(std::string_view name, std::string_view value, size_t list_bytes) {
  const size_t limit = connection_.core().http->max_header_bytes();
  if (list_bytes > limit) {
    head_.is_too_large = true;
    return list_bytes <= limit * kHeaderFloodFactor;
  }
  if (name == ":method") {
    head_.method = value;
  } else if (name == ":path") {
    head_.target = value;
  } else if (name == ":authority") {
    head_.headers.emplace_back("host", value);
  } else if (name != ":scheme") {
    head_.headers.emplace_back(name, value);
  }
  return true;
}

bool HttpCall::has_grpc_content_type() const {
  return std::ranges::any_of(head_.headers, [](const auto& header) {
    return header.first == "content-type" && IsGrpcContentType(header.second);
  });
}

void HttpCall::Begin(bool has_body) {
  connection_.core().timers->Cancel(*this);
  begun_ = true;
  const std::shared_ptr<HttpLinkHandler> link = connection_.BeginHttpCall(id_);
  if (link != nullptr) handler_ = link->OnCall(*this);
  HttpHead head = std::exchange(head_, HttpHead());
  head.has_body = has_body;
  if (handler_ == nullptr) return SubmitReset(NGHTTP2_REFUSED_STREAM);
  // Each event holds the handler, because the handler may call Reset().
  const std::shared_ptr<HttpCallHandler> handler = handler_;
  handler->OnHead(std::move(head));
}

void HttpCall::OnData(std::string_view chunk) {
  connection_.core().grpc_bytes_read -= chunk.size();
  // The window reopens at once, because the service has reserved memory for the whole body.
  nghttp2_session_consume_stream(connection_.session(), id_, chunk.size());
  if (const auto handler = handler_) handler->OnBody(chunk);
}

void HttpCall::OnEndStream() {
  if (const auto handler = handler_) handler->OnBodyEnd();
}

void HttpCall::OnAnsweredEarly() {
  answered_early_ = true;
  if (const auto handler = handler_) handler->OnAnsweredEarly();
}

void HttpCall::OnClosed() {
  if (begun_) connection_.EndHttpCall();
  if (const auto handler = std::exchange(handler_, nullptr)) handler->OnClosed();
}

// --- The answer ---

void HttpCall::SendContinue() {
  const nghttp2_nv status = Field(":status", "100");
  nghttp2_submit_headers(connection_.session(), NGHTTP2_FLAG_NONE, id_, nullptr, &status, 1, nullptr);
  connection_.FlushSoon();
}

void HttpCall::SendHead(int status, const Fields& fields, bool has_body) {
  const std::string number = std::to_string(status);
  std::vector<nghttp2_nv> list;
  list.reserve(fields.size() + 1);
  list.push_back(CopiedField(":status", number));
  for (const auto& [name, value] : fields) list.push_back(CopiedField(name, value));
  nghttp2_data_provider provider{};
  provider.source.ptr = this;
  provider.read_callback = &ReadBodyOf;
  nghttp2_submit_response(connection_.session(), id_, list.data(), list.size(),
                          has_body ? &provider : nullptr);
  connection_.FlushSoon();
}

void HttpCall::Send(std::string bytes) {
  if (waiting_.empty()) {
    waiting_ = std::move(bytes);
  } else {
    waiting_ += bytes;
  }
  Resume();
}

void HttpCall::End() {
  ended_ = true;
  Resume();
}

void HttpCall::Resume() {
  if (!std::exchange(deferred_, false)) return;
  nghttp2_session_resume_data(connection_.session(), id_);
  connection_.FlushSoon();
}

void HttpCall::DrainConnection() { connection_.Drain(); }

void HttpCall::Reset() {
  ended_ = false;  // A cut body must not look complete.
  FreeString(&sending_);
  FreeString(&waiting_);
  SubmitReset(answered_early_ ? NGHTTP2_NO_ERROR : NGHTTP2_CANCEL);
  handler_.reset();
}

void HttpCall::SubmitReset(uint32_t code) {
  nghttp2_submit_rst_stream(connection_.session(), NGHTTP2_FLAG_NONE, id_, code);
  connection_.FlushSoon();
}

ssize_t HttpCall::ReadBody(uint8_t* out, size_t length, uint32_t* flags) {
  if (sending_.empty()) sending_.swap(waiting_);
  if (sending_.empty() && !ended_) {
    deferred_ = true;
    return NGHTTP2_ERR_DEFERRED;
  }
  const size_t bytes = std::min(length, sending_.size() - sent_);
  std::memcpy(out, sending_.data() + sent_, bytes);
  sent_ += bytes;
  if (sent_ == sending_.size()) {
    FreeString(&sending_);
    sent_ = 0;
  }
  if (ended_ && held_bytes() == 0) *flags |= NGHTTP2_DATA_FLAG_EOF;
  connection_.core().stats.bytes_sent -= bytes;  // Connection::Fill() adds the whole frame.
  if (handler_ != nullptr) handler_->OnProgress();
  return static_cast<ssize_t>(bytes);
}

}  // namespace cairn::rpc
