// The interface between the gRPC server's HTTP/2 connections and the server of ordinary HTTP requests.
//
// A request is a gRPC call if its content type is gRPC's. The service gets all other requests.
//
// Thread safety: the loop's thread.
// Lifetime:      a handler may use its HttpCall or HttpLink until OnClosed(), Reset() or Release().
#ifndef CAIRN_SERVER_WIRE_RPC_HTTP_SERVICE_H_
#define CAIRN_SERVER_WIRE_RPC_HTTP_SERVICE_H_

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "server/wire/socket/socket.h"

namespace cairn::rpc {

class HttpCall;

struct HttpHead {
  std::string method = "POST";
  std::string target;
  std::vector<std::pair<std::string, std::string>> headers;  // ":authority" appears as "host".
  bool is_too_large = false;                                 // Some headers were dropped.
  bool has_body = false;                                     // The request continues after its headers.
};

// Receives the events of one request. No method of HttpCall causes an event before it returns.
class HttpCallHandler {
 public:
  virtual ~HttpCallHandler() = default;

  virtual void OnHead(HttpHead head) = 0;
  virtual void OnBody(std::string_view chunk) = 0;
  // Follows only if the head has `has_body`.
  virtual void OnBodyEnd() = 0;
  // The connection has taken some of the answer's body. The handler must not use the call from here.
  virtual void OnProgress() = 0;
  // The whole answer has left, and the client has not finished its request.
  virtual void OnAnsweredEarly() = 0;
  // The stream has ended normally, or the client has reset it, or the connection is lost.
  virtual void OnClosed() = 0;
};

// The service's view of one HTTP/2 connection.
class HttpLink {
 public:
  // Only for the connection's addresses and certificate.
  virtual wire::Socket& socket() = 0;
  // True while the socket has not taken the end of an answer.
  virtual bool has_unsent_bytes() const = 0;
  // Sends the client to another server. The connection ends after its last stream.
  virtual void Drain() = 0;
  // Drops the connection's handler, and ends the connection unless gRPC calls use it. A later HTTP request
  // gets a new handler.
  virtual void Release() = 0;

 protected:
  ~HttpLink() = default;
};

class HttpLinkHandler {
 public:
  virtual ~HttpLinkHandler() = default;

  // Returning null resets the stream with REFUSED_STREAM.
  virtual std::shared_ptr<HttpCallHandler> OnCall(HttpCall& call) = 0;
  // All calls of the connection have closed before.
  virtual void OnClosed() = 0;
};

class HttpService {
 public:
  virtual ~HttpService() = default;

  // HTTP/2 counts the name and the value of each field, plus 32 bytes.
  virtual size_t max_header_bytes() const = 0;
  // An unfinished header block stalls its whole connection, so the connection closes after this time.
  virtual absl::Duration header_timeout() const = 0;
  // Called for a connection's first HTTP request, or by Server::Take(). Returning null refuses the request,
  // or closes the taken connection.
  virtual std::shared_ptr<HttpLinkHandler> OnLink(HttpLink& link) = 0;
};

}  // namespace cairn::rpc

#endif  // CAIRN_SERVER_WIRE_RPC_HTTP_SERVICE_H_
