// One HTTP/1.1 connection: parsing, keep-alive, pipelining and chunks. Internal to server/wire/http.
//
// Thread safety: the loop's thread.
// Lifetime:      the server's list and Asio's pending operations share it.
#ifndef CAIRN_SERVER_WIRE_HTTP_HTTP1_CONNECTION_H_
#define CAIRN_SERVER_WIRE_HTTP_HTTP1_CONNECTION_H_

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "boost/beast/core/flat_buffer.hpp"
#include "boost/beast/http/parser.hpp"
#include "boost/beast/http/string_body.hpp"
#include "server/wire/http/http_core.h"
#include "server/wire/http/http_exchange.h"

namespace cairn::server {

class Http1Connection final : public HttpExchange, public HttpConnection {
 public:
  Http1Connection(std::shared_ptr<HttpCore> shared, wire::Socket socket, std::string_view read_so_far);

  // Adds the connection to the server.
  void Start();

  bool serving() const override { return is_serving(); }
  void Close() override { Abort(); }
  void Stop() override { is_serving() ? StopWaiting() : Abort(); }
  void Recheck() override { RecheckCaller(); }

 private:
  using ErrorCode = boost::system::error_code;
  using Parser = boost::beast::http::request_parser<boost::beast::http::string_body>;

  std::shared_ptr<Http1Connection> Self() {
    return std::static_pointer_cast<Http1Connection>(shared_from_this());
  }

  HttpPeer& peer() override { return peer_; }
  void WriteAnswer(HttpResponse answer) override;
  void WriteStreamHead(const HttpResponse& head) override;
  void WritePart(std::string part) override;
  void WriteStreamEnd() override;
  size_t held_bytes() const override { return writing_.size() + waiting_.size(); }
  void WatchClient() override;
  bool ClientHasLeft() override;
  void CloseAfterAnswer() override { keep_alive_ = false; }
  void OnAbort() override;

  // --- Reading ---
  void WaitForRequest();
  void ReadHeader();
  void OnHeader();
  void ReadBody();
  void OnRequest();
  void OnReadError(const ErrorCode& error);
  // Returns false unless the connection has opened with HTTP/2's preface.
  bool HandOverToHttp2();
  void OnClientByte(const ErrorCode& error, size_t bytes);

  // --- Writing ---
  // `framing` is the header line that says where the body ends, or empty.
  std::string HeadOf(const HttpResponse& answer, std::string_view framing) const;
  void OnAnswered();
  void WriteStream();
  void WriteSome();
  void OnStreamWritten(const ErrorCode& error, size_t bytes);
  void ReadNext();
  void Drain();

  wire::Socket socket_;
  HttpPeer peer_;
  HttpCore::Connections::iterator place_;
  boost::beast::flat_buffer buffer_;  // read and not parsed yet: the next requests of a pipeline
  std::optional<Parser> parser_;
  bool is_first_request_ = true;
  bool watching_ = false;   // A read of WatchClient() is under way.
  bool read_next_ = false;  // ReadNext() follows that read.

  // --- The current request ---
  unsigned version_ = 11;
  bool keep_alive_ = false;

  // --- Its stream ---
  std::string writing_;
  size_t written_ = 0;   // of writing_
  std::string waiting_;  // follows writing_
  bool has_last_part_ = false;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_WIRE_HTTP_HTTP1_CONNECTION_H_
