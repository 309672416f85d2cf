#include "server/wire/http/http2_request.h"

#include <charconv>
#include <system_error>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "boost/asio/post.hpp"

namespace cairn::server {
namespace {

// A request may name its host in both ":authority" and "host", if the two agree.
bool NamesOneHost(const rpc::HttpHead& head) {
  const std::string* host = nullptr;
  for (const auto& [name, value] : head.headers) {
    if (name != "host") continue;
    if (host != nullptr && !absl::EqualsIgnoreCase(*host, value)) return false;
    host = &value;
  }
  return host != nullptr;
}

}  // namespace

Http2Request::Http2Request(std::shared_ptr<HttpCore> shared, HttpPeer& peer, rpc::HttpCall& call,
                           bool is_excess, absl::AnyInvocable<void()> on_end)
    : HttpExchange(std::move(shared)),
      peer_(peer),
      call_(&call),
      is_excess_(is_excess),
      on_end_(std::move(on_end)) {}

// --- The request ---

void Http2Request::OnHead(rpc::HttpHead head) {
  // The host and the target may be among the dropped headers.
  if (head.is_too_large) {
    BeginRequest(head.method, "/", /*has_valid_host=*/true);
    return RefuseLargeHeaders();
  }
  if (!BeginRequest(head.method, head.target, NamesOneHost(head))) return;
  if (is_excess_) {
    return Refuse(503, absl::StrCat("too many requests are open at this member (limit ",
                                    core().options.max_connections, "): try again shortly"));
  }
  pending().headers = std::move(head.headers);
  if (!ReadLength()) return;
  if (!head.has_body) return OnBodyEnd();
  if (!ExpectBody(length_)) return;
  SetLimit(core().options.request_timeout);
  const std::string* expectation = pending().Header("expect");
  if (expectation != nullptr && absl::EqualsIgnoreCase(*expectation, "100-continue")) call_->SendContinue();
}

bool Http2Request::ReadLength() {
  for (const auto& [name, value] : pending().headers) {
    if (name != "content-length") continue;
    uint64_t length = 0;
    const char* const end = value.data() + value.size();
    const std::from_chars_result read = std::from_chars(value.data(), end, length);
    if (read.ec != std::errc() || read.ptr != end || length_.value_or(length) != length) {
      RefuseWrongLength();
      return false;
    }
    length_ = length;
  }
  return true;
}

void Http2Request::RefuseWrongLength() {
  Refuse(400, "malformed request: Content-Length must be the size of the body");
}

void Http2Request::OnBody(std::string_view chunk) {
  if (draining_ && !Drained(chunk.size())) return Abort();
  if (is_refused()) return;
  std::string& body = pending().body;
  const size_t size = body.size() + chunk.size();
  if (size > length_.value_or(size)) return RefuseWrongLength();
  if (size > max_body_bytes()) return RefuseLargeBody();
  // Growing by doubling would take more memory than the exchange has reserved.
  if (body.empty() && length_.has_value()) body.reserve(*length_);
  body.append(chunk);
}

void Http2Request::OnBodyEnd() {
  if (is_refused()) return;
  const size_t size = pending().body.size();
  if (size != length_.value_or(size)) return RefuseWrongLength();
  Serve();
}

// --- The answer ---

void Http2Request::WriteAnswer(HttpResponse answer) {
  if (call_ == nullptr) return AbortSoon();
  const bool may_have_body = answer.status != 204 && answer.status != 304;
  const bool has_body = may_have_body && !is_head() && !answer.content().empty();
  const std::string length = std::to_string(answer.content().size());
  Fields fields = FieldsOf(answer);
  if (may_have_body) fields.emplace_back("content-length", length);
  call_->SendHead(answer.status, fields, has_body);
  if (!has_body) return;
  if (answer.shared_body != nullptr) answer.body = *answer.shared_body;
  call_->Send(std::move(answer.body));
  call_->End();
}

void Http2Request::WriteStreamHead(const HttpResponse& head) {
  if (call_ != nullptr) call_->SendHead(head.status, FieldsOf(head), /*has_body=*/true);
}

void Http2Request::WritePart(std::string part) {
  if (call_ != nullptr) call_->Send(std::move(part));
}

void Http2Request::WriteStreamEnd() {
  if (call_ != nullptr) call_->End();
}

size_t Http2Request::held_bytes() const { return call_ == nullptr ? 0 : call_->held_bytes(); }

void Http2Request::OnProgress() {
  if (!is_streaming() || !OnStreamProgress()) return;
  boost::asio::post(core().loop, [this, held = shared_from_this()] { TellWritable(); });
}

// --- The end ---

// An immediate reset is allowed, but some clients and proxies then drop the answer.
void Http2Request::OnAnsweredEarly() {
  HttpResponder::Callback gone = Finish();
  draining_ = true;
  BeginDrain();
  if (gone) gone();
}

// A handler cannot be stopped until it waits or answers. As over HTTP/1.1, its request counts in the limits
// until then, or clients that cancel and retry would pile up work without bound.
void Http2Request::OnClosed() {
  call_ = nullptr;
  if (!is_serving() || is_answered() || is_waiting()) Abort();
}

void Http2Request::WatchClient() {
  if (call_ == nullptr) AbortSoon();
}

// The handler must not hear of the end within its own call.
void Http2Request::AbortSoon() {
  boost::asio::post(core().loop, [self = shared_from_this()] { self->Abort(); });
}

void Http2Request::OnAbort() {
  if (call_ != nullptr) std::exchange(call_, nullptr)->Reset();
  on_end_();
}

}  // namespace cairn::server
