// One connection of an HttpServer, and what all of them share. Internal to server/wire/http.
//
// Thread safety: none; the loop's thread.
// Lifetime:      shared by the server's list and whatever Asio still holds; closed once.
#ifndef CAIRN_SERVER_WIRE_HTTP_HTTP_CONNECTION_H_
#define CAIRN_SERVER_WIRE_HTTP_HTTP_CONNECTION_H_

#include <array>
#include <chrono>
#include <ctime>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "boost/asio/io_context.hpp"
#include "boost/asio/ip/tcp.hpp"
#include "boost/beast/core/flat_buffer.hpp"
#include "boost/beast/http/parser.hpp"
#include "boost/beast/http/string_body.hpp"
#include "common/timer_queue.h"
#include "server/wire/http/http_reply.h"
#include "server/wire/http/http_server.h"
#include "server/wire/rpc/tcp_listener.h"

namespace cairn::server {

class Http1Connection;

class HttpCore {
 public:
  HttpCore(boost::asio::io_context& loop, const HttpServerOptions& options, HttpRouter router)
      : loop(loop), options(options), router(std::move(router)), timers(std::make_shared<TimerQueue>(loop)) {}

  using Connections = std::list<std::shared_ptr<Http1Connection>>;

  void CloseAll();
  // When the last connection is gone after Stop.
  void TellIfStopped();
  // The value of the Date header, formatted once a second.
  const std::string& Date();
  void TellLimit(std::string_view what) const {
    if (on_limit) on_limit(what);
  }

  boost::asio::io_context& loop;
  const HttpServerOptions options;
  const HttpRouter router;
  const std::shared_ptr<TimerQueue> timers;
  std::vector<std::unique_ptr<rpc::TcpListener>> listeners;
  Connections connections;  // the one without a sign of life for longest first
  HttpStats stats;
  HttpServer::OnLimit on_limit;
  Gate* gate = nullptr;
  BrowserGuard browsers;
  bool stopping = false;
  absl::AnyInvocable<void()> stopped;  // while somebody waits for it
  struct GraceTimer final : TimerEntry {
    explicit GraceTimer(HttpCore& core) : core(core) {}
    void OnTimer() override { core.CloseAll(); }
    HttpCore& core;
  };
  GraceTimer grace_timer{*this};
  std::array<char, 64 << 10> scratch;  // for bytes that nobody wants

 private:
  std::time_t date_second_ = 0;
  std::string date_;
};

class Http1Connection final : public std::enable_shared_from_this<Http1Connection>, private TimerEntry {
 public:
  Http1Connection(std::shared_ptr<HttpCore> core, wire::Socket socket, std::string_view read_so_far);

  void Start(HttpCore::Connections::iterator place);
  bool serving() const { return serving_; }
  // Tells who waits for it. Afterwards nothing of it is called any more.
  void Close();
  // The server stops: nothing to serve, a reply that is held and a stream end.
  void Stop();
  // Ends the request or the stream if the gate no longer allows it.
  void Recheck();

  // --- For the replies of request number `request`; of an older one they do nothing ---
  void Answer(uint64_t request, HttpResponse answer);
  void BeginStream(uint64_t request, HttpResponse head);
  bool SendPart(uint64_t request, std::string part);
  void EndStream(uint64_t request);
  void WhenGone(uint64_t request, HttpResponder::Callback gone);
  void WhenWritable(uint64_t request, HttpResponder::Callback writable);

 private:
  using ErrorCode = boost::system::error_code;
  using Parser = boost::beast::http::request_parser<boost::beast::http::string_body>;

  void OnTimer() override;
  void SetLimit(absl::Duration limit);

  // --- Reading ---
  void WaitForRequest();
  void ReadHeader();
  void OnHeader();
  void ReadBody();
  void Serve();
  void Admit(HttpRequest request, const Route& route, bool prepared);
  // Answers with the refusal that the request has met below its handler, if there is one.
  bool EndIfRefused();
  void Refuse(const ErrorCode& error);
  void RefuseLargeBody();
  void Refuse(int status, const std::string& what);
  // While a reply is held or a stream runs: a client that goes is noticed.
  void WatchClient();
  void OnClientByte(const ErrorCode& error, size_t bytes);
  bool ClientIsWatched() const { return static_cast<bool>(gone_) || streaming_; }
  // Ends a reply that is held, with 503, or a stream; its handler is told that the client is gone.
  void EndWaiting(const std::string& why);
  void EndWaiting(HttpResponse answer);
  void CountNoLonger();

  // --- Writing ---
  void Write(HttpResponse answer);
  void Count(int status);
  template <typename Response>
  void FillHead(const HttpResponse& answer, Response* out) const;
  template <typename Response>
  void WriteWhole(Response response);
  void OnAnswered();
  void WriteStream();
  void OnStreamEnded();
  void OnStreamWritten(const ErrorCode& error, size_t bytes);
  void ReadNext();
  void Drain();

  // The bytes that count in HttpCore::stats.buffered_bytes for this connection from now on. False: too many.
  bool Reserve(size_t bytes);

  const std::shared_ptr<HttpCore> core_;
  wire::Socket socket_;
  Origin origin_;
  const std::string peer_;
  HttpCore::Connections::iterator place_;
  boost::beast::flat_buffer buffer_;  // read and not parsed yet: the next requests of a pipeline
  std::optional<Parser> parser_;
  bool watching_ = false;   // a read of WatchClient's is under way
  bool read_next_ = false;  // once it has ended
  size_t reserved_ = 0;
  uint64_t request_ = 0;  // counts the requests

  // Of the request being answered.
  HttpRequest pending_;
  unsigned version_ = 11;
  bool keep_alive_ = false;
  bool head_ = false;
  bool serving_ = false;
  std::optional<Caller> caller_;  // set while a handler owes its answer, or feeds a stream
  bool from_script_ = false;      // The request comes from a page's script.
  HttpResponder::Callback gone_;
  bool waits_ = false;  // counts in HttpCore::stats.waiting

  // Of its stream.
  bool streaming_ = false;
  bool sends_events_ = false;  // text/event-stream
  bool ended_ = false;
  bool blocked_ = false;  // Send has said so
  bool cut_ = false;      // there was no room for what was sent: to be closed
  HttpResponder::Callback writable_;
  std::string waiting_;  // behind what is being written
  std::string writing_;
  size_t written_ = 0;  // of writing_

  size_t drained_ = 0;
  std::chrono::steady_clock::time_point drain_until_;
  bool closed_ = false;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_WIRE_HTTP_HTTP_CONNECTION_H_
