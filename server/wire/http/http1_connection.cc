#include "server/wire/http/http1_connection.h"

#include <poll.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "boost/asio/buffer.hpp"
#include "boost/asio/write.hpp"
#include "boost/beast/http/read.hpp"
#include "boost/beast/http/status.hpp"
#include "common/absl_view.h"

namespace cairn::server {
namespace {

namespace http = boost::beast::http;
using boost::asio::ip::tcp;

// What is read ahead of the parser at once. Only large headers grow the buffer beyond it.
constexpr size_t kReadBufferBytes = 16 << 10;
constexpr std::string_view kContinue = "HTTP/1.1 100 Continue\r\n\r\n";
constexpr std::string_view kLastChunk = "0\r\n\r\n";
constexpr std::string_view kHttp2RequestLine = "PRI * HTTP/2.0";

std::string_view View(boost::beast::string_view text) { return {text.data(), text.size()}; }

void AppendChunk(const std::string& part, std::string* out) {
  char length[17];
  char* const end = std::to_chars(length, length + sizeof(length), part.size(), 16).ptr;
  out->append(length, end).append("\r\n").append(part).append("\r\n");
}

}  // namespace

Http1Connection::Http1Connection(std::shared_ptr<HttpCore> shared, wire::Socket socket,
                                 std::string_view read_so_far)
    : HttpExchange(std::move(shared)),
      socket_(std::move(socket)),
      peer_(socket_),
      // All that whoever took the connection has read: it cannot be read again.
      buffer_(std::max({kReadBufferBytes, core().options.max_header_bytes, read_so_far.size()})) {
  const size_t bytes = read_so_far.size();
  boost::asio::buffer_copy(buffer_.prepare(bytes), boost::asio::buffer(read_so_far.data(), bytes));
  buffer_.commit(bytes);
}

void Http1Connection::Start() {
  place_ = core().Add(Self(), peer_);
  WaitForRequest();
}

void Http1Connection::OnAbort() {
  socket_.close();
  core().Remove(place_);
}

// --- Reading ---

void Http1Connection::WaitForRequest() {
  parser_.emplace();
  parser_->header_limit(static_cast<uint32_t>(core().options.max_header_bytes));
  parser_->body_limit(std::numeric_limits<uint64_t>::max());  // OnHeader() sets the limit of the route.
  if (buffer_.size() > 0) return ReadHeader();
  SetLimit(core().options.idle_timeout);
  socket_.async_wait(tcp::socket::wait_read, [self = Self()](const ErrorCode& error) {
    if (self->is_aborted()) return;
    if (error) return self->Abort();
    self->ReadHeader();
  });
}

void Http1Connection::ReadHeader() {
  core().MarkActive(place_);
  SetLimit(core().options.request_timeout);
  http::async_read_header(socket_, buffer_, *parser_, [self = Self()](const ErrorCode& error, size_t) {
    if (self->is_aborted()) return;
    if (error) return self->OnReadError(error);
    self->OnHeader();
  });
}

void Http1Connection::OnHeader() {
  is_first_request_ = false;
  const auto& fields = parser_->get();
  const bool has_valid_host = fields.version() < 11 || fields.count(http::field::host) == 1;
  if (!BeginRequest(View(fields.method_string()), View(fields.target()), has_valid_host)) return;
  // RFC 9112, 6.1 and 6.3: a proxy could otherwise disagree about where the request ends.
  const size_t codings = fields.count(http::field::transfer_encoding);
  if (codings > 0 && (codings > 1 || fields.version() < 11 ||
                      !boost::beast::iequals(fields[http::field::transfer_encoding], "chunked"))) {
    return Refuse(400, "malformed request: the only Transfer-Encoding is chunked, and it needs HTTP/1.1");
  }
  if (parser_->is_done()) return OnRequest();
  const auto length = parser_->content_length();
  if (!ExpectBody(length ? std::optional<uint64_t>(*length) : std::nullopt)) return;
  parser_->body_limit(max_body_bytes());
  if (fields.version() < 11 || !boost::beast::iequals(fields[http::field::expect], "100-continue"))
    return ReadBody();
  boost::asio::async_write(socket_, boost::asio::buffer(kContinue.data(), kContinue.size()),
                           [self = Self()](const ErrorCode& error, size_t) {
                             if (self->is_aborted()) return;
                             if (error) return self->Abort();
                             self->ReadBody();
                           });
}

void Http1Connection::ReadBody() {
  http::async_read(socket_, buffer_, *parser_, [self = Self()](const ErrorCode& error, size_t) {
    if (self->is_aborted()) return;
    if (error) return self->OnReadError(error);
    self->OnRequest();
  });
}

void Http1Connection::OnRequest() {
  auto& message = parser_->get();
  for (const auto& field : message) {
    pending().headers.emplace_back(
        absl::AsciiStrToLower({field.name_string().data(), field.name_string().size()}),
        std::string(View(field.value())));
  }
  pending().body = std::move(message.body());
  keep_alive_ = message.keep_alive();
  version_ = message.version();
  parser_.reset();
  Serve();
}

void Http1Connection::OnReadError(const ErrorCode& error) {
  if (error == http::error::body_limit) return RefuseLargeBody();
  if (error == http::error::header_limit || error == http::error::buffer_overflow)
    return RefuseLargeHeaders();
  if (error == http::error::bad_version) {
    if (!HandOverToHttp2()) Refuse(505, "this port speaks HTTP/1.1 and HTTP/2");
    return;
  }
  const bool is_malformed = error.category() == http::make_error_code(http::error::bad_method).category() &&
                            error != http::error::end_of_stream && error != http::error::partial_message;
  if (!is_malformed) return Abort();
  Refuse(400, "malformed request: " + error.message());
}

// The parser consumes nothing of a request line that it refuses.
bool Http1Connection::HandOverToHttp2() {
  const std::string_view read(static_cast<const char*>(buffer_.data().data()), buffer_.size());
  if (!core().options.serves_http2 || !is_first_request_ || !read.starts_with(kHttp2RequestLine))
    return false;
  wire::Socket socket = std::move(socket_);
  Abort();
  core().http2->Take(std::move(socket), read);
  return true;
}

void Http1Connection::WatchClient() {
  if (watching_ || is_aborted()) return;
  if (buffer_.size() == buffer_.max_size()) return Abort();  // nobody pipelines so much behind a held reply
  watching_ = true;
  socket_.async_read_some(buffer_.prepare(std::min(kReadBufferBytes, buffer_.max_size() - buffer_.size())),
                          [self = Self()](const ErrorCode& error, size_t bytes) {
                            self->watching_ = false;
                            if (!self->is_aborted()) self->OnClientByte(error, bytes);
                          });
}

bool Http1Connection::ClientHasLeft() {
  pollfd closed = {.fd = socket_.tcp().native_handle(), .events = POLLRDHUP, .revents = 0};
  return poll(&closed, 1, /*timeout=*/0) > 0;
}

void Http1Connection::OnClientByte(const ErrorCode& error, size_t bytes) {
  if (!error) buffer_.commit(bytes);
  if (read_next_) {
    read_next_ = false;
    if (error && error != boost::asio::error::operation_aborted) return Abort();
    return ReadNext();
  }
  if (error == boost::asio::error::operation_aborted || !is_waiting()) return;
  if (error) return Abort();
  WatchClient();
}

// --- Writing ---

void Http1Connection::WriteAnswer(HttpResponse answer) {
  // The rest of a refused request cannot be told from the next request.
  if (core().stopping || is_refused()) keep_alive_ = false;
  if (is_head() && is_waiting()) keep_alive_ = false;  // as after the stream itself
  struct Whole {
    std::string head;
    HttpResponse answer;
  };
  auto whole = std::make_unique<Whole>();
  const bool may_have_body = answer.status != 204 && answer.status != 304;
  whole->head =
      HeadOf(answer, may_have_body ? absl::StrCat("Content-Length: ", answer.content().size(), "\r\n") : "");
  if (may_have_body && !is_head()) whole->answer = std::move(answer);
  const std::array<boost::asio::const_buffer, 2> buffers = {boost::asio::buffer(whole->head),
                                                            boost::asio::buffer(whole->answer.content())};
  // Asio's default would write at most 64 KiB in one call.
  const auto all_at_once = [](const ErrorCode& error, size_t) {
    return error ? 0 : std::numeric_limits<size_t>::max();
  };
  boost::asio::async_write(socket_, buffers, all_at_once,
                           [self = Self(), whole = std::move(whole)](const ErrorCode& error, size_t) {
                             if (self->is_aborted()) return;
                             if (error) return self->Abort();
                             self->OnAnswered();
                           });
}

// The head is written by hand, because Beast's serializer is a large part of a small request's cost.
std::string Http1Connection::HeadOf(const HttpResponse& answer, std::string_view framing) const {
  std::string head;
  head.reserve(256);
  const bool is_11 = version_ >= 11;
  const std::string_view reason =
      View(http::obsolete_reason(http::int_to_status(static_cast<unsigned>(answer.status))));
  absl::StrAppend(&head, is_11 ? "HTTP/1.1 " : "HTTP/1.0 ", answer.status, " ", ToAbsl(reason), "\r\n");
  if (keep_alive_ != is_11) head += keep_alive_ ? "Connection: keep-alive\r\n" : "Connection: close\r\n";
  for (const auto& [name, value] : FieldsOf(answer))
    head.append(name).append(": ").append(value).append("\r\n");
  head.append(framing).append("\r\n");
  return head;
}

void Http1Connection::OnAnswered() {
  HttpResponder::Callback gone = Finish();  // of a stream that HEAD has asked for
  if (watching_) {
    read_next_ = true;
    socket_.cancel();  // the read that watches; OnClientByte goes on
  } else {
    ReadNext();
  }
  if (gone) gone();
}

void Http1Connection::ReadNext() {
  if (keep_alive_ && !core().stopping) return WaitForRequest();
  socket_.shutdown_send();
  parser_.reset();  // It may hold the beginning of a refused body.
  BeginDrain();
  Drain();
}

// Closing with unread bytes would reset the connection, and the client could lose its answer.
void Http1Connection::Drain() {
  socket_.async_read_some(boost::asio::buffer(core().scratch),
                          [self = Self()](const ErrorCode& error, size_t bytes) {
                            if (self->is_aborted()) return;
                            if (error) return self->Abort();
                            if (self->Drained(bytes)) self->Drain();
                          });
}

void Http1Connection::WriteStreamHead(const HttpResponse& head) {
  keep_alive_ = false;
  waiting_ = HeadOf(head, version_ >= 11 ? "Transfer-Encoding: chunked\r\n" : "");
  WriteStream();
}

void Http1Connection::WritePart(std::string part) {
  if (version_ >= 11) {
    AppendChunk(part, &waiting_);
  } else {
    waiting_ += part;
  }
  WriteStream();
}

void Http1Connection::WriteStreamEnd() {
  has_last_part_ = true;
  if (version_ >= 11) waiting_ += kLastChunk;
  // HTTP/1.0 has no last chunk: when all has been taken there is nothing to write any more.
  if (held_bytes() == 0) return OnAnswered();
  WriteStream();
}

void Http1Connection::WriteStream() {
  if (!writing_.empty() || waiting_.empty()) return;
  writing_.swap(waiting_);
  written_ = 0;
  WriteSome();
}

void Http1Connection::WriteSome() {
  socket_.async_write_some(boost::asio::buffer(writing_.data() + written_, writing_.size() - written_),
                           [self = Self()](const ErrorCode& error, size_t bytes) {
                             if (!self->is_aborted()) self->OnStreamWritten(error, bytes);
                           });
}

void Http1Connection::OnStreamWritten(const ErrorCode& error, size_t bytes) {
  if (error) return Abort();
  written_ += bytes;
  if (written_ < writing_.size()) {
    WriteSome();
  } else {
    writing_.clear();
    if (writing_.capacity() > HttpServerOptions::kFreeBytes) writing_.shrink_to_fit();
    WriteStream();
  }
  if (has_last_part_ && held_bytes() == 0) return OnAnswered();
  if (OnStreamProgress()) TellWritable();
}

}  // namespace cairn::server
