#include "server/wire/http/http_connection.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <ctime>
#include <limits>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "boost/asio/buffer.hpp"
#include "boost/asio/post.hpp"
#include "boost/asio/write.hpp"
#include "boost/beast/http/empty_body.hpp"
#include "boost/beast/http/read.hpp"
#include "boost/beast/http/write.hpp"
#include "server/access/refusal.h"
#include "server/wire/http/http_error.h"

namespace cairn::server {
namespace {

namespace http = boost::beast::http;
using boost::asio::ip::tcp;

// What is read ahead of the parser at once. Only large headers grow the buffer beyond it.
constexpr size_t kReadBufferBytes = 16 << 10;
// After the last answer, the client may still be sending. Closing would reset the connection, and many
// clients read the answer only after they have sent everything. The server therefore drops up to kLingerBytes
// within the request's timeout, and closes kLinger after its last read.
constexpr absl::Duration kLinger = absl::Seconds(2);
constexpr size_t kLingerBytes = 64 << 20;
// For the log.
constexpr std::string_view kTooManyWaiting =
    "a request over HTTP that waits for a change was refused, or a stream ended, there were too many: spread "
    "clients over the members";
constexpr std::string_view kTooManyBytes =
    "a request over HTTP was refused, or a stream cut, too many large requests and answers were under way: "
    "ask for less at once, or spread clients over the members";
constexpr std::string_view kContinue = "HTTP/1.1 100 Continue\r\n\r\n";

std::string_view View(boost::beast::string_view text) { return {text.data(), text.size()}; }

std::string TooManyBytes(const HttpServerOptions& options) {
  return "too many large requests and answers are under way (limit " +
         std::to_string(options.max_buffered_bytes) + " bytes)";
}

std::string_view TokenOf(const HttpRequest& request, const Route& route) {
  constexpr size_t kMaxLoginBytes = 8 << 10;
  const auto given = [](const std::string* text) { return text != nullptr && !text->empty(); };
  const std::string_view parameter = route.dialect->token_parameter;
  const std::string* token = parameter.empty() ? nullptr : request.Query(parameter);
  if (!given(token)) token = request.Header("x-consul-token");  // All routes accept both headers.
  if (!given(token)) token = request.Header("authorization");
  return given(token) ? std::string_view(*token).substr(0, kMaxLoginBytes) : std::string_view();
}

struct ParseFailure {
  int status = 0;  // 0: nothing is said, the client is gone
  std::string what;
};

ParseFailure FailureOf(const boost::system::error_code& error, size_t max_header_bytes) {
  if (error == http::error::end_of_stream || error == http::error::partial_message) return {};
  if (error == http::error::header_limit || error == http::error::buffer_overflow) {
    return {431,
            absl::StrCat("the request's headers are too large: send at most ", max_header_bytes, " bytes")};
  }
  if (error == http::error::bad_version) return {505, "this port speaks HTTP/1.1, and gRPC over HTTP/2"};
  if (error.category() == http::make_error_code(http::error::bad_method).category()) {
    return {400, "malformed request: " + error.message()};
  }
  return {};
}

std::string Chunk(const std::string& part) {
  char length[17];
  char* const end = std::to_chars(length, length + sizeof(length), part.size(), 16).ptr;
  std::string chunk(length, end);
  chunk.reserve(chunk.size() + part.size() + 4);
  chunk += "\r\n";
  chunk += part;
  chunk += "\r\n";
  return chunk;
}

constexpr std::string_view kLastChunk = "0\r\n\r\n";

}  // namespace

// What handlers hold: knows the connection for as long as that lives.
class ExchangeResponder final : public HttpResponder {
 public:
  ExchangeResponder(std::weak_ptr<Http1Connection> connection, uint64_t request)
      : connection_(std::move(connection)), request_(request) {}

  void Answer(HttpResponse response) override {
    if (const auto connection = connection_.lock()) connection->Answer(request_, std::move(response));
  }
  void BeginStream(HttpResponse head) override {
    if (const auto connection = connection_.lock()) connection->BeginStream(request_, std::move(head));
  }
  bool SendPart(std::string part) override {
    const auto connection = connection_.lock();
    return connection != nullptr && connection->SendPart(request_, std::move(part));
  }
  void EndStream() override {
    if (const auto connection = connection_.lock()) connection->EndStream(request_);
  }
  void WhenGone(Callback gone) override {
    if (const auto connection = connection_.lock()) connection->WhenGone(request_, std::move(gone));
  }
  void WhenWritable(Callback writable) override {
    if (const auto connection = connection_.lock()) connection->WhenWritable(request_, std::move(writable));
  }

 private:
  const std::weak_ptr<Http1Connection> connection_;
  const uint64_t request_;
};

void HttpCore::CloseAll() {
  const Connections held = connections;  // who is told that one closes may destroy the server
  for (const std::shared_ptr<Http1Connection>& connection : held) connection->Close();
}

const std::string& HttpCore::Date() {
  const std::time_t now = std::time(nullptr);
  if (std::exchange(date_second_, now) != now) {
    date_ = absl::FormatTime("%a, %d %b %Y %H:%M:%S GMT", absl::FromTimeT(now), absl::UTCTimeZone());
  }
  return date_;
}

void HttpCore::TellIfStopped() {
  if (!connections.empty() || !stopped) return;
  timers->Stop();
  // Not from within whatever closed the last connection.
  boost::asio::post(loop, [done = std::exchange(stopped, nullptr)]() mutable { done(); });
}

Http1Connection::Http1Connection(std::shared_ptr<HttpCore> core, wire::Socket socket,
                                 std::string_view read_so_far)
    : core_(std::move(core)),
      socket_(std::move(socket)),
      origin_(socket_.MakeOrigin()),
      peer_(socket_.RemoteName()),
      // All that whoever took the connection has read: it cannot be read again.
      buffer_(std::max({kReadBufferBytes, core_->options.max_header_bytes, read_so_far.size()})) {
  const size_t bytes = read_so_far.size();
  boost::asio::buffer_copy(buffer_.prepare(bytes), boost::asio::buffer(read_so_far.data(), bytes));
  buffer_.commit(bytes);
}

void Http1Connection::Start(HttpCore::Connections::iterator place) {
  place_ = place;
  WaitForRequest();
}

void Http1Connection::Close() {
  if (std::exchange(closed_, true)) return;
  const std::shared_ptr<Http1Connection> self = shared_from_this();
  core_->timers->Cancel(*this);
  socket_.close();
  Reserve(0);
  if (streaming_) --core_->stats.streams;
  CountNoLonger();
  core_->stats.connections--;
  core_->connections.erase(place_);
  core_->TellIfStopped();
  writable_ = nullptr;
  // Last: it may do anything, destroy the server too.
  if (gone_) std::exchange(gone_, nullptr)();
}

void Http1Connection::Stop() {
  if (closed_) return;
  if (!serving_) return Close();
  if (!ClientIsWatched()) return;  // it is answered soon, or being written
  EndWaiting("this member stops");
}

void Http1Connection::Recheck() {
  if (closed_ || !caller_.has_value()) return;
  const Route& route = *caller_->route();
  if (route.Has(kChangesLogins) && !streaming_) return;
  const ClientError error = core_->gate->Recheck(origin_, *caller_);
  if (error == ClientError::kOk) return;
  // A write may already be in the log, so its outcome is unknown.
  if (route.changes && !ClientIsWatched()) return EndWaiting(std::string(kRightsChanged));
  EndWaiting(RefusalResponse(route, {error, core_->gate->RefusalOf(*caller_).missing_right}, from_script_));
}

void Http1Connection::EndWaiting(const std::string& why) {
  HttpResponse response = JsonError(absl::UnavailableError(why), "ask another member");
  if (caller_.has_value()) {
    const Route& route = *caller_->route();
    if (route.dialect->reword_unavailable != nullptr)
      route.dialect->reword_unavailable(route, why, &response);
  }
  EndWaiting(std::move(response));
}

void Http1Connection::EndWaiting(HttpResponse answer) {
  auto gone = std::exchange(gone_, nullptr);
  if (streaming_) {
    EndStream(request_);
  } else {
    Write(std::move(answer));
    ++request_;  // what its handler still answers comes too late
  }
  if (gone) gone();
}

void Http1Connection::CountNoLonger() {
  if (std::exchange(waits_, false)) --core_->stats.waiting;
}

bool Http1Connection::Reserve(size_t bytes) {
  const size_t counted =
      bytes > HttpServerOptions::kFreeBytes ? bytes - HttpServerOptions::kFreeBytes : size_t{0};
  size_t& total = core_->stats.buffered_bytes;
  if (counted > reserved_ && total - reserved_ + counted > core_->options.max_buffered_bytes) {
    core_->TellLimit(kTooManyBytes);
    return false;
  }
  total = total - reserved_ + counted;
  reserved_ = counted;
  return true;
}

void Http1Connection::SetLimit(absl::Duration limit) {
  core_->timers->Set(*this, std::chrono::steady_clock::now() + absl::ToChronoNanoseconds(limit));
}

void Http1Connection::OnTimer() {
  const bool is_silent_stream = streaming_ && sends_events_ && writing_.empty() && !ended_ && !cut_;
  if (!is_silent_stream) return Close();
  SendPart(request_, ": keep-alive\n");
}

// --- Reading ---

void Http1Connection::WaitForRequest() {
  parser_.emplace();
  parser_->header_limit(static_cast<uint32_t>(core_->options.max_header_bytes));
  parser_->body_limit(std::numeric_limits<uint64_t>::max());  // OnHeader() sets the limit of the route.
  if (buffer_.size() > 0) return ReadHeader();
  SetLimit(core_->options.idle_timeout);
  socket_.async_wait(tcp::socket::wait_read, [self = shared_from_this()](const ErrorCode& error) {
    if (self->closed_) return;
    if (error) return self->Close();
    self->ReadHeader();
  });
}

void Http1Connection::ReadHeader() {
  core_->connections.splice(core_->connections.end(), core_->connections, place_);
  SetLimit(core_->options.request_timeout);
  http::async_read_header(socket_, buffer_, *parser_,
                          [self = shared_from_this()](const ErrorCode& error, size_t) {
                            if (self->closed_) return;
                            if (error) return self->Refuse(error);
                            self->OnHeader();
                          });
}

void Http1Connection::OnHeader() {
  const auto& fields = parser_->get();
  if (fields.version() >= 11 && fields.count(http::field::host) != 1) {
    return Refuse(400, "malformed request: one Host header is wanted");
  }
  pending_ = HttpRequest();
  if (!ParseTarget(View(fields.target()), &pending_)) {
    return Refuse(400, "malformed request: the target is no path");
  }
  pending_.method = std::string(View(fields.method_string()));
  if (!parser_->is_done()) {
    const size_t limit = core_->router.MaxBodyBytes(pending_.method, pending_.path);
    const auto length = parser_->content_length();
    if (length && *length > limit) return RefuseLargeBody();
    parser_->body_limit(limit);
    if (!Reserve(length ? static_cast<size_t>(*length) : limit)) {
      return Refuse(503, TooManyBytes(core_->options) + ": try again shortly");
    }
    if (boost::beast::iequals(fields[http::field::expect], "100-continue")) {
      boost::asio::async_write(socket_, boost::asio::buffer(kContinue.data(), kContinue.size()),
                               [self = shared_from_this()](const ErrorCode& error, size_t) {
                                 if (self->closed_) return;
                                 if (error) return self->Close();
                                 self->ReadBody();
                               });
      return;
    }
  }
  ReadBody();
}

void Http1Connection::ReadBody() {
  http::async_read(socket_, buffer_, *parser_, [self = shared_from_this()](const ErrorCode& error, size_t) {
    if (self->closed_) return;
    if (error) return self->Refuse(error);
    self->Serve();
  });
}

void Http1Connection::Serve() {
  auto& message = parser_->get();
  HttpRequest request = std::exchange(pending_, HttpRequest());
  for (const auto& field : message) {
    request.headers.emplace_back(
        absl::AsciiStrToLower({field.name_string().data(), field.name_string().size()}),
        std::string(View(field.value())));
  }
  request.body = std::move(message.body());
  request.peer = peer_;
  keep_alive_ = message.keep_alive() && !core_->stopping;
  version_ = message.version();
  head_ = message.method() == http::verb::head;
  parser_.reset();
  ++core_->stats.requests;
  ++request_;
  serving_ = true;
  core_->timers->Cancel(*this);                  // the handler has a limit of its own
  const std::shared_ptr<HttpCore> core = core_;  // the handler may close everything
  const Route* route = core->gate == nullptr ? nullptr : core->router.AccessOf(request.method, request.path);
  if (route == nullptr)
    return core->router.Serve(request,
                              HttpReply(std::make_shared<ExchangeResponder>(weak_from_this(), request_)));
  if (BrowserGuard::IsFromBrowser(request)) {
    ErrorCode ignored;
    // A port can serve both http and https. The rule for plain ports does not apply to a TLS connection.
    const uint16_t plain_port = socket_.is_tls() ? 0 : socket_.tcp().local_endpoint(ignored).port();
    const std::string why = core->browsers.WhyRefused(request, route->changes, plain_port);
    if (!why.empty()) return Write(HttpResponse::Text(403, why + "\n"));
  }
  from_script_ = request.Header("x-requested-with") != nullptr;
  Admit(std::move(request), *route, /*prepared=*/false);
}

void Http1Connection::Admit(HttpRequest request, const Route& route, bool prepared) {
  Caller caller = Caller::Anonymous();
  const std::string_view token = TokenOf(request, route);
  const ClientError error = core_->gate->Admit(origin_, route, token, prepared, &caller);
  if (error == ClientError::kOk) {
    caller_ = caller;
    return core_->router.Serve(
        request, HttpReply(std::make_shared<ExchangeResponder>(weak_from_this(), request_), caller));
  }
  if (prepared) return Write(RefusalResponse(route, {error}, from_script_));
  const std::string kept_token(token);
  core_->gate->Prepare(
      origin_, route, kept_token,
      [self = shared_from_this(), request = std::move(request), &route](ClientError refusal) mutable {
        if (self->closed_) return;
        if (refusal != ClientError::kOk)
          return self->Write(RefusalResponse(route, {refusal}, self->from_script_));
        self->Admit(std::move(request), route, /*prepared=*/true);
      });
}

bool Http1Connection::EndIfRefused() {
  if (!caller_.has_value()) return false;
  const Refusal refusal = core_->gate->RefusalOf(*caller_);
  if (refusal.error == ClientError::kOk) return false;
  Write(RefusalResponse(*caller_->route(), refusal, from_script_));
  ++request_;  // The handler's further calls do nothing.
  return true;
}

void Http1Connection::Refuse(const ErrorCode& error) {
  if (error == http::error::body_limit) return RefuseLargeBody();
  const ParseFailure refusal = FailureOf(error, core_->options.max_header_bytes);
  if (refusal.status == 0) return Close();
  Refuse(refusal.status, refusal.what);
}

// Terraform looks for the words "too large", and then splits its state.
void Http1Connection::RefuseLargeBody() {
  Refuse(413, absl::StrCat("the request's body is too large: send at most ",
                           core_->router.MaxBodyBytes(pending_.method, pending_.path), " bytes"));
}

void Http1Connection::Refuse(int status, const std::string& what) {
  ++core_->stats.requests_malformed;
  ++request_;
  serving_ = true;
  head_ = false;
  keep_alive_ = false;
  if (core_->router.errors() == HttpRouter::Errors::kText)
    return Write(HttpResponse::Text(status, what + "\n"));
  const absl::Status error = status == 503 ? absl::UnavailableError(what) : absl::InvalidArgumentError(what);
  Write(JsonError(status, error, ""));
}

void Http1Connection::WatchClient() {
  if (watching_ || closed_) return;
  if (buffer_.size() == buffer_.max_size()) return Close();  // nobody pipelines so much behind a held reply
  watching_ = true;
  socket_.async_read_some(buffer_.prepare(std::min(kReadBufferBytes, buffer_.max_size() - buffer_.size())),
                          [self = shared_from_this()](const ErrorCode& error, size_t bytes) {
                            self->watching_ = false;
                            if (!self->closed_) self->OnClientByte(error, bytes);
                          });
}

void Http1Connection::OnClientByte(const ErrorCode& error, size_t bytes) {
  if (!error) buffer_.commit(bytes);
  if (read_next_) {
    read_next_ = false;
    if (error && error != boost::asio::error::operation_aborted) return Close();
    return ReadNext();
  }
  if (error == boost::asio::error::operation_aborted || !ClientIsWatched()) return;
  if (error) return Close();
  WatchClient();
}

void Http1Connection::WhenGone(uint64_t request, HttpResponder::Callback gone) {
  if (closed_ || request != request_) return;
  gone_ = std::move(gone);
  WatchClient();
  if (closed_ || std::exchange(waits_, true)) return;
  if (++core_->stats.waiting <= core_->options.max_waiting) return;
  // Not from within the handler's call, which may yet answer at once. Of HEAD the answer may be under way.
  boost::asio::post(core_->loop, [self = shared_from_this(), request] {
    if (self->closed_ || request != self->request_ || self->head_ || !self->ClientIsWatched()) return;
    self->core_->TellLimit(kTooManyWaiting);
    self->EndWaiting("too many requests wait for a change at this member (limit " +
                     std::to_string(self->core_->options.max_waiting) + ")");
  });
}

// --- Writing ---

void Http1Connection::Answer(uint64_t request, HttpResponse answer) {
  if (closed_ || request != request_) return;
  gone_ = nullptr;
  if (!EndIfRefused()) Write(std::move(answer));
}

void Http1Connection::Write(HttpResponse answer) {
  caller_.reset();
  if (core_->stopping) keep_alive_ = false;
  if (!Reserve(answer.body.size())) {
    answer =
        JsonError(absl::UnavailableError(TooManyBytes(core_->options)), "try again shortly, or ask for less");
  }
  Count(answer.status);
  SetLimit(core_->options.answer_timeout);
  if (head_) {
    http::response<http::empty_body> head;
    FillHead(answer, &head);
    head.content_length(answer.body.size());
    return WriteWhole(std::move(head));
  }
  http::response<http::string_body> whole;
  FillHead(answer, &whole);
  whole.body() = std::move(answer.body);
  whole.prepare_payload();
  WriteWhole(std::move(whole));
}

void Http1Connection::Count(int status) {
  auto& answers = core_->stats.answers;
  ++answers.at(static_cast<size_t>(std::clamp(status / 100, 0, static_cast<int>(answers.size()) - 1)));
}

template <typename Response>
void Http1Connection::FillHead(const HttpResponse& answer, Response* out) const {
  out->version(version_);
  out->result(static_cast<unsigned>(answer.status));
  out->keep_alive(keep_alive_);
  if (!answer.content_type.empty()) out->set(http::field::content_type, answer.content_type);
  out->set(http::field::date, core_->Date());
  out->set("x-content-type-options", "nosniff");
  for (const auto& [name, value] : answer.headers) out->set(name, value);
}

template <typename Response>
void Http1Connection::WriteWhole(Response response) {
  const auto held = std::make_shared<Response>(std::move(response));
  http::async_write(socket_, *held, [self = shared_from_this(), held](const ErrorCode& error, size_t) {
    if (self->closed_) return;
    if (error) return self->Close();
    self->OnAnswered();
  });
}

void Http1Connection::OnAnswered() {
  serving_ = false;
  CountNoLonger();
  Reserve(0);
  HttpResponder::Callback gone = std::exchange(gone_, nullptr);  // of a stream that HEAD has asked for
  if (watching_) {
    read_next_ = true;
    socket_.cancel();  // the read that watches; OnClientByte goes on
  } else {
    ReadNext();
  }
  if (gone) gone();
}

void Http1Connection::ReadNext() {
  if (keep_alive_ && !core_->stopping) return WaitForRequest();
  socket_.shutdown_send();
  parser_.reset();  // It may hold the beginning of a refused body.
  drain_until_ = std::chrono::steady_clock::now() + absl::ToChronoNanoseconds(core_->options.request_timeout);
  Drain();
}

void Http1Connection::Drain() {
  SetLimit(kLinger);
  if (drained_ > kLingerBytes || std::chrono::steady_clock::now() > drain_until_) return;
  socket_.async_read_some(boost::asio::buffer(core_->scratch),
                          [self = shared_from_this()](const ErrorCode& error, size_t bytes) {
                            if (self->closed_) return;
                            self->drained_ += bytes;
                            if (error) return self->Close();
                            self->Drain();
                          });
}

void Http1Connection::BeginStream(uint64_t request, HttpResponse head) {
  if (closed_ || request != request_) return;
  keep_alive_ = false;
  if (head_) {
    head.body.clear();
    return Write(std::move(head));
  }
  Count(head.status);
  streaming_ = true;
  sends_events_ = head.content_type == "text/event-stream";
  ++core_->stats.streams;
  http::response<http::empty_body> response;
  FillHead(head, &response);
  if (version_ >= 11) response.chunked(true);
  std::string& text = waiting_;
  text = version_ >= 11 ? "HTTP/1.1 " : "HTTP/1.0 ";
  text += std::to_string(head.status) + " ";
  text += View(response.reason());
  text += "\r\n";
  for (const auto& field : response) {
    text += View(field.name_string());
    text += ": ";
    text += View(field.value());
    text += "\r\n";
  }
  text += "\r\n";
  WatchClient();
  WriteStream();
}

bool Http1Connection::SendPart(uint64_t request, std::string part) {
  if (closed_ || request != request_ || !streaming_ || ended_ || cut_) return false;
  if (part.empty()) return !blocked_;  // an empty chunk would end the answer
  waiting_ += version_ >= 11 ? Chunk(part) : part;
  const size_t bytes = waiting_.size() + writing_.size() - written_;
  blocked_ = blocked_ || bytes >= core_->options.stream_high_water_bytes;
  if (!Reserve(bytes)) {
    cut_ = true;
    SetLimit(absl::ZeroDuration());  // not from within the call
    return false;
  }
  WriteStream();
  return !blocked_;
}

void Http1Connection::EndStream(uint64_t request) {
  if (closed_ || request != request_ || !streaming_ || ended_) return;
  ended_ = true;
  caller_.reset();
  gone_ = nullptr;
  writable_ = nullptr;
  if (version_ >= 11) waiting_ += kLastChunk;
  // HTTP/1.0 has no last chunk: when all has been taken there is nothing to write any more.
  if (writing_.empty() && waiting_.empty()) return OnStreamEnded();
  WriteStream();
}

void Http1Connection::OnStreamEnded() {
  streaming_ = false;
  --core_->stats.streams;
  OnAnswered();
}

void Http1Connection::WhenWritable(uint64_t request, HttpResponder::Callback writable) {
  if (!closed_ && request == request_ && !ended_) writable_ = std::move(writable);
}

void Http1Connection::WriteStream() {
  if (!writing_.empty() || waiting_.empty()) return;
  writing_.swap(waiting_);
  written_ = 0;
  SetLimit(core_->options.answer_timeout);
  socket_.async_write_some(boost::asio::buffer(writing_),
                           [self = shared_from_this()](const ErrorCode& error, size_t bytes) {
                             if (!self->closed_) self->OnStreamWritten(error, bytes);
                           });
}

void Http1Connection::OnStreamWritten(const ErrorCode& error, size_t bytes) {
  if (error || cut_) return Close();
  written_ += bytes;
  if (written_ < writing_.size()) {
    SetLimit(core_->options.answer_timeout);
    socket_.async_write_some(boost::asio::buffer(writing_.data() + written_, writing_.size() - written_),
                             [self = shared_from_this()](const ErrorCode& next_error, size_t next_bytes) {
                               if (!self->closed_) self->OnStreamWritten(next_error, next_bytes);
                             });
    return;
  }
  writing_.clear();
  if (writing_.capacity() > HttpServerOptions::kFreeBytes) writing_.shrink_to_fit();
  written_ = 0;
  Reserve(waiting_.size());
  if (!waiting_.empty()) return WriteStream();
  core_->timers->Cancel(*this);
  if (ended_) return OnStreamEnded();
  if (sends_events_) SetLimit(core_->options.event_comment_interval);
  if (std::exchange(blocked_, false) && writable_) {
    auto writable = std::exchange(writable_, nullptr);
    const std::shared_ptr<Http1Connection> self = shared_from_this();
    writable();
    if (!closed_ && !ended_ && !writable_) writable_ = std::move(writable);
  }
}

}  // namespace cairn::server
