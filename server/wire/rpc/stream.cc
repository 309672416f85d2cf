#include "server/wire/rpc/stream.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "boost/asio/post.hpp"
#include "common/compression.h"
#include "google/protobuf/descriptor.h"
#include "server/access/refusal.h"
#include "server/wire/rpc/connection.h"
#include "server/wire/rpc/request_shape.h"
#include "server/wire/rpc/status.h"

namespace cairn::rpc {
namespace {

constexpr size_t kMaxFreeStreams = 4096;
// What gzip makes of less is hardly smaller.
constexpr size_t kMinCompressedBytes = 64;
// More would hold up the loop: gzip takes 10 ms a mebibyte. A message of such a call may come as it is.
constexpr size_t kMaxCompressedBytes = 64 << 10;
// Above the limit of all connections together each still has its share of it: a few clients that do not read,
// or do not end what they send, cost the others nothing.
bool HasRoom(const ServerStats& stats, size_t total, size_t most, size_t of_connection) {
  return total <= most || of_connection < most / stats.connections;
}

std::string_view Number(GrpcCode code) {
  constexpr std::string_view kNumbers[] = {"0", "1",  "2",  "3",  "4",  "5",  "6",  "7", "8",
                                           "9", "10", "11", "12", "13", "14", "15", "16"};
  return kNumbers[static_cast<size_t>(code)];
}

// No stream takes lists within lists, so the loop can parse every message that passes this check.
absl::Status CheckStreamedMessage(const Method& method, std::string_view message, const ShapeLimits& limits) {
  std::string name = method.path.substr(1);
  std::ranges::replace(name, '/', '.');
  const auto* described = google::protobuf::DescriptorPool::generated_pool()->FindMethodByName(name);
  return described == nullptr ? absl::OkStatus() : CheckShape(message, *described->input_type(), limits);
}

ssize_t ReadOutputOf(nghttp2_session*, int32_t, uint8_t*, size_t length, uint32_t* flags,
                     nghttp2_data_source* source, void*) {
  return static_cast<Stream*>(source->ptr)->ReadOutput(length, flags);
}

}  // namespace

boost::intrusive_ptr<Stream> Stream::Begin(Connection& connection, int32_t id) {
  StreamPool* pool = connection.core().streams;
  Stream* stream = nullptr;
  if (pool->free.empty()) {
    stream = new Stream(pool);
  } else {
    stream = pool->free.back();
    pool->free.pop_back();
  }
  ++pool->handed_out;
  stream->connection_ = &connection;
  stream->id_ = id;
  stream->request_.Begin(connection, id);
  stream->peer_ = connection.peer();
  return boost::intrusive_ptr<Stream>(stream);
}

void Stream::Release() {
  --pool_->handed_out;
  if (pool_->server_gone) {
    StreamPool* pool = pool_;
    delete this;
    if (pool->handed_out == 0) delete pool;
    return;
  }
  if (pool_->free.size() >= kMaxFreeStreams) {
    delete this;
    return;
  }
  Reset();
  pool_->free.push_back(this);
}

void Stream::Reset() {
  // All else was dropped when the stream closed, or is overwritten by the next one.
  method_ = nullptr;
  peer_.reset();
  request_.Reset();
  state_ = State();
  withheld_window_ = 0;
  headers_ = Metadata();
  trailers_ = Metadata();
  code_ = GrpcCode::kOk;
  FreeString(&message_);
  on_cancel_ = nullptr;
}

bool Stream::End() {
  if (finished()) return false;
  state_.outcome = Outcome::kFinished;
  if (std::exchange(awaits_large_answer_, false)) connection_->EndLargeAnswer();
  return true;
}

// --- The request ---

void Stream::ResetWith(nghttp2_error_code code) {
  nghttp2_submit_rst_stream(connection_->session(), NGHTTP2_FLAG_NONE, id_, code);
  connection_->FlushSoon();
  if (!End()) return;
  code_ = GrpcCode::kCancelled;
  connection_->core().timers->Cancel(*this);
  TellCancelled(CancelReason::kRefused);
}

void Stream::OnHeadersComplete(bool end_stream) {
  switch (request_.OnBlockEnd(end_stream)) {
    case RequestHeaders::Block::kGrpc:
      return BeginGrpc(end_stream);
    case RequestHeaders::Block::kHttp:
      return BeginHttp(end_stream);
    case RequestHeaders::Block::kTrailers:
      return OnEndStream();
    case RequestHeaders::Block::kMalformed:
      return ResetWith(NGHTTP2_PROTOCOL_ERROR);
    case RequestHeaders::Block::kIgnored:
      return;
  }
}

void Stream::BeginHttp(bool end_stream) {
  state_.stage = Stage::kHeadersRead;
  End();  // Nothing that concerns gRPC runs for this stream.
  if (end_stream) state_.input = Input::kEnded;
  DropMetadata();
  request_.http()->Begin(/*has_body=*/!end_stream);
}

void Stream::BeginGrpc(bool end_stream) {
  state_.stage = Stage::kHeadersRead;
  method_ = request_.method();
  if (request_.has_unknown_encoding()) headers_.Add("grpc-accept-encoding", "identity,gzip");
  const ServerCore& core = connection_->core();
  if (connection_->calls() > core.options.max_connection_calls) {
    request_.Refuse(
        "200", GrpcCode::kResourceExhausted,
        absl::StrCat("this connection has too many open calls (limit ", core.options.max_connection_calls,
                     "): end some of them, or open another connection"));
  }
  if (!HasRoom(core.stats, core.stats.calls, core.options.max_total_calls, connection_->calls())) {
    request_.Refuse("200", GrpcCode::kUnavailable,
                    absl::StrCat("too many calls are under way at this member (limit ",
                                 core.options.max_total_calls, "): use another one"));
  }
  if (const RequestHeaders::Refusal* refusal = request_.refusal()) {
    End();
    code_ = refusal->code;
    message_ = EncodeStatusMessage(refusal->message);
    SubmitStatusOnly(refusal->http_status);
    return DropMetadata();
  }
  // A write may release a lock, which is still useful after its client has gone.
  if (connection_->is_abandoned() &&
      (is_stream() || method_->route.Has(kOnlyReads) || method_->route.rule == Rule::kServiceRead))
    return TurnAway();
  if (!connection_->has_place() && !connection_->AdmitsAsGuest(id_, method_->route.is_limited))
    return TurnAway();
  CountKept();
  if (finished()) return DropMetadata();
  if (request_.timeout() != absl::InfiniteDuration()) {
    // Beyond a century is as good as for ever, and the clock does not overflow.
    const absl::Duration timeout = std::min(request_.timeout(), absl::Hours(24 * 36500));
    core.timers->Set(*this, std::chrono::steady_clock::now() + absl::ToChronoNanoseconds(timeout));
  }
  Admit(Gate::Attempt::kFirst);
  if (end_stream) OnEndStream();
}

void Stream::Admit(Gate::Attempt attempt) {
  if (connection_->is_turned_away(id_)) return TurnAway();
  Gate* const gate = connection_->core().gate;
  const ClientError error = gate == nullptr ? ClientError::kOk
                                            : gate->Admit(connection_->origin(), method_->route,
                                                          request_.token(), attempt, &caller_);
  // cairn's own client tries another member after the refusal, and shows its reason.
  if ((error != ClientError::kOk || method_->route.Has(kDescribesLogins)) && gate != nullptr &&
      !request_.is_from_cairn() && gate->SendsElsewhere(method_->route)) {
    connection_->SendElsewhere(id_);
    return TurnAway();
  }
  if (error == ClientError::kOk) return Start();
  const std::optional<Gate::Attempt> next = Gate::AttemptAfter(attempt, error);
  if (!next.has_value()) return RefuseAtStart(error);
  state_.stage = Stage::kAdmitting;
  if (error == ClientError::kRateLimit) held_bytes_ = caller_.Hold(&Usage::held_bytes, 0);
  gate->Prepare(connection_->origin(), method_->route, request_.token(), *next,
                [stream = boost::intrusive_ptr<Stream>(this), next = *next](ClientError refusal) {
                  stream->AdmitAgain(next, refusal);
                });
}

void Stream::TurnAway() {
  ResetWith(NGHTTP2_REFUSED_STREAM);
  DropMetadata();
}

void Stream::RefuseAtStart(ClientError error) {
  ++method_->stats.started;
  state_.stage = Stage::kStarted;
  began_ = CallTimes::Clock::now();
  FailRefused({error});
  if (error == ClientError::kConnectionLimit) connection_->Drain();
}

void Stream::AdmitAgain(Gate::Attempt attempt, ClientError refusal) {
  held_bytes_ = {};
  if (state_.stage == Stage::kDropped) refusal = ClientError::kRateLimit;
  if (admitting()) state_.stage = Stage::kHeadersRead;
  if (connection_ == nullptr || finished()) return;
  refusal == ClientError::kOk ? Admit(attempt) : RefuseAtStart(refusal);
  if (admitting()) return;
  if (!finished() && is_stream()) Deliver();
  if (!finished() && !is_stream() && remote_ended()) DeliverUnary();
  KeepChunk();
  if (!paused()) GiveWindow();
  connection_->FlushSoon();
}

// A member that is behind can admit a call under old rights, and then catch up before it answers.
void Stream::Recheck() {
  if (!started() || finished() || method_->route.Has(kChangesLogins)) return;
  Gate& gate = *connection_->core().gate;
  const ClientError error = gate.Recheck(connection_->origin(), caller_);
  if (error == ClientError::kOk) return;
  // A unary call may be a write that is already in the log, so its outcome is unknown.
  if (!is_stream()) return Fail(CancelReason::kRefused, GrpcCode::kUnavailable, kRightsChanged);
  FailRefused({error, gate.RefusalOf(caller_).missing_right});
}

void Stream::FailRefused(const cairn::Refusal& refusal) {
  const RefusalText described = DescribeRefusal(&method_->route, refusal);
  Fail(CancelReason::kRefused, described.code, described.text);
}

void Stream::DropMetadata() {
  request_.DropMetadata();
  CountKept();
}

void Stream::Start() {
  ServerCore& core = connection_->core();
  connection_->OnStarted(id_);
  ++core.stats.calls_started;
  ++method_->stats.started;
  state_.stage = Stage::kStarted;
  if (method_->factory) {
    began_ = CallTimes::Clock::now();
    std::unique_ptr<StreamHandler> handler = method_->factory(CallPtr(this));
    if (!finished()) handler_ = std::move(handler);
  }
}

void Stream::OnData(std::string_view chunk) {
  withheld_window_ += chunk.size();
  if (finished()) {
    if (request_.http() != nullptr) request_.http()->OnData(chunk);
    return;
  }
  if (state_.stage == Stage::kDropped) return;
  reader_.Feed(chunk);
  if (method_->factory) {
    Deliver();
  } else {
    CheckUnary();
  }
  if (!paused() && !admitting()) GiveWindow();
}

void Stream::KeepChunk() {
  if (finished()) {
    reader_.Clear();
  } else {
    reader_.Keep();
  }
  CountKept();
}

void Stream::OnEndStream() {
  if (remote_ended()) return;
  state_.input = Input::kEnded;
  if (finished() || admitting()) {
    if (request_.http() != nullptr) request_.http()->OnEndStream();
    return;
  }
  if (method_->factory) {
    Deliver();
  } else {
    DeliverUnary();
  }
}

void Stream::CheckUnary() {
  Frame frame;
  const FrameReader::Result result =
      reader_.Peek(connection_->core().options.max_receive_message_bytes, &frame);
  if (result == FrameReader::Result::kMessage) {
    if (reader_.waiting_bytes() > kFrameHeaderBytes + frame.payload.size()) {
      Fail(CancelReason::kRefused, GrpcCode::kUnimplemented, "more than one request message in a unary call");
    }
  } else if (result != FrameReader::Result::kNeedMore) {
    FailOnFrame(result, frame);
  }
}

void Stream::DeliverUnary() {
  Frame frame;
  const FrameReader::Result result =
      reader_.Pull(connection_->core().options.max_receive_message_bytes, &frame);
  if (result != FrameReader::Result::kMessage) {
    if (result != FrameReader::Result::kNeedMore) return FailOnFrame(result, frame);
    if (reader_.waiting_bytes() > 0)
      return Fail(CancelReason::kRefused, GrpcCode::kInternal, "unexpected EOF");
    return Fail(CancelReason::kRefused, GrpcCode::kUnimplemented, "no request message in a unary call");
  }
  const std::optional<std::string_view> message = Unpack(frame);
  if (!message) return;
  ++connection_->core().stats.messages_received;
  ++method_->stats.messages_received;
  began_ = CallTimes::Clock::now();
  method_->unary(CallPtr(this), *message);
}

void Stream::Deliver() {
  if (admitting()) return;
  const size_t max_bytes = connection_->core().options.max_receive_message_bytes;
  while (!paused() && !finished()) {
    if (caller_.limiter() != nullptr && DelaysMessage()) return;
    Frame frame;
    const FrameReader::Result result = reader_.Pull(max_bytes, &frame);
    if (result == FrameReader::Result::kNeedMore) break;
    if (result != FrameReader::Result::kMessage) return FailOnFrame(result, frame);
    const std::optional<std::string_view> message = Unpack(frame);
    if (!message) return;
    if (message->size() > kSmallRequestBytes) {
      const absl::Status shape = CheckStreamedMessage(*method_, *message, connection_->core().shape_limits());
      if (!shape.ok()) {
        return Fail(CancelReason::kRefused, static_cast<GrpcCode>(shape.code()),
                    std::string(shape.message()));
      }
    }
    ++connection_->core().stats.messages_received;
    ++method_->stats.messages_received;
    caller_.Count(&Usage::calls);
    state_.payment = Payment::kDue;
    if (handler_ != nullptr) handler_->OnMessage(*message);
  }
  if (state_.input != Input::kEnded || paused() || finished()) return;
  state_.input = Input::kEndDelivered;
  if (reader_.waiting_bytes() > 0) return Fail(CancelReason::kRefused, GrpcCode::kInternal, "unexpected EOF");
  if (handler_ != nullptr) handler_->OnHalfClose();
}

void Stream::DeliverKept() {
  if (connection_ == nullptr || finished()) return;
  Deliver();
  KeepChunk();
  if (paused()) return;
  GiveWindow();
  connection_->FlushSoon();
}

// A refusal would end all watches of the stream, so each message is finally served.
bool Stream::DelaysMessage() {
  Frame frame;
  if (state_.payment == Payment::kPaid || !method_->route.is_limited ||
      reader_.Peek(connection_->core().options.max_receive_message_bytes, &frame) !=
          FrameReader::Result::kMessage)
    return false;
  const bool waits = caller_.Delays(
      Limiter::Lane::kReads, [this] { return !finished(); },
      [stream = boost::intrusive_ptr<Stream>(this)] {
        stream->state_.payment = Payment::kPaid;
        stream->DeliverKept();
      });
  if (waits) state_.payment = Payment::kAwaited;
  return waits;
}

std::optional<std::string_view> Stream::Unpack(const Frame& frame) {
  if (!frame.compressed) return frame.payload;
  if (!request_.sends_gzip()) {
    Fail(CancelReason::kRefused, GrpcCode::kInternal,
         "grpc: compressed flag set with identity or empty encoding");
    return std::nullopt;
  }
  ServerCore& core = connection_->core();
  const size_t max_bytes = core.options.max_receive_message_bytes;
  switch (Gunzip(frame.payload, max_bytes, &core.message_buffer)) {
    case GunzipResult::kOk:
      return core.message_buffer;
    case GunzipResult::kTooLarge:
      Fail(CancelReason::kRefused, GrpcCode::kResourceExhausted,
           "grpc: received message after decompression larger than max " + std::to_string(max_bytes));
      return std::nullopt;
    case GunzipResult::kCorrupt:
      break;
  }
  Fail(CancelReason::kRefused, GrpcCode::kInternal,
       "grpc: failed to decompress the received message: not valid gzip");
  return std::nullopt;
}

void Stream::FailOnFrame(FrameReader::Result result, const Frame& frame) {
  if (result == FrameReader::Result::kTooLarge) {
    return Fail(CancelReason::kRefused, GrpcCode::kResourceExhausted,
                "grpc: received message larger than max (" + std::to_string(frame.announced_bytes) + " vs. " +
                    std::to_string(connection_->core().options.max_receive_message_bytes) + ")");
  }
  Fail(CancelReason::kRefused, GrpcCode::kInternal, "grpc: received unexpected payload format");
}

void Stream::GiveWindow() {
  if (withheld_window_ == 0 || finished()) return;
  nghttp2_session_consume_stream(connection_->session(), id_, std::exchange(withheld_window_, 0));
}

void Stream::CountKept() {
  // A little of it costs no more than the call itself does, and calls may last.
  constexpr size_t kFreeMetadataBytes = 2048;
  // A closed stream keeps its token, but must leave no count behind for its next use.
  const size_t token_bytes = connection_hook.is_linked() ? request_.token().size() : 0;
  const size_t metadata_bytes = std::max(request_.metadata_bytes() + token_bytes, kFreeMetadataBytes);
  const size_t kept = reader_.kept_bytes() + metadata_bytes - kFreeMetadataBytes;
  if (connection_ == nullptr || kept == counted_kept_) return;
  connection_->AddReceived(static_cast<ptrdiff_t>(kept) - static_cast<ptrdiff_t>(counted_kept_));
  const bool grown = kept > counted_kept_;
  counted_kept_ = kept;
  held_bytes_.Set(kept);
  // A client would answer an immediate refusal with the next call, and keep the loop busy.
  if (grown && admitting() && held_bytes_.count() != nullptr &&
      *held_bytes_.count() > Limiter::kMaxHeldBytes) {
    state_.stage = Stage::kDropped;
    reader_.Clear();
    CountKept();
  }
  const ServerCore& core = connection_->core();
  if (grown && !finished() &&
      (connection_->received_bytes() > core.options.max_connection_received_bytes ||
       !HasRoom(core.stats, core.stats.received_bytes, core.options.max_total_received_bytes,
                connection_->received_bytes()))) {
    Fail(CancelReason::kRefused, GrpcCode::kResourceExhausted,
         absl::StrCat("too many bytes of unfinished requests: send fewer large requests at once (limit ",
                      core.options.max_connection_received_bytes, " on one connection, ",
                      core.options.max_total_received_bytes, " on all)"));
  }
}

bool Stream::CheckPeer() { return connection_ != nullptr && connection_->CheckPeer(); }

void Stream::PauseReading() { state_.reading = Reading::kPaused; }

void Stream::ResumeReading() {
  if (state_.reading != Reading::kPaused) return;
  state_.reading = Reading::kFlowing;
  if (connection_ == nullptr || finished()) return;
  state_.reading = Reading::kResuming;
  boost::asio::post(connection_->core().loop, [stream = boost::intrusive_ptr<Stream>(this)] {
    if (stream->state_.reading != Reading::kResuming) return;  // paused again
    stream->state_.reading = Reading::kFlowing;
    stream->DeliverKept();
  });
}

absl::Duration Stream::TimeRemaining() const {
  if (request_.timeout() == absl::InfiniteDuration()) return request_.timeout();
  if (!is_linked()) return finished() ? absl::ZeroDuration() : request_.timeout();
  return absl::FromChrono(when() - std::chrono::steady_clock::now());
}

void Stream::SetOnCancel(absl::AnyInvocable<void(CancelReason)> on_cancel) {
  if (cancelled()) return on_cancel(cancel_reason_);
  if (!finished()) on_cancel_ = std::move(on_cancel);
}

// --- The answer ---

void Stream::AddHeader(std::string_view key, std::string_view value) {
  if (finished() || headers_sent() || IsReservedKey(key)) return;
  headers_.Add(key, IsBinaryKey(key) ? EncodeBase64(value) : std::string(value));
}

void Stream::AddTrailer(std::string_view key, std::string_view value) {
  if (finished() || IsReservedKey(key)) return;
  trailers_.Add(key, IsBinaryKey(key) ? EncodeBase64(value) : std::string(value));
}

void Stream::Respond(std::string_view prefix, std::string body) {
  Queue(prefix, std::move(body));
  Finish(GrpcCode::kOk, {});
}

void Stream::Send(std::string message) { Queue({}, std::move(message)); }

void Stream::Queue(std::string_view prefix, std::string message) {
  if (finished() || !MayQueue(prefix.size() + message.size())) return;
  const size_t before = output_.size();
  OutputPool& pool = connection_->core().output_pool;
  if (Compresses(prefix.size() + message.size())) {
    message.insert(0, prefix);
    output_.Push(pool, /*compressed=*/true, {}, Gzip(message));
  } else {
    output_.Push(pool, /*compressed=*/false, prefix, std::move(message));
  }
  Queued(before);
}

void Stream::Send(std::string_view prefix, absl::Span<const SharedBytes> parts) {
  if (finished()) return;
  size_t bytes = prefix.size();
  for (const SharedBytes& part : parts) bytes += part->size();
  if (Compresses(bytes)) {  // what is compressed for one client cannot be shared with others
    std::string message(prefix);
    for (const SharedBytes& part : parts) message.append(*part);
    return Send(std::move(message));
  }
  if (!MayQueue(bytes)) return;
  const size_t before = output_.size();
  output_.PushShared(connection_->core().output_pool, prefix, parts);
  Queued(before);
}

bool Stream::Compresses(size_t message_bytes) const {
  return request_.uses_gzip() && message_bytes >= kMinCompressedBytes && message_bytes <= kMaxCompressedBytes;
}

bool Stream::MayQueue(size_t message_bytes) {
  const ServerCore& core = connection_->core();
  if (output_.size() < core.options.max_stream_queued_bytes &&
      connection_->queued_bytes() < core.options.max_connection_queued_bytes &&
      // With the message: many clients that ask for much at once would have room without end.
      HasRoom(core.stats, core.stats.queued_bytes, core.options.max_total_queued_bytes,
              connection_->queued_bytes() + message_bytes)) {
    return true;
  }
  // Clients take up a stream again that ends as unavailable, a watch above all; others they take for over.
  Fail(CancelReason::kRefused, is_stream() ? GrpcCode::kUnavailable : GrpcCode::kResourceExhausted,
       absl::StrCat(
           "too many bytes wait for the client to read them: read faster, or ask for less at once (limit ",
           core.options.max_stream_queued_bytes, " for one call, ", core.options.max_connection_queued_bytes,
           " on one connection, ", core.options.max_total_queued_bytes, " on all)"));
  return false;
}

void Stream::Queued(size_t bytes_before) {
  ++connection_->core().stats.messages_sent;
  ++method_->stats.messages_sent;
  if (is_stream() && !method_->route.Has(kStreamsAnswer)) {
    caller_.Count(&Usage::sent_bytes, output_.size() - bytes_before);
  } else {
    caller_.CountAnswer(output_.size() - bytes_before);
  }
  connection_->AddQueued(static_cast<ptrdiff_t>(output_.size() - bytes_before), is_stream());
  headers_sent() ? ResumeOutput() : SubmitHeaders();
  connection_->FlushSoon();
}

void Stream::ResumeOutput() {
  if (state_.output != Output::kAwaited) return;
  state_.output = Output::kFlowing;
  nghttp2_session_resume_data(connection_->session(), id_);
}

bool Stream::writable() const {
  if (finished() || connection_ == nullptr) return false;
  const ServerOptions& options = connection_->core().options;
  if (output_.size() < options.stream_high_water_bytes &&
      connection_->streams_have_room(options.connection_high_water_bytes)) {
    return true;
  }
  // Calls that the client neglects hold up none that it reads.
  if (output_.empty() && connection_->takes_more()) return true;
  connection_->WaitForWritable(*this);
  return false;
}

bool Stream::ReserveLargeAnswer() {
  if (finished() || awaits_large_answer_) return true;
  awaits_large_answer_ = connection_->BeginLargeAnswer();
  return awaits_large_answer_;
}

void Stream::OnAnsweredEarly() {
  if (request_.http() != nullptr) return request_.http()->OnAnsweredEarly();
  // The client may stop sending.
  nghttp2_submit_rst_stream(connection_->session(), NGHTTP2_FLAG_NONE, id_, NGHTTP2_NO_ERROR);
}

void Stream::OnWritable() {
  if (!finished() && handler_ != nullptr) handler_->OnWritable();
}

void Stream::OnServerStops() {
  if (!finished() && handler_ != nullptr) handler_->OnServerStops();
}

void Stream::Finish(GrpcCode code, std::string_view message) {
  if (!End()) return;
  code_ = code;
  message_ = EncodeStatusMessage(message);
  Conclude();
  // What the callback holds may be anything: let go of it last.
  const absl::AnyInvocable<void(CancelReason)> dropped = std::exchange(on_cancel_, nullptr);
}

void Stream::RecordTime() {
  if (!began_.has_value()) return;
  method_->stats.times.Add(CallTimes::Clock::now() - *began_);
  began_.reset();
}

void Stream::Conclude() {
  RecordTime();
  connection_->core().timers->Cancel(*this);
  headers_sent() ? ResumeOutput() : SubmitStatusOnly("200");
  connection_->FlushSoon();
}

void Stream::Fail(CancelReason reason, GrpcCode code, std::string_view message) {
  if (!End()) return;
  code_ = code;
  message_ = EncodeStatusMessage(message);
  if (state_.stage == Stage::kReadingHeaders) {
    // The request may be for an HTTP route, whose client would take gRPC's status 200 for a success.
    nghttp2_submit_rst_stream(connection_->session(), NGHTTP2_FLAG_NONE, id_, NGHTTP2_REFUSED_STREAM);
    connection_->FlushSoon();
  } else if (output_.within_message()) {
    // The client has a part of a message: trailers now would look like a broken stream to it. etcd's Go and
    // Java clients resume a watch that broke, and take one that was cancelled for over.
    connection_->core().timers->Cancel(*this);
    const bool resumable = is_stream() && code == GrpcCode::kUnavailable;
    nghttp2_submit_rst_stream(connection_->session(), NGHTTP2_FLAG_NONE, id_,
                              resumable ? NGHTTP2_INTERNAL_ERROR : NGHTTP2_CANCEL);
    connection_->FlushSoon();
  } else {
    DropOutput();
    Conclude();
  }
  TellCancelled(reason);
}

void Stream::TellCancelled(CancelReason reason) {
  state_.outcome = Outcome::kCancelled;
  cancel_reason_ = reason;
  if (handler_ != nullptr) handler_->OnCancel(reason);
  if (on_cancel_) std::exchange(on_cancel_, nullptr)(reason);
}

void Stream::DropOutput() {
  connection_->AddQueued(-static_cast<ptrdiff_t>(output_.size()), is_stream());
  output_.Clear(connection_->core().output_pool);
}

void Stream::OnTimer() {
  Fail(CancelReason::kDeadlineExceeded, GrpcCode::kDeadlineExceeded, "context deadline exceeded");
  reader_.Clear();
  CountKept();
}

void Stream::OnClosed(CancelReason reason) {
  connection_->core().timers->Cancel(*this);
  connection_hook.unlink();
  blocked_hook.unlink();
  DropOutput();
  reader_.Clear();
  request_.StopCountingMetadata();
  CountKept();
  if (End()) {
    code_ = GrpcCode::kCancelled;
    TellCancelled(reason);
  }
  RecordTime();
  if (started()) {
    ++method_->stats.handled[static_cast<size_t>(code_)];
  } else if (request_.http() != nullptr) {
    request_.TakeHttp()->OnClosed();
  }
  handler_.reset();
  connection_ = nullptr;
}

void Stream::SubmitHeaders() {
  state_.output = Output::kFlowing;
  nghttp2_data_provider provider{};
  provider.source.ptr = this;
  provider.read_callback = &ReadOutputOf;
  const nghttp2_nv status = Field(":status", "200");
  const nghttp2_nv content_type = Field("content-type", "application/grpc");
  if (!request_.uses_gzip() && headers_.empty()) {
    const nghttp2_nv fields[] = {status, content_type};
    nghttp2_submit_response(connection_->session(), id_, fields, std::size(fields), &provider);
    return;
  }
  std::vector<nghttp2_nv> fields = {status, content_type};
  if (request_.uses_gzip()) fields.push_back(Field("grpc-encoding", "gzip"));
  for (const auto& [key, value] : headers_.entries()) fields.push_back(Field(key, value));
  nghttp2_submit_response(connection_->session(), id_, fields.data(), fields.size(), &provider);
}

std::vector<nghttp2_nv> Stream::StatusFields() const {
  std::vector<nghttp2_nv> fields = {Field("grpc-status", Number(code_))};
  if (!message_.empty()) fields.push_back(Field("grpc-message", message_));
  for (const auto& [key, value] : trailers_.entries()) fields.push_back(Field(key, value));
  return fields;
}

void Stream::SubmitStatusOnly(std::string_view http_status) {
  state_.output = Output::kFlowing;
  std::vector<nghttp2_nv> fields = {Field(":status", http_status), Field("content-type", "application/grpc")};
  for (const auto& [key, value] : headers_.entries()) fields.push_back(Field(key, value));
  for (const nghttp2_nv& field : StatusFields()) fields.push_back(field);
  nghttp2_submit_response(connection_->session(), id_, fields.data(), fields.size(), nullptr);
  connection_->FlushSoon();
}

void Stream::SubmitTrailer() {
  if (message_.empty() && trailers_.empty()) {
    const nghttp2_nv status = Field("grpc-status", Number(code_));
    nghttp2_submit_trailer(connection_->session(), id_, &status, 1);
    return;
  }
  const std::vector<nghttp2_nv> fields = StatusFields();
  nghttp2_submit_trailer(connection_->session(), id_, fields.data(), fields.size());
}

ssize_t Stream::ReadOutput(size_t length, uint32_t* flags) {
  if (output_.empty() && !finished()) {
    state_.output = Output::kAwaited;
    return NGHTTP2_ERR_DEFERRED;
  }
  if (!output_.empty() && connection_->output_full()) return NGHTTP2_ERR_PAUSE;
  const size_t bytes = std::min(length, output_.size());
  if (bytes > 0) *flags |= NGHTTP2_DATA_FLAG_NO_COPY;
  if (finished() && bytes == output_.size()) {
    *flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
    SubmitTrailer();
  }
  return static_cast<ssize_t>(bytes);
}

void Stream::MoveOutput(size_t bytes, std::string* out) {
  output_.MoveTo(connection_->core().output_pool, bytes, out);
  connection_->AddQueued(-static_cast<ptrdiff_t>(bytes), is_stream());
}

}  // namespace cairn::rpc
