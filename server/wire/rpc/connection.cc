#include "server/wire/rpc/connection.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <utility>

#include "absl/time/time.h"
#include "boost/asio/buffer.hpp"
#include "boost/asio/error.hpp"
#include "server/wire/rpc/framing.h"
#include "server/wire/rpc/tcp_listener.h"

namespace cairn::rpc {
namespace {

constexpr std::string_view kPreface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
constexpr std::string_view kNoHttp1 =
    "HTTP/1.1 505 HTTP Version Not Supported\r\ncontent-type: text/plain\r\nconnection: "
    "close\r\ncontent-length: 41\r\n\r\n"
    "This port speaks gRPC over HTTP/2 only.\r\n";

// One write takes about this much from the session, one flush so many writes; then others have their turn.
constexpr size_t kWriteBytes = 256 << 10;
constexpr int kWritesPerFlush = 8;
constexpr size_t kKeepWriteBufferBytes = 2 * kWriteBytes;

// Frames that may wait for a client to read, for each call it may have open. Such a call has three there at
// most, the headers of its answer, an update of its window and its reset (data wait in the streams); the
// fourth is for what cancelled calls have left. More are refusals of calls beyond the limit, to a client that
// does not read.
constexpr size_t kWaitingFramesPerCall = 4;
constexpr size_t kSpareCalls = 10'000;  // beyond the open calls of a connection

constexpr auto kLinger = std::chrono::seconds(1);
// Time for requests on their way when the first GOAWAY is sent, if the client does not answer our ping
// sooner.
constexpr auto kGoAwayWait = std::chrono::seconds(1);
constexpr uint8_t kGoAwayPing[8] = {'g', 'o', 'i', 'n', 'g', ' ', 'a', 'w'};

std::chrono::nanoseconds Chrono(absl::Duration duration) { return absl::ToChronoNanoseconds(duration); }

absl::Duration SinceEpoch(std::chrono::steady_clock::time_point time) {
  return absl::FromChrono(time.time_since_epoch());
}

// A member that was frozen, or is far behind, finds requests whose clients have given up and gone elsewhere.
// A client that closes right after its last request is still served by a member that keeps up.
constexpr std::chrono::milliseconds kAbandonedAfter(1000);

bool IsAbandoned(int fd) {
  tcp_info info = {};
  socklen_t size = sizeof(info);
  return getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 &&
         (info.tcpi_state == TCP_CLOSE_WAIT || info.tcpi_state == TCP_CLOSE) &&
         info.tcpi_last_data_recv >= kAbandonedAfter.count();
}

}  // namespace

Connection::Connection(std::shared_ptr<ServerCore> core, wire::Socket socket)
    : core_(std::move(core)),
      socket_(std::move(socket)),
      origin_(socket_.MakeOrigin()),
      peer_(std::make_shared<const std::string>(socket_.RemoteName())),
      ping_policy_(core_->options.min_client_ping_interval, core_->options.permit_pings_without_calls),
      last_read_(std::chrono::steady_clock::now()) {}

Connection::~Connection() = default;

void Connection::Start() {
  boost::system::error_code ignored;
  socket_.tcp().set_option(boost::asio::ip::tcp::no_delay(true), ignored);
  socket_.tcp().non_blocking(true, ignored);
  core_->timers->Set(*this, last_read_ + Chrono(core_->options.handshake_timeout));
  WaitReadable();
}

// --- Ordinary HTTP requests ---

void Connection::ServeOnlyHttp(std::string_view read_so_far) {
  serves_only_http_ = true;
  http_ = core_->http->OnLink(*this);
  if (http_ == nullptr) return Close(CancelReason::kConnectionLost);
  OnBytes(read_so_far);
}

std::shared_ptr<HttpLinkHandler> Connection::BeginHttpCall(int32_t stream_id) {
  --core_->stats.calls;  // Every stream begins and ends as a gRPC call.
  ++http_streams_;
  last_http_stream_ = stream_id;
  if (is_turned_away_) return nullptr;
  if (http_ == nullptr) http_ = core_->http->OnLink(*this);
  if (http_ == nullptr && !ServesGrpc()) Drain();
  return http_;
}

void Connection::EndHttpCall() {
  ++core_->stats.calls;
  --http_streams_;
}

bool Connection::ServesGrpc() const {
  if (serves_only_http_ || session_ == nullptr) return false;
  return stream_count_ > http_streams_ ||
         nghttp2_session_get_last_proc_stream_id(session_.get()) != last_http_stream_;
}

void Connection::Release() {
  http_.reset();
  if (!ServesGrpc()) Cut();
}

// --- Reading ---

void Connection::WaitReadable() {
  socket_.async_wait(
      boost::asio::ip::tcp::socket::wait_read,
      [self = shared_from_this()](const boost::system::error_code& error) { self->OnReadable(error); });
}

void Connection::OnReadable(const boost::system::error_code& wait_error) {
  if (closed_) return;
  if (wait_error) return Close(CancelReason::kConnectionLost);
  boost::system::error_code error;
  const size_t bytes = socket_.read_some(boost::asio::buffer(core_->read_buffer), error);
  if (error == boost::asio::error::would_block || error == boost::asio::error::interrupted)
    return WaitReadable();
  if (error) return Close(CancelReason::kConnectionLost);
  const Time before = std::exchange(last_read_, std::chrono::steady_clock::now());
  if (session_ == nullptr || last_read_ - before >= kAbandonedAfter)
    is_abandoned_ = IsAbandoned(socket_.tcp().native_handle());
  core_->grpc_bytes_read = bytes;
  OnBytes({core_->read_buffer.data(), bytes});
  core_->stats.bytes_received += core_->grpc_bytes_read;
  if (!closed_ && socket_.is_open()) WaitReadable();
}

void Connection::OnBytes(std::string_view bytes) {
  if (lingering_ || close_after_flush_) return;  // read only so that closing does not reset what we sent
  if (session_ == nullptr) return Sniff(bytes);
  Receive(bytes);
}

void Connection::Sniff(std::string_view bytes) {
  sniffed_.append(bytes);
  const size_t compared = std::min(sniffed_.size(), kPreface.size());
  if (std::string_view(sniffed_).substr(0, compared) != kPreface.substr(0, compared)) return HandOver();
  if (sniffed_.size() < kPreface.size()) return;
  if (!core_->places.OnHttp2(*this)) return Close(CancelReason::kConnectionLost);
  OpenSession();
  const std::string sniffed = std::exchange(sniffed_, std::string());
  Receive(sniffed);
}

void Connection::HandOver() {
  const bool looks_like_http = sniffed_[0] >= 'A' && sniffed_[0] <= 'Z';
  if (!looks_like_http) return Close(CancelReason::kConnectionLost);
  if (core_->http1_handler) {
    wire::Socket socket = std::move(socket_);
    std::string sniffed = std::move(sniffed_);
    const std::shared_ptr<ServerCore> core = core_;
    Close(CancelReason::kConnectionLost);
    core->http1_handler(std::move(socket), std::move(sniffed));
    return;
  }
  Write(kNoHttp1);
  if (!closed_) Linger();
}

void Connection::OpenSession() {
  const ServerOptions& options = core_->options;
  session_ = core_->http2.NewSession(this);
  const size_t header_bytes =
      std::max(options.max_header_list_bytes, core_->http == nullptr ? 0 : core_->http->max_header_bytes());
  const nghttp2_settings_entry settings[] = {
      {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, options.max_concurrent_streams},
      {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, options.stream_window_bytes},
      {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, static_cast<uint32_t>(header_bytes)},
      {NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1},
  };
  nghttp2_submit_settings(session_.get(), NGHTTP2_FLAG_NONE, settings, std::size(settings));
  nghttp2_session_set_local_window_size(session_.get(), NGHTTP2_FLAG_NONE, 0,
                                        static_cast<int32_t>(options.connection_window_bytes));
  if (draining_) nghttp2_submit_shutdown_notice(session_.get());
}

void Connection::Receive(std::string_view bytes) {
  const ssize_t used =
      nghttp2_session_mem_recv(session_.get(), reinterpret_cast<const uint8_t*>(bytes.data()), bytes.size());
  if (chunk_stream_ != nullptr) std::exchange(chunk_stream_, nullptr)->KeepChunk();
  if (used < 0 || broken_) {
    core_->write_buffer.clear();
    Fill();  // the GOAWAY that says why, if there is one; what fails now is of no account
    return Break();
  }
  // A refused call stays open until its refusal is sent, so a client that does not read reaches this bound.
  const size_t calls = std::min(size_t{core_->options.max_concurrent_streams},
                                std::min(stream_count_, core_->options.max_connection_calls) + kSpareCalls);
  if (nghttp2_session_get_outbound_queue_size(session_.get()) > kWaitingFramesPerCall * calls ||
      stream_count_ > calls) {
    return Close(CancelReason::kConnectionLost);
  }
  FlushSoon();
}

Stream* Connection::Find(int32_t stream_id) {
  return static_cast<Stream*>(nghttp2_session_get_stream_user_data(session_.get(), stream_id));
}

int Connection::OnBeginHeaders(const nghttp2_frame& frame) {
  if (frame.headers.cat != NGHTTP2_HCAT_REQUEST) {
    headers_stream_ = Find(frame.hd.stream_id);
    return 0;
  }
  const boost::intrusive_ptr<Stream> stream = Stream::Begin(*this, frame.hd.stream_id);
  intrusive_ptr_add_ref(static_cast<Call*>(stream.get()));  // given back in OnStreamClose or Close
  streams_.push_back(*stream);
  headers_stream_ = stream.get();
  early_fields_.Clear();
  ++stream_count_;
  ++core_->stats.calls;
  const ServerOptions& options = core_->options;
  if (stream_count_ == options.max_concurrent_streams && options.on_stream_limit) options.on_stream_limit();
  // Answers share the connection: else one is sent to its end before those to later calls.
  constexpr nghttp2_extpri kIncremental = {.urgency = NGHTTP2_EXTPRI_DEFAULT_URGENCY, .inc = 1};
  nghttp2_session_change_extpri_stream_priority(session_.get(), frame.hd.stream_id, &kIncremental,
                                                /*ignore_client_signal=*/0);
  return nghttp2_session_set_stream_user_data(session_.get(), frame.hd.stream_id, stream.get());
}

int Connection::OnHeader(std::string_view name, std::string_view value) {
  if (headers_stream_ == nullptr || headers_stream_->OnHeader(name, value)) return 0;
  return NGHTTP2_ERR_CALLBACK_FAILURE;
}

int Connection::OnFrame(const nghttp2_frame& frame) {
  const bool end_stream = (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
  switch (frame.hd.type) {
    case NGHTTP2_HEADERS:
      if (Stream* stream = std::exchange(headers_stream_, nullptr)) stream->OnHeadersComplete(end_stream);
      return 0;
    case NGHTTP2_DATA:
      if (end_stream) {
        if (Stream* stream = Find(frame.hd.stream_id)) stream->OnEndStream();
      }
      if (chunk_stream_ != nullptr) std::exchange(chunk_stream_, nullptr)->KeepChunk();
      return 0;
    case NGHTTP2_PING:
      OnPing(frame);
      return 0;
    case NGHTTP2_SETTINGS:
      if (!handshake_done_) {
        handshake_done_ = true;
        if (!draining_) core_->timers->Set(*this, last_read_ + Chrono(core_->options.ping_after_idle));
      }
      return 0;
    default:
      return 0;
  }
}

int Connection::OnDataChunk(int32_t stream_id, std::string_view chunk) {
  // The connection's window is given back at once: what calls hold is bounded by their own windows and by the
  // sums.
  nghttp2_session_consume_connection(session_.get(), chunk.size());
  if (chunk_stream_ != nullptr) std::exchange(chunk_stream_, nullptr)->KeepChunk();
  Stream* stream = Find(stream_id);
  if (stream == nullptr) return 0;
  chunk_stream_ = stream;
  stream->OnData(chunk);
  return 0;
}

int Connection::OnStreamClose(int32_t stream_id) {
  Stream* stream = Find(stream_id);
  if (stream == nullptr) return 0;
  if (chunk_stream_ == stream) chunk_stream_ = nullptr;
  if (headers_stream_ == stream) headers_stream_ = nullptr;
  nghttp2_session_set_stream_user_data(session_.get(), stream_id, nullptr);
  --stream_count_;
  --core_->stats.calls;
  stream->OnClosed(CancelReason::kClientCancelled);
  intrusive_ptr_release(static_cast<Call*>(stream));
  return 0;
}

void Connection::OnPing(const nghttp2_frame& frame) {
  if ((frame.hd.flags & NGHTTP2_FLAG_ACK) != 0) {
    const bool ours = std::equal(std::begin(kGoAwayPing), std::end(kGoAwayPing), frame.ping.opaque_data);
    if (draining_ && ours) return SendFinalGoAway();
    if (!std::exchange(ping_outstanding_, false) || draining_) return;
    core_->timers->Set(*this, last_read_ + Chrono(core_->options.ping_after_idle));
    return;
  }
  // Browsers and proxies do not know gRPC's rule for pings.
  if (http_ != nullptr || ping_policy_.OnPing(SinceEpoch(last_read_), stream_count_ > 0)) return;
  constexpr std::string_view kWhy = "too_many_pings";
  nghttp2_submit_goaway(session_.get(), NGHTTP2_FLAG_NONE,
                        nghttp2_session_get_last_proc_stream_id(session_.get()), NGHTTP2_ENHANCE_YOUR_CALM,
                        reinterpret_cast<const uint8_t*>(kWhy.data()), kWhy.size());
  broken_ = true;
}

// --- Writing ---

void Connection::FlushSoon() {
  if (dirty_ || closed_) return;
  dirty_ = true;
  core_->FlushSoon(shared_from_this());
}

bool Connection::output_full() const { return core_->write_buffer.size() >= kWriteBytes; }

// Moves output of the session into the empty write buffer. False: the session is broken.
bool Connection::Fill() {
  std::string& out = core_->write_buffer;
  ssize_t size = 0;
  while (out.size() < kWriteBytes) {
    const uint8_t* bytes = nullptr;
    size = nghttp2_session_mem_send(session_.get(), &bytes);
    if (size <= 0) break;
    out.append(reinterpret_cast<const char*>(bytes), static_cast<size_t>(size));
  }
  core_->stats.bytes_sent += out.size();
  return size >= 0;
}

// Always takes the whole frame, because other sessions overwrite `frame_header`.
int Connection::OnSendData(Stream& stream, const uint8_t* frame_header, size_t length) {
  constexpr size_t kHttp2FrameHeaderBytes = 9;
  core_->write_buffer.append(reinterpret_cast<const char*>(frame_header), kHttp2FrameHeaderBytes);
  stream.MoveOutput(length, &core_->write_buffer);
  return 0;
}

int Connection::OnFrameSent(const nghttp2_frame& frame) {
  // nghttp2 tells of the client's errors only by what it sends because of them.
  if (frame.hd.type == NGHTTP2_GOAWAY && frame.goaway.error_code != NGHTTP2_NO_ERROR) broken_ = true;
  if (frame.hd.type != NGHTTP2_HEADERS && frame.hd.type != NGHTTP2_DATA) return 0;
  ping_policy_.OnSent();
  if ((frame.hd.flags & NGHTTP2_FLAG_END_STREAM) == 0) return 0;
  Stream* stream = Find(frame.hd.stream_id);
  if (stream != nullptr && !stream->remote_ended()) stream->OnAnsweredEarly();
  return 0;
}

void Connection::Flush() {
  dirty_ = false;
  if (closed_ || session_ == nullptr) return;
  std::string& out = core_->write_buffer;
  for (int writes = 0; unwritten_.empty(); ++writes) {
    if (writes == kWritesPerFlush) {
      FlushSoon();
      break;
    }
    out.clear();
    if (!Fill()) return Close(CancelReason::kConnectionLost);
    if (broken_) return Break();
    if (out.empty()) break;
    const bool more = out.size() >= kWriteBytes;
    Write(out);
    if (closed_) return;
    if (!more) break;
  }
  if (out.capacity() > kKeepWriteBufferBytes) FreeString(&out);
  NotifyWritable();
  CloseIfDone();
}

void Connection::Write(std::string_view bytes) {
  boost::system::error_code error;
  size_t written = socket_.write_some(boost::asio::buffer(bytes.data(), bytes.size()), error);
  if (error == boost::asio::error::would_block || error == boost::asio::error::interrupted) {
    written = 0;
  } else if (error) {
    return Close(CancelReason::kConnectionLost);
  }
  if (written == bytes.size()) return;
  unwritten_.append(bytes.substr(written));
  if (std::exchange(waiting_writable_, true)) return;
  socket_.async_wait(
      boost::asio::ip::tcp::socket::wait_write,
      [self = shared_from_this()](const boost::system::error_code& e) { self->OnWritable(e); });
}

void Connection::OnWritable(const boost::system::error_code& error) {
  waiting_writable_ = false;
  if (closed_) return;
  if (error) return Close(CancelReason::kConnectionLost);
  const std::string rest = std::exchange(unwritten_, std::string());
  Write(rest);
  if (closed_ || !unwritten_.empty()) return;
  if (lingering_) return Linger();
  FlushSoon();
}

void Connection::AddQueued(ptrdiff_t bytes, bool of_stream) {
  queued_bytes_ += bytes;
  if (of_stream) of_streams_bytes_ += bytes;
  core_->stats.queued_bytes += bytes;
}

void Connection::AddReceived(ptrdiff_t bytes) {
  received_bytes_ += bytes;
  core_->stats.received_bytes += bytes;
}

void Connection::WaitForWritable(const Stream& stream) {
  if (!stream.blocked_hook.is_linked()) blocked_.push_back(const_cast<Stream&>(stream));
}

bool Connection::streams_have_room(size_t high_water_bytes) const {
  return of_streams_bytes_ < high_water_bytes &&
         queued_bytes_ < core_->options.max_connection_queued_bytes / 2;  // well below where calls fail
}

bool Connection::takes_more() const {
  // Very many calls may ask in one turn, before any of it is written: what they all send must not take the
  // connection to where calls fail.
  return queued_bytes_ < core_->options.max_connection_queued_bytes / 4 && unwritten_.empty() &&
         nghttp2_session_get_remote_window_size(session_.get()) > 0;
}

bool Connection::BeginLargeAnswer() {
  if (core_->stats.queued_bytes >= core_->options.total_high_water_bytes) {
    // An answer that waits only for its own window holds no other call up. A proxy's other clients may read.
    const bool is_sending = !unwritten_.empty() || nghttp2_session_want_write(session_.get()) != 0 ||
                            nghttp2_session_get_remote_window_size(session_.get()) <= 0;
    if (large_answers_ > 0 || (queued_bytes_ > of_streams_bytes_ && is_sending)) return false;
  }
  ++large_answers_;
  return true;
}

bool Connection::below_low_water(const Stream& stream) const {
  if (stream.queued_bytes() == 0 && takes_more()) return true;
  return stream.queued_bytes() <= core_->options.stream_high_water_bytes / 2 &&
         streams_have_room(core_->options.connection_high_water_bytes / 2);
}

void Connection::NotifyWritable() {
  if (blocked_.empty()) return;
  BlockedList waiting;
  waiting.swap(blocked_);
  while (!waiting.empty()) {
    Stream& stream = waiting.front();
    waiting.pop_front();
    if (below_low_water(stream)) {
      const boost::intrusive_ptr<Stream> held(&stream);
      stream.OnWritable();
    } else {
      blocked_.push_back(stream);
    }
  }
}

// --- The end ---

void Connection::OnTimer() {
  const Time now = std::chrono::steady_clock::now();
  if (!handshake_done_ || lingering_ || close_after_flush_) return Close(CancelReason::kConnectionLost);
  if (draining_) return SendFinalGoAway();
  const ServerOptions& options = core_->options;
  if (ping_outstanding_ && last_read_ < ping_sent_) return Close(CancelReason::kConnectionLost);
  ping_outstanding_ = false;
  if (now - last_read_ < Chrono(options.ping_after_idle)) {
    core_->timers->Set(*this, last_read_ + Chrono(options.ping_after_idle));
    return;
  }
  Ping(now);
}

bool Connection::CheckPeer() {
  // cairn's libraries send a ping of their own every 8 seconds.
  constexpr std::chrono::seconds kSilentAfter{10}, kOverdueAfter{3};
  if (!handshake_done_ || lingering_ || close_after_flush_ || draining_) return true;
  const Time now = std::chrono::steady_clock::now();
  if (!ping_outstanding_ && now - last_read_ >= kSilentAfter) Ping(now);
  return !ping_outstanding_ || last_read_ >= ping_sent_ || now - ping_sent_ < kOverdueAfter;
}

void Connection::Ping(Time now) {
  ping_outstanding_ = true;
  ping_sent_ = now;
  nghttp2_submit_ping(session_.get(), NGHTTP2_FLAG_NONE, nullptr);
  core_->timers->Set(*this, now + Chrono(core_->options.ping_timeout));
  FlushSoon();
}

void Connection::Drain() {
  if (draining_ || closed_) return;
  draining_ = true;
  if (session_ == nullptr) return Close(CancelReason::kShutdown);
  // First "no new streams, please", and only when requests on their way have come the number of the last one
  // served.
  nghttp2_submit_shutdown_notice(session_.get());
  nghttp2_submit_ping(session_.get(), NGHTTP2_FLAG_NONE, kGoAwayPing);
  if (handshake_done_) core_->timers->Set(*this, std::chrono::steady_clock::now() + kGoAwayWait);
  FlushSoon();
}

void Connection::SendFinalGoAway() {
  if (std::exchange(final_goaway_sent_, true)) return;
  nghttp2_submit_goaway(session_.get(), NGHTTP2_FLAG_NONE,
                        nghttp2_session_get_last_proc_stream_id(session_.get()), NGHTTP2_NO_ERROR, nullptr,
                        0);
  FlushSoon();
  if (!core_->stopping) return;
  for (auto next = streams_.begin(); next != streams_.end();) (next++)->OnServerStops();
}

bool Connection::AdmitsAsGuest(int32_t stream_id, bool needs_place) {
  if (is_turned_away_) return false;
  if (!needs_place || (!close_after_flush_ && core_->places.Claim(*this))) return true;
  TurnAwayFrom(stream_id);
  return false;
}

void Connection::SendElsewhere(int32_t stream_id) {
  if (is_turned_away_) return;
  core_->places.FailNextConnectionOf(*this);
  TurnAwayFrom(stream_id);
}

// gRPC's libraries repeat even a write if a GOAWAY says that the server has not seen it.
void Connection::TurnAwayFrom(int32_t stream_id) {
  is_turned_away_ = draining_ = final_goaway_sent_ = true;
  last_served_stream_ = std::max({stream_id - 2, last_served_stream_, last_http_stream_});
  nghttp2_submit_goaway(session_.get(), NGHTTP2_FLAG_NONE, last_served_stream_, NGHTTP2_NO_ERROR, nullptr, 0);
  FlushSoon();
}

void Connection::Cut(std::string_view why) {
  if (closed_) return;
  if (session_ == nullptr) return Close(CancelReason::kShutdown);
  SendFinalGoAway();
  for (auto next = streams_.begin(); next != streams_.end();) {
    Stream& stream = *next++;
    stream.Fail(CancelReason::kShutdown, GrpcCode::kUnavailable, why);
  }
  close_after_flush_ = true;
  core_->timers->Set(*this, std::chrono::steady_clock::now() + kLinger);
  FlushSoon();
}

void Connection::RecheckCalls() {
  for (Stream& stream : streams_) stream.Recheck();
}

void Connection::CloseIfDone() {
  if (closed_ || lingering_ || !unwritten_.empty()) return;
  const bool ended =
      nghttp2_session_want_read(session_.get()) == 0 && nghttp2_session_want_write(session_.get()) == 0;
  const bool drained = final_goaway_sent_ && stream_count_ == 0;
  if (close_after_flush_ || ended || drained) Linger();
}

void Connection::Break() {
  EndCalls(CancelReason::kConnectionLost);
  session_.reset();
  lingering_ = true;
  if (unwritten_.empty()) {
    Write(core_->write_buffer);
  } else {
    unwritten_.append(core_->write_buffer);
  }
  if (!closed_) Linger();
}

void Connection::EndCalls(CancelReason reason) {
  while (!streams_.empty()) {
    Stream& stream = streams_.front();
    --stream_count_;
    --core_->stats.calls;
    stream.OnClosed(reason);
    intrusive_ptr_release(static_cast<Call*>(&stream));
  }
}

void Connection::Linger() {
  lingering_ = true;
  if (unwritten_.empty()) socket_.shutdown_send();
  core_->timers->Set(*this, std::chrono::steady_clock::now() + kLinger);
}

void Connection::Close(CancelReason reason) {
  if (std::exchange(closed_, true)) return;
  const std::shared_ptr<Connection> self = shared_from_this();
  core_->timers->Cancel(*this);
  EndCalls(reason);
  session_.reset();
  socket_.close();
  FreeString(&unwritten_);
  if (const auto http = std::exchange(http_, nullptr)) http->OnClosed();
  core_->OnConnectionClosed(*this);
}

}  // namespace cairn::rpc
