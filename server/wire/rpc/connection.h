// One client connection: the socket, its HTTP/2 session and the streams on it. Internal to server/wire/rpc.
//
// A connection sniffs the first bytes (HTTP/2 or HTTP/1), then speaks HTTP/2, may be drained by GOAWAY, and
// lingers for a moment after its own end so that the last frames reach the client before the socket is
// closed.
//
// Thread safety: none; the loop's thread.
// Lifetime:      shared by the server core and the waits it has running.
// Invariants:    the session is destroyed only outside of its own callbacks; while bytes wait for the socket
//                no more are taken from the session (but its last words), so that all that waits for a slow
//                client waits in its streams, counted.
#ifndef CAIRN_SERVER_WIRE_RPC_CONNECTION_H_
#define CAIRN_SERVER_WIRE_RPC_CONNECTION_H_

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>

#include "boost/asio/ip/tcp.hpp"
#include "boost/intrusive/list.hpp"
#include "common/timer_queue.h"
#include "server/wire/rpc/early_fields.h"
#include "server/wire/rpc/http_service.h"
#include "server/wire/rpc/keepalive.h"
#include "server/wire/rpc/nghttp2.h"
#include "server/wire/rpc/server_core.h"
#include "server/wire/rpc/stream.h"
#include "server/wire/socket/socket.h"

namespace cairn::rpc {

class Connection final : public std::enable_shared_from_this<Connection>,
                         private TimerEntry,
                         private HttpLink {
 public:
  Connection(std::shared_ptr<ServerCore> core, wire::Socket socket);
  ~Connection();

  void Start();
  // Follows Start() for a connection from a port of the HTTP service.
  void ServeOnlyHttp(std::string_view read_so_far);
  // Writes what the session has to say, as far as the socket takes it.
  void Flush();
  // Tells the client to go elsewhere, and ends once its calls have.
  void Drain() override;
  // Ends all calls with UNAVAILABLE, then the connection.
  void Cut(std::string_view why = kShuttingDown);
  // At once. Not from within a callback of the session.
  void Close(CancelReason reason);
  void RecheckCalls();

  // --- For Places ---
  bool has_place() const { return has_place_; }
  void set_has_place(bool has_place) { has_place_ = has_place; }
  Time last_read() const { return last_read_; }

  // --- For streams ---
  ServerCore& core() { return *core_; }
  nghttp2_session* session() { return session_.get(); }
  const std::shared_ptr<const std::string>& peer() const { return peer_; }
  EarlyFields& early_fields() { return early_fields_; }
  Origin& origin() { return origin_; }
  void FlushSoon();
  // As Call::CheckPeer.
  bool CheckPeer();
  // True if the client has closed the connection, and the bytes that are being read are old.
  bool is_abandoned() const { return is_abandoned_; }
  // For a connection without a place. Returns false if this stream and all later ones are turned away.
  bool AdmitsAsGuest(int32_t stream_id, bool needs_place);
  // Tells the client that this stream has not been served, and that it should use another server.
  void SendElsewhere(int32_t stream_id);
  bool is_turned_away(int32_t stream_id) const { return is_turned_away_ && stream_id > last_served_stream_; }
  void OnStarted(int32_t stream_id) { last_served_stream_ = std::max(last_served_stream_, stream_id); }
  // Returns null if the HTTP service refuses this connection.
  std::shared_ptr<HttpLinkHandler> BeginHttpCall(int32_t stream_id);
  void EndHttpCall();
  void AddQueued(ptrdiff_t bytes, bool of_stream);
  void AddReceived(ptrdiff_t bytes);
  size_t queued_bytes() const { return queued_bytes_; }
  size_t calls() const { return stream_count_; }
  size_t received_bytes() const { return received_bytes_; }
  // Whether its streams together may queue more. Answers of unary calls do not count: they are there, and
  // holding streams up makes them no fewer.
  bool streams_have_room(size_t high_water_bytes) const;
  // Whether the client takes more on this connection: what waits then waits for its calls alone.
  bool takes_more() const;
  // As Call::ReserveLargeAnswer(). EndLargeAnswer() follows a success, when the answer is queued or dropped.
  bool BeginLargeAnswer();
  void EndLargeAnswer() { --large_answers_; }
  // Have `stream` told when it is writable again.
  void WaitForWritable(const Stream& stream);

  // --- Called by the session. Non-zero is one of nghttp2's errors. ---
  int OnBeginHeaders(const nghttp2_frame& frame);
  int OnHeader(std::string_view name, std::string_view value);
  int OnFrame(const nghttp2_frame& frame);
  int OnDataChunk(int32_t stream_id, std::string_view chunk);
  int OnFrameSent(const nghttp2_frame& frame);
  int OnStreamClose(int32_t stream_id);
  int OnSendData(Stream& stream, const uint8_t* frame_header, size_t length);
  bool output_full() const;

 private:
  using StreamList =
      boost::intrusive::list<Stream,
                             boost::intrusive::member_hook<Stream, ListHook, &Stream::connection_hook>,
                             boost::intrusive::constant_time_size<false>>;
  using BlockedList =
      boost::intrusive::list<Stream, boost::intrusive::member_hook<Stream, ListHook, &Stream::blocked_hook>,
                             boost::intrusive::constant_time_size<false>>;

  wire::Socket& socket() override { return socket_; }
  bool has_unsent_bytes() const override { return !unwritten_.empty(); }
  void Release() override;
  // True if a gRPC call is open, or if the last request was one.
  bool ServesGrpc() const;

  void OnTimer() override;
  void Ping(Time now);
  void WaitReadable();
  void OnReadable(const boost::system::error_code& error);
  void OnBytes(std::string_view bytes);
  void Sniff(std::string_view bytes);
  void OpenSession();
  void HandOver();
  void Receive(std::string_view bytes);
  void Write(std::string_view bytes);
  void OnWritable(const boost::system::error_code& error);
  void NotifyWritable();
  bool Fill();
  void OnPing(const nghttp2_frame& frame);
  void SendFinalGoAway();
  void TurnAwayFrom(int32_t stream_id);
  // The client broke the protocol: its calls end now. What stands in the write buffer, the GOAWAY that says
  // why last, goes out, and nothing else.
  void Break();
  void EndCalls(CancelReason reason);
  void Linger();
  void CloseIfDone();
  Stream* Find(int32_t stream_id);
  bool below_low_water(const Stream& stream) const;

  const std::shared_ptr<ServerCore> core_;
  wire::Socket socket_;
  Origin origin_;
  std::shared_ptr<const std::string> peer_;
  SessionPtr session_;     // null while sniffing, and when closed
  std::string sniffed_;    // a part of the preface
  std::string unwritten_;  // taken from the session, not yet by the socket

  StreamList streams_;  // each holds one reference
  size_t stream_count_ = 0;
  BlockedList blocked_;
  Stream* chunk_stream_ = nullptr;  // was fed a part of the bytes being received and has not copied it
  // The header blocks of one connection never overlap.
  Stream* headers_stream_ = nullptr;  // receives the current block
  EarlyFields early_fields_;
  size_t queued_bytes_ = 0;
  size_t of_streams_bytes_ = 0;  // of them
  size_t received_bytes_ = 0;
  size_t large_answers_ = 0;  // that handlers are working on

  std::shared_ptr<HttpLinkHandler> http_;  // set while the HTTP service counts this connection
  size_t http_streams_ = 0;                // of stream_count_
  int32_t last_http_stream_ = 0;
  int32_t last_served_stream_ = 0;
  bool serves_only_http_ = false;

  PingPolicy ping_policy_;
  Time last_read_;
  Time ping_sent_{};
  bool ping_outstanding_ = false;

  bool has_place_ = false;
  bool is_abandoned_ = false;
  bool is_turned_away_ = false;
  bool handshake_done_ = false;
  bool dirty_ = false;
  bool draining_ = false;
  bool final_goaway_sent_ = false;
  bool broken_ = false;  // the session has said, or will say, a GOAWAY with an error; Break follows
  bool close_after_flush_ = false;
  bool lingering_ = false;
  bool waiting_writable_ = false;
  bool closed_ = false;
};

}  // namespace cairn::rpc

#endif  // CAIRN_SERVER_WIRE_RPC_CONNECTION_H_
