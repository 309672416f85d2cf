// Serves plain HTTP/1.1 to the programs of this machine, one request of a connection at a time.
//
// Thread safety: the executor's thread.
#ifndef CAIRN_CLIENT_AGENT_HTTP_HTTP_SERVER_H_
#define CAIRN_CLIENT_AGENT_HTTP_HTTP_SERVER_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "boost/beast/http/message.hpp"
#include "boost/beast/http/string_body.hpp"
#include "client/agent/shared/wakeup.h"
#include "common/browser_rules.h"
#include "common/http/client_connection.h"

namespace cairn::agent {

using ProgramRequest = boost::beast::http::request<boost::beast::http::string_body>;

// The results point into the request.
std::optional<std::string_view> HeaderOf(const ProgramRequest& request, const char* name);
BrowserHeaders BrowserHeadersOf(const ProgramRequest& request);

// The sender of a request.
class Program {
 public:
  virtual ~Program() = default;
  // For a request that waits long. `gone` runs if the program hangs up before the handler has returned.
  virtual void WatchForHangUp(std::function<void()> gone) = 0;
  virtual bool has_left() const = 0;
  // Looks at the connection now. A program that has only closed its sending half still gets its answer.
  virtual bool HasClosed() const = 0;
};

class HttpServer {
 public:
  enum class Fault : uint8_t { kMalformed, kLargeBody, kLargePost, kTooManyConnections };
  struct Options {
    // A further connection replaces the one that has been idle longest.
    size_t most_connections = 0;
    uint32_t most_head_bytes = 0;
    uint64_t most_body_bytes = 0;
    std::optional<std::chrono::seconds> time_for_request = std::nullopt;  // including the pause before it
    // Without an answer, the connection just ends.
    std::function<std::optional<HttpAnswer>(Fault fault, const std::string& cause)> refuse;
    std::function<Async<HttpAnswer>(ProgramRequest request, Program& program)> answer;
  };

  HttpServer(const boost::asio::any_io_executor& executor, Options options);
  // Ends all connections. A handler that is still waiting must never resume.
  ~HttpServer();

  // The error's message is only the system's reason. Port 0 takes a free one.
  absl::Status Listen(const std::string& host, uint16_t port);
  uint16_t port() const;
  size_t connections() const;

 private:
  class Connection;
  struct Core;

  const std::shared_ptr<Core> core_;  // Connections may outlive the server.
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_HTTP_HTTP_SERVER_H_
