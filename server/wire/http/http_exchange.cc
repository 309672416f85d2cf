#include "server/wire/http/http_exchange.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "boost/asio/post.hpp"
#include "common/absl_view.h"
#include "common/names/consul_host.h"
#include "server/access/refusal.h"
#include "server/wire/http/http_error.h"

namespace cairn::server {
namespace {

// The server drops up to kMaxDrainBytes within the request's timeout, and gives up after a pause of
// kDrainPause.
constexpr absl::Duration kDrainPause = absl::Seconds(2);
constexpr size_t kMaxDrainBytes = 64 << 20;

// For the log.
constexpr std::string_view kTooManyWaiting =
    "a request over HTTP that waits for a change was refused, or a stream ended, there were too many: spread "
    "clients over the members";
constexpr std::string_view kTooManyBytes =
    "a request over HTTP was refused, or a stream cut, too many large requests and answers were under way: "
    "ask for less at once, or spread clients over the members";

std::string TooManyBytes(const HttpServerOptions& options) {
  return absl::StrCat("too many large requests and answers are under way (limit ", options.max_buffered_bytes,
                      " bytes)");
}

std::string_view TokenOf(const HttpRequest& request, const Route& route) {
  constexpr size_t kMaxLoginBytes = 24 << 10;  // The largest JWT fits, also as a password in base64.
  const auto given = [](const std::string* text) { return text != nullptr && !text->empty(); };
  const std::string_view parameter = route.dialect->token_parameter;
  const std::string* token = parameter.empty() ? nullptr : request.Query(parameter);
  if (!given(token)) token = request.Header("x-consul-token");  // All routes accept both headers.
  if (!given(token)) token = request.Header("authorization");
  return given(token) ? std::string_view(*token).substr(0, kMaxLoginBytes) : std::string_view();
}

void LimitUseOfCertificate(const HttpRequest& request, Origin* origin) {
  using enum Origin::CertificateUse;
  const std::string* mark = origin->has_certificate ? request.Header(consul_host::kForwardedHeader) : nullptr;
  const Origin::CertificateUse use = mark == nullptr                   ? kLogin
                                     : *mark == consul_host::kAdmitted ? kAdmission
                                                                       : kNothing;
  if (std::exchange(origin->certificate_use, use) != use) origin->valid_in = 0;
}

}  // namespace

class HttpExchange::Responder final : public HttpResponder {
 public:
  explicit Responder(HttpExchange& exchange)
      : exchange_(exchange.weak_from_this()), request_(exchange.request_) {}

  void Answer(HttpResponse response) override {
    if (const auto exchange = Current()) exchange->Answer(std::move(response));
  }
  void BeginStream(HttpResponse head) override {
    if (const auto exchange = Current()) exchange->BeginStream(std::move(head));
  }
  bool SendPart(std::string part) override {
    const auto exchange = Current();
    return exchange != nullptr && exchange->SendPart(std::move(part));
  }
  void EndStream() override {
    if (const auto exchange = Current()) exchange->EndStream();
  }
  void WhenGone(Callback gone) override {
    if (const auto exchange = Current()) exchange->WhenGone(std::move(gone));
  }
  void WhenWritable(Callback writable) override {
    const auto exchange = Current();
    if (exchange != nullptr && !exchange->ended_) exchange->writable_ = std::move(writable);
  }
  bool HasHungUp() override {
    const auto exchange = Current();
    return exchange == nullptr || exchange->ClientHasLeft();
  }

 private:
  // Returns null if the request has ended.
  std::shared_ptr<HttpExchange> Current() const {
    std::shared_ptr<HttpExchange> exchange = exchange_.lock();
    if (exchange != nullptr && (exchange->aborted_ || exchange->request_ != request_)) exchange.reset();
    return exchange;
  }

  const std::weak_ptr<HttpExchange> exchange_;
  const uint64_t request_;
};

// --- The request ---

bool HttpExchange::BeginRequest(std::string_view method, std::string_view target, bool has_valid_host) {
  pending_ = HttpRequest();
  pending_.method = method;
  head_ = method == "HEAD";
  if (!has_valid_host) {
    Refuse(400, "malformed request: one Host header is wanted");
  } else if (!ParseTarget(target, &pending_)) {
    Refuse(400, "malformed request: the target is no path");
  } else {
    core_->router.MendPath(pending_);
  }
  return !refused_;
}

bool HttpExchange::ExpectBody(std::optional<uint64_t> length) {
  max_body_bytes_ = core_->router.MaxBodyBytes(pending_.method, pending_.path);
  const uint64_t bytes = length.value_or(max_body_bytes_);
  if (bytes > max_body_bytes_) {
    RefuseLargeBody();
  } else if (!Reserve(bytes)) {
    Refuse(503, TooManyBytes(core_->options) + ": try again shortly");
  }
  return !refused_;
}

void HttpExchange::RefuseLargeHeaders() {
  Refuse(431, absl::StrCat("the request's headers are too large: send at most ",
                           core_->options.max_header_bytes, " bytes"));
}

// Terraform looks for the words "too large", and then splits its state.
void HttpExchange::RefuseLargeBody() {
  Refuse(413, absl::StrCat("the request's body is too large: send at most ", max_body_bytes_, " bytes"));
}

void HttpExchange::Refuse(int status, const std::string& what) {
  ++core_->stats.requests_malformed;
  refused_ = true;
  serving_ = true;
  if (core_->router.errors() == HttpRouter::Errors::kText)
    return Write(HttpResponse::Text(status, what + "\n"));
  const absl::Status error = status == 503 ? absl::UnavailableError(what) : absl::InvalidArgumentError(what);
  Write(JsonError(status, error, ""));
}

void HttpExchange::Serve() {
  ++core_->stats.requests;
  serving_ = true;
  core_->timers->Cancel(*this);  // The handler has its own time limit.
  pending_.peer = peer().name;
  const Route* route =
      core_->gate == nullptr ? nullptr : core_->router.AccessOf(pending_.method, pending_.path);
  if (route == nullptr) return CallHandler(Caller::Anonymous());
  if (BrowserGuard::IsFromBrowser(pending_)) {
    const std::string why = core_->browsers.WhyRefused(pending_, route->changes, peer().plain_port);
    if (!why.empty()) return Write(HttpResponse::Text(403, why + "\n"));
  }
  from_script_ = pending_.Header("x-requested-with") != nullptr;
  Admit(*route, Gate::Attempt::kFirst);
}

void HttpExchange::Admit(const Route& route, Gate::Attempt attempt) {
  Caller caller = Caller::Anonymous();
  const std::string_view token = TokenOf(pending_, route);
  LimitUseOfCertificate(pending_, &peer().origin);
  const ClientError error = core_->gate->Admit(peer().origin, route, token, attempt, &caller);
  if (error == ClientError::kOk) {
    // The gate serves some calls on a connection beyond the user's limit.
    if (caller.limiter() != nullptr && route.is_limited &&
        peer().origin.connection.count() != &caller.usage()->connections)
      CloseAfterAnswer();
    constexpr size_t kMaxFenceBytes = 512;
    if (const std::string* fence = pending_.Header(consul_host::kFenceHeader))
      caller = caller.WithFence(std::string_view(*fence).substr(0, kMaxFenceBytes));
    caller_ = caller;
    return CallHandler(caller);
  }
  const bool is_delayed = error == ClientError::kRateLimit;
  Holding body = is_delayed ? caller.Hold(&Usage::held_bytes, pending_.body.size()) : Holding();
  const bool holds_too_much = body.amount() > 0 && *body.count() > Limiter::kMaxHeldBytes;
  const std::optional<Gate::Attempt> next = Gate::AttemptAfter(attempt, error);
  if (error == ClientError::kConnectionLimit) CloseAfterAnswer();
  if (!next.has_value() || holds_too_much) return Write(RefusalResponse(route, {error}, from_script_));
  core_->gate->Prepare(peer().origin, route, token, *next,
                       [self = shared_from_this(), &route, next = *next, is_delayed,
                        body = std::move(body)](ClientError refusal) {
                         if (self->aborted_) return;
                         // A client that has given up must not use up the rate of those that still wait.
                         if (is_delayed && self->ClientHasLeft()) refusal = ClientError::kRateLimit;
                         if (refusal == ClientError::kOk) return self->Admit(route, next);
                         self->Write(RefusalResponse(route, {refusal}, self->from_script_));
                       });
}

void HttpExchange::CallHandler(const Caller& caller) {
  HttpRequest request = std::exchange(pending_, HttpRequest());
  core_->router.Serve(request, HttpReply(std::make_shared<Responder>(*this), caller));
}

void HttpExchange::BeginDrain() {
  drain_until_ = std::chrono::steady_clock::now() + absl::ToChronoNanoseconds(core_->options.request_timeout);
  SetLimit(kDrainPause);
}

bool HttpExchange::Drained(size_t bytes) {
  drained_ += bytes;
  SetLimit(kDrainPause);
  return drained_ <= kMaxDrainBytes && std::chrono::steady_clock::now() <= drain_until_;
}

// --- Waiting ---

void HttpExchange::WhenGone(HttpResponder::Callback gone) {
  gone_ = std::move(gone);
  WatchClient();
  if (aborted_ || long_poll_.has_value()) return;
  const Caller caller = caller_.value_or(Caller::Anonymous());
  const bool has_room =
      caller.HasRoom(&Usage::long_polls, core_->stats.waiting++, core_->options.max_waiting);
  long_poll_ = caller.Hold(&Usage::long_polls);
  if (has_room && !core_->stopping) return;
  // The refusal is posted, because the handler may still answer at once.
  boost::asio::post(core_->loop, [self = shared_from_this(), request = request_] {
    if (self->aborted_ || request != self->request_ || !self->is_waiting()) return;
    if (self->core_->stopping) return self->StopWaiting();
    self->core_->TellLimit(kTooManyWaiting);
    self->EndWaiting(absl::StrCat("too many requests wait for a change at this member (limit ",
                                  self->core_->options.max_waiting, ")"));
  });
}

void HttpExchange::StopWaiting() {
  if (!aborted_ && is_waiting()) EndWaiting("this member stops");
}

void HttpExchange::RecheckCaller() {
  if (aborted_ || !caller_.has_value()) return;
  const Caller caller = *caller_;
  const Route& route = *caller.route();
  if (route.Has(kChangesLogins) && !streaming_) return;
  const ClientError error = core_->gate->Recheck(peer().origin, caller);
  if (error == ClientError::kOk) return;
  // A write may already be in the log, so its outcome is unknown.
  if (route.changes && !is_waiting()) return EndWaiting(std::string(kRightsChanged));
  EndWaiting(RefusalResponse(route, {error, core_->gate->RefusalOf(caller).missing_right}, from_script_));
}

void HttpExchange::EndWaiting(const std::string& why) {
  HttpResponse response = JsonError(absl::UnavailableError(why), "ask another member");
  if (caller_.has_value()) {
    const Route& route = *caller_->route();
    if (route.dialect->reword_unavailable != nullptr)
      route.dialect->reword_unavailable(route, why, &response);
  }
  EndWaiting(std::move(response));
}

void HttpExchange::EndWaiting(HttpResponse answer) {
  HttpResponder::Callback gone = std::exchange(gone_, nullptr);
  if (streaming_) {
    EndStream();
  } else if (!answered_) {  // A HEAD request for a stream already has its answer.
    Write(std::move(answer));
  }
  if (gone) gone();
}

// --- A whole answer ---

void HttpExchange::Answer(HttpResponse answer) {
  gone_ = nullptr;
  if (caller_.has_value()) {
    const Refusal refusal = core_->gate->RefusalOf(*caller_);
    if (refusal.error != ClientError::kOk) answer = RefusalResponse(*caller_->route(), refusal, from_script_);
  }
  Write(std::move(answer));
}

void HttpExchange::Write(HttpResponse answer) {
  ++request_;
  answered_ = true;
  if (caller_.has_value() && !head_) caller_->CountAnswer(answer.content().size());
  caller_.reset();
  // Assigning would keep the memory of a refused body.
  const HttpRequest dropped = std::exchange(pending_, HttpRequest());
  if (!Reserve(answer.content().size())) {
    answer =
        JsonError(absl::UnavailableError(TooManyBytes(core_->options)), "try again shortly, or ask for less");
  }
  Count(answer.status);
  SetLimit(core_->options.answer_timeout);
  WriteAnswer(std::move(answer));
}

void HttpExchange::Count(int status) {
  auto& answers = core_->stats.answers;
  ++answers.at(static_cast<size_t>(std::clamp(status / 100, 0, static_cast<int>(answers.size()) - 1)));
}

HttpExchange::Fields HttpExchange::FieldsOf(const HttpResponse& answer) const {
  Fields fields;
  fields.reserve(answer.headers.size() + 4);
  if (!answer.content_type.empty()) fields.emplace_back("Content-Type", answer.content_type);
  fields.emplace_back("Date", core_->Date());
  fields.emplace_back("x-content-type-options", "nosniff");
  for (const auto& header : answer.headers) {
    std::erase_if(fields, [&header](const auto& earlier) {
      return absl::EqualsIgnoreCase(ToAbsl(earlier.first), header.first);
    });
    fields.emplace_back(header.first, header.second);
  }
  return fields;
}

// --- A stream ---

void HttpExchange::BeginStream(HttpResponse head) {
  head.body.clear();
  if (head_) return Write(std::move(head));
  Count(head.status);
  streaming_ = true;
  sends_events_ = head.content_type == "text/event-stream";
  ++core_->stats.streams;
  WriteStreamHead(head);
  SetStreamLimit();
  WatchClient();
}

bool HttpExchange::SendPart(std::string part) {
  if (!streaming_ || ended_ || cut_) return false;
  if (part.empty()) return !blocked_;  // An empty chunk would end an HTTP/1.1 answer.
  const size_t before = held_bytes();
  if (!Reserve(before + part.size())) {
    cut_ = true;
    SetLimit(absl::ZeroDuration());  // The handler must not hear of the end within its own call.
    return false;
  }
  blocked_ = blocked_ || before + part.size() >= core_->options.stream_high_water_bytes;
  if (caller_.has_value()) caller_->Count(&Usage::sent_bytes, part.size());
  WritePart(std::move(part));
  if (before == 0) SetStreamLimit();
  return !blocked_;
}

void HttpExchange::EndStream() {
  if (!streaming_ || std::exchange(ended_, true)) return;
  caller_.reset();
  gone_ = nullptr;
  writable_ = nullptr;
  if (cut_) return;  // A stream that has lost a part must not look complete.
  if (held_bytes() == 0) SetStreamLimit();
  WriteStreamEnd();
}

void HttpExchange::SetStreamLimit() {
  if (held_bytes() > 0 || ended_) return SetLimit(core_->options.answer_timeout);
  if (sends_events_) return SetLimit(core_->options.event_comment_interval);
  core_->timers->Cancel(*this);
}

bool HttpExchange::OnStreamProgress() {
  if (cut_) return false;
  Reserve(held_bytes());
  SetStreamLimit();
  return blocked_ && held_bytes() == 0;
}

void HttpExchange::TellWritable() {
  if (aborted_ || held_bytes() > 0 || !std::exchange(blocked_, false) || !writable_) return;
  HttpResponder::Callback writable = std::exchange(writable_, nullptr);
  writable();
  if (!aborted_ && !ended_ && !writable_) writable_ = std::move(writable);
}

// --- The end ---

bool HttpExchange::Reserve(size_t bytes) {
  const size_t counted = std::max(bytes, HttpServerOptions::kFreeBytes) - HttpServerOptions::kFreeBytes;
  size_t& total = core_->stats.buffered_bytes;
  if (counted > reserved_ && total - reserved_ + counted > core_->options.max_buffered_bytes) {
    core_->TellLimit(kTooManyBytes);
    return false;
  }
  total = total - reserved_ + counted;
  reserved_ = counted;
  return true;
}

void HttpExchange::OnTimer() {
  const bool is_silent_stream = streaming_ && sends_events_ && held_bytes() == 0 && !ended_ && !cut_;
  if (!is_silent_stream) return Abort();
  SendPart(": keep-alive\n");
}

HttpResponder::Callback HttpExchange::Finish() {
  serving_ = answered_ = head_ = false;
  if (std::exchange(streaming_, false)) --core_->stats.streams;
  if (long_poll_.has_value()) --core_->stats.waiting;
  long_poll_.reset();
  Reserve(0);
  writable_ = nullptr;
  return std::exchange(gone_, nullptr);
}

void HttpExchange::Abort() {
  if (std::exchange(aborted_, true)) return;
  const std::shared_ptr<HttpExchange> self = shared_from_this();
  core_->timers->Cancel(*this);
  const HttpRequest dropped = std::exchange(pending_, HttpRequest());
  HttpResponder::Callback gone = Finish();
  OnAbort();
  if (gone) gone();
}

}  // namespace cairn::server
