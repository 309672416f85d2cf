#include "server/wire/rpc/stream.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "boost/asio/post.hpp"
#include "google/protobuf/descriptor.h"
#include "server/access/refusal.h"
#include "server/wire/rpc/compression.h"
#include "server/wire/rpc/connection.h"
#include "server/wire/rpc/field_text.h"
#include "server/wire/rpc/request_shape.h"
#include "server/wire/rpc/status.h"

namespace cairn::rpc {
namespace {

constexpr size_t kMaxFreeStreams = 4096;
// What gzip makes of less is hardly smaller.
constexpr size_t kMinCompressedBytes = 64;
// More would hold up the loop: gzip takes 10 ms a mebibyte. A message of such a call may come as it is.
constexpr size_t kMaxCompressedBytes = 64 << 10;
constexpr size_t kFieldOverheadBytes = 32;  // a field's weight in a header list, RFC 9113 section 6.5.2
constexpr size_t kMaxQuotedBytes = 256;     // of what a client sent, within an error text
constexpr size_t kMaxTokenBytes = 256;      // No valid token is so long.

bool AcceptsGzip(std::string_view list) {
  while (!list.empty()) {
    const size_t comma = std::min(list.find(','), list.size());
    std::string_view one = list.substr(0, comma);
    list.remove_prefix(std::min(comma + 1, list.size()));
    while (one.starts_with(' ')) one.remove_prefix(1);
    while (one.ends_with(' ')) one.remove_suffix(1);
    if (one == "gzip") return true;
  }
  return false;
}

// What a field weighs as metadata. Several values of a "-bin" key, joined by commas, become entries that each
// have the key.
size_t MetadataBytes(std::string_view name, std::string_view value) {
  const auto commas = IsBinaryKey(name) ? std::count(value.begin(), value.end(), ',') : 0;
  return value.size() + (1 + static_cast<size_t>(commas)) * (name.size() + kFieldOverheadBytes);
}

// Above the limit of all connections together each still has its share of it: a few clients that do not read,
// or do not end what they send, cost the others nothing.
bool HasRoom(const ServerStats& stats, size_t total, size_t most, size_t of_connection) {
  return total <= most || of_connection < most / stats.connections;
}

std::string HeadersTooLarge(size_t limit) {
  return "request headers are larger than " + std::to_string(limit) + " bytes";
}

std::string_view Number(GrpcCode code) {
  constexpr std::string_view kNumbers[] = {"0", "1",  "2",  "3",  "4",  "5",  "6",  "7", "8",
                                           "9", "10", "11", "12", "13", "14", "15", "16"};
  return kNumbers[static_cast<size_t>(code)];
}

std::string Quoted(std::string_view text) {
  return "\"" + std::string(text.substr(0, kMaxQuotedBytes)) + "\"";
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
  rules_ = RequestRules();
  metadata_ = Metadata();
  token_.clear();
  refusal_.reset();
  encoding_name_.clear();
  header_bytes_ = 0;
  metadata_bytes_ = 0;
  timeout_ = absl::InfiniteDuration();
  encoding_ = Encoding::kIdentity;
  withheld_window_ = 0;
  accepts_gzip_ = has_content_type_ = headers_complete_ = malformed_ = false;
  paused_ = resuming_ = admitting_ = remote_ended_ = half_close_delivered_ = started_ = false;
  headers_ = Metadata();
  trailers_ = Metadata();
  headers_sent_ = deferred_ = finished_ = cancelled_ = false;
  code_ = GrpcCode::kOk;
  FreeString(&message_);
  on_cancel_ = nullptr;
}

// --- The request ---

void Stream::Refuse(std::string_view http_status, GrpcCode code, std::string message) {
  if (refusal_ == nullptr)
    refusal_ = std::make_unique<Refusal>(Refusal{http_status, code, std::move(message)});
}

void Stream::ResetMalformed() {
  nghttp2_submit_rst_stream(connection_->session(), NGHTTP2_FLAG_NONE, id_, NGHTTP2_PROTOCOL_ERROR);
  connection_->FlushSoon();
  if (std::exchange(finished_, true)) return;
  code_ = GrpcCode::kCancelled;
  connection_->core().timers->Cancel(*this);
  TellCancelled(CancelReason::kRefused);
}

void Stream::RefuseUnknownPath(std::string_view path) {
  Refuse("200", GrpcCode::kUnimplemented,
         connection_->core().router.WhyUnknown(path.substr(0, kMaxQuotedBytes)));
}

bool Stream::ExpectHttp() {
  if (http_ != nullptr) return true;
  if (has_content_type_ || connection_->core().http == nullptr) return false;
  http_ = std::make_unique<HttpCall>(*connection_, id_);
  const auto add = [this](std::string_view name, std::string_view value) {
    http_->OnHeader(name, value, /*list_bytes=*/0);
  };
  if (method_ != nullptr) add(":path", method_->path);
  connection_->early_fields().ForEach(add);
  return true;
}

bool Stream::BeginHttp(bool end_stream) {
  if (http_->has_grpc_content_type()) {
    // Every other cause of ExpectHttp() has left a refusal.
    if (refusal_ == nullptr) RefuseUnknownPath(http_->target());
    http_.reset();
    return false;
  }
  finished_ = true;  // Nothing that concerns gRPC runs for this stream.
  remote_ended_ = end_stream;
  refusal_.reset();
  DropMetadata();
  http_->Begin(/*has_body=*/!end_stream);
  return true;
}

bool Stream::OnHeader(std::string_view name, std::string_view value) {
  if (malformed_) return true;
  // A token is only compared, so its characters need no check.
  const bool is_token = IsText(name, "token");
  if (!rules_.OnField(name, is_token ? std::string_view() : value)) {
    malformed_ = true;
    ResetMalformed();
    return true;
  }
  if (headers_complete_) return true;  // trailers of the client: gRPC gives them no meaning
  header_bytes_ += name.size() + value.size() + kFieldOverheadBytes;
  // Only the rules above read these two fields. A flood of them still meets the limit.
  const size_t limit = connection_->core().options.max_header_list_bytes;
  if ((IsText(name, ":scheme") || IsText(name, "te")) && header_bytes_ <= limit) return true;
  if (http_ == nullptr) OnGrpcHeader(name, value);
  if (http_ != nullptr) return http_->OnHeader(name, value, header_bytes_);
  return header_bytes_ <= limit * kHeaderFloodFactor;
}

void Stream::OnGrpcHeader(std::string_view name, std::string_view value) {
  const size_t limit = connection_->core().options.max_header_list_bytes;
  if (header_bytes_ > limit) {
    Refuse("200", GrpcCode::kResourceExhausted, HeadersTooLarge(limit));
    ExpectHttp();  // HTTP has its own limit.
    return;
  }
  if (IsText(name, ":authority")) return connection_->early_fields().Add(name, value);
  if (IsText(name, ":path")) {
    method_ = connection_->core().router.Find(value);
    if (method_ == nullptr && !ExpectHttp()) RefuseUnknownPath(value);
    return;
  }
  if (IsText(name, ":method")) {
    if (IsText(value, "POST")) return;
    Refuse("405", GrpcCode::kInternal,
           "Received a HEADERS frame with :method " + Quoted(value) + " which should be POST");
    ExpectHttp();
    return;
  }
  if (IsText(name, "content-type")) {
    if (!IsGrpcContentType(value)) {
      Refuse("415", GrpcCode::kInvalidArgument, "invalid gRPC request content-type " + Quoted(value));
      if (ExpectHttp()) return;
    }
    has_content_type_ = true;
    return;
  }
  if (!has_content_type_) connection_->early_fields().Add(name, value);
  if (IsText(name, "token")) {
    token_ = value.substr(0, kMaxTokenBytes);  // The string keeps its capacity for the next call.
  } else if (IsText(name, "grpc-timeout")) {
    const std::optional<absl::Duration> timeout = ParseTimeout(value);
    if (timeout) {
      timeout_ = *timeout;
    } else {
      Refuse("400", GrpcCode::kInternal, "malformed grpc-timeout: " + Quoted(value));
    }
  } else if (IsText(name, "grpc-encoding")) {
    if (IsText(value, "gzip")) {
      encoding_ = Encoding::kGzip;
    } else if (value != "identity") {
      encoding_ = Encoding::kUnknown;
      encoding_name_ = Quoted(value);
    }
  } else if (IsText(name, "grpc-accept-encoding")) {
    accepts_gzip_ = accepts_gzip_ || AcceptsGzip(value);
  } else if (!IsReservedKey(name) ||
             (method_ != nullptr && method_->shows_user_agent && IsText(name, "user-agent"))) {
    const size_t bytes = MetadataBytes(name, value);
    if (bytes > limit - metadata_bytes_) {
      Refuse("200", GrpcCode::kResourceExhausted, HeadersTooLarge(limit));
      return;
    }
    metadata_bytes_ += bytes;
    if (!metadata_.AddFromWire(name, value)) {
      Refuse("400", GrpcCode::kInternal,
             "malformed binary metadata " + Quoted(value) + " in header " + Quoted(name));
    }
  }
}

void Stream::OnHeadersComplete(bool end_stream) {
  if (malformed_) return;
  // A second block are trailers, and trailers end the request.
  const bool well_formed = headers_complete_ ? end_stream : rules_.OnHeadersEnd();
  if (!well_formed) {
    malformed_ = true;
    return ResetMalformed();
  }
  if (std::exchange(headers_complete_, true)) return OnEndStream();
  if (!has_content_type_) {
    if (ExpectHttp() && BeginHttp(end_stream)) return;
    Refuse("415", GrpcCode::kInvalidArgument, "missing gRPC request content-type");
  }
  if (encoding_ == Encoding::kUnknown) {
    Refuse("200", GrpcCode::kUnimplemented,
           "grpc: Decompressor is not installed for grpc-encoding " + encoding_name_);
    headers_.Add("grpc-accept-encoding", "identity,gzip");
  }
  const ServerCore& core = connection_->core();
  if (connection_->calls() > core.options.max_connection_calls) {
    Refuse("200", GrpcCode::kResourceExhausted,
           absl::StrCat("this connection has too many open calls (limit ", core.options.max_connection_calls,
                        "): end some of them, or open another connection"));
  }
  if (!HasRoom(core.stats, core.stats.calls, core.options.max_total_calls, connection_->calls())) {
    Refuse("200", GrpcCode::kUnavailable,
           absl::StrCat("too many calls are under way at this member (limit ", core.options.max_total_calls,
                        "): use another one"));
  }
  if (refusal_ != nullptr) {
    finished_ = true;
    code_ = refusal_->code;
    message_ = EncodeStatusMessage(refusal_->message);
    SubmitStatusOnly(refusal_->http_status);
    return DropMetadata();
  }
  CountKept();
  if (finished_) return DropMetadata();
  if (token_.empty() && !metadata_.empty())
    token_ = metadata_.Find("authorization").value_or("").substr(0, kMaxTokenBytes);
  if (timeout_ != absl::InfiniteDuration()) {
    // Beyond a century is as good as for ever, and the clock does not overflow.
    const absl::Duration timeout = std::min(timeout_, absl::Hours(24 * 36500));
    core.timers->Set(*this, std::chrono::steady_clock::now() + absl::ToChronoNanoseconds(timeout));
  }
  Admit(/*prepared=*/false);
  if (end_stream) OnEndStream();
}

void Stream::Admit(bool prepared) {
  Gate* const gate = connection_->core().gate;
  const ClientError error =
      gate == nullptr ? ClientError::kOk
                      : gate->Admit(connection_->origin(), method_->route, token_, prepared, &caller_);
  if (error == ClientError::kOk) return Start();
  if (prepared) return RefuseAtStart(error);
  admitting_ = true;
  gate->Prepare(
      connection_->origin(), method_->route, token_,
      [stream = boost::intrusive_ptr<Stream>(this)](ClientError refusal) { stream->AdmitAgain(refusal); });
}

void Stream::RefuseAtStart(ClientError error) {
  ++method_->stats.started;
  started_ = true;
  began_ = CallTimes::Clock::now();
  FailRefused({error});
}

void Stream::AdmitAgain(ClientError refusal) {
  admitting_ = false;
  if (connection_ == nullptr || finished_) return;
  refusal == ClientError::kOk ? Admit(/*prepared=*/true) : RefuseAtStart(refusal);
  if (!finished_ && is_stream()) Deliver();
  if (!finished_ && !is_stream() && remote_ended_) DeliverUnary();
  KeepChunk();
  if (!paused_) GiveWindow();
  connection_->FlushSoon();
}

// A member that is behind can admit a call under old rights, and then catch up before it answers.
void Stream::Recheck() {
  if (!started_ || finished_ || method_->route.Has(kChangesLogins)) return;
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
  metadata_ = Metadata();
  metadata_bytes_ = 0;
  CountKept();
}

void Stream::Start() {
  ServerCore& core = connection_->core();
  ++core.stats.calls_started;
  ++method_->stats.started;
  started_ = true;
  if (method_->factory) {
    began_ = CallTimes::Clock::now();
    std::unique_ptr<StreamHandler> handler = method_->factory(CallPtr(this));
    if (!finished_) handler_ = std::move(handler);
  }
}

void Stream::OnData(std::string_view chunk) {
  withheld_window_ += chunk.size();
  if (finished_) {
    if (http_ != nullptr) http_->OnData(chunk);
    return;
  }
  reader_.Feed(chunk);
  if (method_->factory) {
    Deliver();
  } else {
    CheckUnary();
  }
  if (!paused_ && !admitting_) GiveWindow();
}

void Stream::KeepChunk() {
  if (finished_) {
    reader_.Clear();
  } else {
    reader_.Keep();
  }
  CountKept();
}

void Stream::OnEndStream() {
  if (remote_ended_) return;
  remote_ended_ = true;
  if (finished_ || admitting_) {
    if (http_ != nullptr) http_->OnEndStream();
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
  if (admitting_) return;
  const size_t max_bytes = connection_->core().options.max_receive_message_bytes;
  while (!paused_ && !finished_) {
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
    if (handler_ != nullptr) handler_->OnMessage(*message);
  }
  if (!remote_ended_ || paused_ || finished_ || half_close_delivered_) return;
  half_close_delivered_ = true;
  if (reader_.waiting_bytes() > 0) return Fail(CancelReason::kRefused, GrpcCode::kInternal, "unexpected EOF");
  if (handler_ != nullptr) handler_->OnHalfClose();
}

std::optional<std::string_view> Stream::Unpack(const Frame& frame) {
  if (!frame.compressed) return frame.payload;
  if (encoding_ != Encoding::kGzip) {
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
  if (withheld_window_ == 0 || finished_) return;
  nghttp2_session_consume_stream(connection_->session(), id_, std::exchange(withheld_window_, 0));
}

void Stream::CountKept() {
  // A little of it costs no more than the call itself does, and calls may last.
  constexpr size_t kFreeMetadataBytes = 2048;
  const size_t kept =
      reader_.kept_bytes() + std::max(metadata_bytes_, kFreeMetadataBytes) - kFreeMetadataBytes;
  if (connection_ == nullptr || kept == counted_kept_) return;
  connection_->AddReceived(static_cast<ptrdiff_t>(kept) - static_cast<ptrdiff_t>(counted_kept_));
  const bool grown = kept > counted_kept_;
  counted_kept_ = kept;
  const ServerCore& core = connection_->core();
  if (grown && !finished_ &&
      (connection_->received_bytes() > core.options.max_connection_received_bytes ||
       !HasRoom(core.stats, core.stats.received_bytes, core.options.max_total_received_bytes,
                connection_->received_bytes()))) {
    Fail(CancelReason::kRefused, GrpcCode::kResourceExhausted,
         absl::StrCat("too many bytes of unfinished requests: send fewer large requests at once (limit ",
                      core.options.max_connection_received_bytes, " on one connection, ",
                      core.options.max_total_received_bytes, " on all)"));
  }
}

void Stream::PauseReading() {
  paused_ = true;
  resuming_ = false;
}

void Stream::ResumeReading() {
  if (!paused_ || resuming_) return;
  paused_ = false;
  if (connection_ == nullptr || finished_) return;
  resuming_ = true;
  paused_ = true;  // until that turn, so that messages keep their order
  boost::asio::post(connection_->core().loop, [stream = boost::intrusive_ptr<Stream>(this)] {
    if (!std::exchange(stream->resuming_, false)) return;  // paused again
    stream->paused_ = false;
    if (stream->connection_ == nullptr || stream->finished_) return;
    stream->Deliver();
    stream->KeepChunk();
    if (stream->paused_) return;
    stream->GiveWindow();
    stream->connection_->FlushSoon();
  });
}

absl::Duration Stream::TimeRemaining() const {
  if (timeout_ == absl::InfiniteDuration()) return timeout_;
  if (!is_linked()) return finished_ ? absl::ZeroDuration() : timeout_;
  return absl::FromChrono(when() - std::chrono::steady_clock::now());
}

void Stream::SetOnCancel(absl::AnyInvocable<void(CancelReason)> on_cancel) {
  if (cancelled_) return on_cancel(cancel_reason_);
  if (!finished_) on_cancel_ = std::move(on_cancel);
}

// --- The answer ---

void Stream::AddHeader(std::string_view key, std::string_view value) {
  if (finished_ || headers_sent_ || IsReservedKey(key)) return;
  headers_.Add(key, IsBinaryKey(key) ? EncodeBase64(value) : std::string(value));
}

void Stream::AddTrailer(std::string_view key, std::string_view value) {
  if (finished_ || IsReservedKey(key)) return;
  trailers_.Add(key, IsBinaryKey(key) ? EncodeBase64(value) : std::string(value));
}

void Stream::Respond(std::string_view prefix, std::string body) {
  Queue(prefix, std::move(body));
  Finish(GrpcCode::kOk, {});
}

void Stream::Send(std::string message) { Queue({}, std::move(message)); }

void Stream::Queue(std::string_view prefix, std::string message) {
  if (finished_ || !MayQueue(prefix.size() + message.size())) return;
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
  if (finished_) return;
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
  return uses_gzip() && message_bytes >= kMinCompressedBytes && message_bytes <= kMaxCompressedBytes;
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
  connection_->AddQueued(static_cast<ptrdiff_t>(output_.size() - bytes_before), is_stream());
  if (!headers_sent_) {
    SubmitHeaders();
  } else if (deferred_) {
    deferred_ = false;
    nghttp2_session_resume_data(connection_->session(), id_);
  }
  connection_->FlushSoon();
}

bool Stream::writable() const {
  if (finished_ || connection_ == nullptr) return false;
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

void Stream::OnAnsweredEarly() {
  if (http_ != nullptr) return http_->OnAnsweredEarly();
  // The client may stop sending.
  nghttp2_submit_rst_stream(connection_->session(), NGHTTP2_FLAG_NONE, id_, NGHTTP2_NO_ERROR);
}

void Stream::OnWritable() {
  if (!finished_ && handler_ != nullptr) handler_->OnWritable();
}

void Stream::Finish(GrpcCode code, std::string_view message) {
  if (finished_) return;
  finished_ = true;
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
  if (!headers_sent_) {
    SubmitStatusOnly("200");
  } else if (deferred_) {
    deferred_ = false;
    nghttp2_session_resume_data(connection_->session(), id_);
  }
  connection_->FlushSoon();
}

void Stream::Fail(CancelReason reason, GrpcCode code, std::string_view message) {
  if (finished_) return;
  finished_ = true;
  code_ = code;
  message_ = EncodeStatusMessage(message);
  if (!headers_complete_) {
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
  cancelled_ = true;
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
  metadata_bytes_ = 0;
  CountKept();
  if (!std::exchange(finished_, true)) {
    code_ = GrpcCode::kCancelled;
    TellCancelled(reason);
  }
  RecordTime();
  if (started_) {
    ++method_->stats.handled[static_cast<size_t>(code_)];
  } else if (http_ != nullptr) {
    std::exchange(http_, nullptr)->OnClosed();
  }
  handler_.reset();
  connection_ = nullptr;
}

void Stream::SubmitHeaders() {
  headers_sent_ = true;
  nghttp2_data_provider provider{};
  provider.source.ptr = this;
  provider.read_callback = &ReadOutputOf;
  const nghttp2_nv status = Field(":status", "200");
  const nghttp2_nv content_type = Field("content-type", "application/grpc");
  if (!uses_gzip() && headers_.empty()) {
    const nghttp2_nv fields[] = {status, content_type};
    nghttp2_submit_response(connection_->session(), id_, fields, std::size(fields), &provider);
    return;
  }
  std::vector<nghttp2_nv> fields = {status, content_type};
  if (uses_gzip()) fields.push_back(Field("grpc-encoding", "gzip"));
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
  headers_sent_ = true;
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
  if (output_.empty() && !finished_) {
    deferred_ = true;
    return NGHTTP2_ERR_DEFERRED;
  }
  if (!output_.empty() && connection_->output_full()) return NGHTTP2_ERR_PAUSE;
  const size_t bytes = std::min(length, output_.size());
  if (bytes > 0) *flags |= NGHTTP2_DATA_FLAG_NO_COPY;
  if (finished_ && bytes == output_.size()) {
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
