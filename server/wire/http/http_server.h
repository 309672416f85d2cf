// Serves a router over HTTP/1.1 and HTTP/2, on its own ports (Listen) and on a gRPC server's ports (ServeOn).
// Both versions share the limits below.
//
// An HTTP/1.1 connection serves one request at a time: the next request of a pipeline is read when the client
// has taken the previous answer. An HTTP/2 connection serves many requests at once, beside gRPC calls.
//
// Thread safety: none; the thread that runs the io_context.
// Lifetime:      replies may be used after the server is gone: they are dropped. The io_context outlives it.
#ifndef CAIRN_SERVER_WIRE_HTTP_HTTP_SERVER_H_
#define CAIRN_SERVER_WIRE_HTTP_HTTP_SERVER_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "boost/asio/io_context.hpp"
#include "boost/asio/ip/tcp.hpp"
#include "server/access/gate.h"
#include "server/wire/http/browser_guard.h"
#include "server/wire/http/http_router.h"
#include "server/wire/rpc/tcp_listener.h"

namespace cairn::rpc {
class Server;
}  // namespace cairn::rpc

namespace cairn::server {

class HttpCore;

struct HttpServerOptions {
  size_t max_header_bytes = 64 << 10;  // Beast cannot store a longer field
  // Of bodies being read, answers and streams that clients have not taken yet, what is beyond
  // kFreeBytes for each. Above it requests and answers that need more are refused with 503, streams cut.
  size_t max_buffered_bytes = 256 << 20;
  static constexpr size_t kFreeBytes = 64 << 10;
  // A stream whose client has not taken so much is told to wait (HttpStream::Send).
  size_t stream_high_water_bytes = 128 << 10;
  // One more closes the one that has been idle the longest; if none is idle, the new one.
  // It also limits the HTTP/2 requests that are open beside another one of their connection.
  size_t max_connections = 5'000;
  // Requests that wait for a change, and streams: one more is answered with 503, or ends. Less than all
  // connections, or those who wait would keep out who asks whether the member is healthy.
  size_t max_waiting = 4'000;
  // Between requests. Clients must give up first (Go's do after 90 s), or a request can meet the close.
  absl::Duration idle_timeout = absl::Minutes(5);
  // A silent event stream gets a comment line this often, because proxies close silent connections.
  absl::Duration event_comment_interval = absl::Seconds(15);
  absl::Duration request_timeout = absl::Seconds(10);  // from a request's first byte to its last
  // For the client to take an answer; of a stream, any part of it.
  absl::Duration answer_timeout = absl::Seconds(30);
  bool serves_http2 = true;
};

struct HttpStats {
  size_t connections = 0;
  size_t streams = 0;         // under way
  size_t waiting = 0;         // as max_waiting counts
  size_t buffered_bytes = 0;  // as max_buffered_bytes counts
  uint64_t connections_taken = 0;
  uint64_t requests = 0;            // that were well formed
  uint64_t requests_malformed = 0;  // refused before their end
  // By the status' first digit; streams when they begin.
  std::array<uint64_t, 6> answers{};
};

class HttpServer {
 public:
  HttpServer(boost::asio::io_context& loop, const HttpServerOptions& options, HttpRouter router);
  ~HttpServer();
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;

  // Returns the port (of use when `port` is 0). May be called for several addresses.
  absl::StatusOr<uint16_t> Listen(const std::string& address, uint16_t port,
                                  rpc::TcpListener::OnTurnedAway on_turned_away = nullptr,
                                  wire::PortTls tls = {});
  // Serves the HTTP/1.1 connections of `grpc`, and its HTTP/2 requests that are not gRPC calls.
  void ServeOn(rpc::Server& grpc);

  // The gate must outlive the server. Without a gate, every request is served as anonymous.
  void SetGate(Gate* gate, BrowserGuard browsers);
  // Ends the requests and streams that the gate no longer allows.
  void RecheckRequests();
  const HttpRouter& router() const;
  // Told when a limit has cost a client its connection, its request or its stream: `what` says so, and what
  // to do, for the log. Called from within anything, so it only takes note.
  using OnLimit = std::function<void(std::string_view what)>;
  void SetOnLimit(OnLimit on_limit);
  // A connection, and what has been read of it.
  void Take(wire::Socket socket, std::string read_so_far);
  // Stops listening, closes what is idle, ends streams and replies that wait for a change (503); requests
  // under way are answered, and their connections closed behind that, or after `grace`. Then `done` is
  // called, once, with all connections closed.
  void Stop(absl::Duration grace, absl::AnyInvocable<void()> done);

  HttpStats stats() const;

 private:
  std::shared_ptr<HttpCore> core_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_WIRE_HTTP_HTTP_SERVER_H_
