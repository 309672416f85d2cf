// The agent's HTTP endpoint: for programs of this machine, on loopback. Each request is answered at once.
// It refuses what a web page makes a browser send.
//
// Thread safety: the thread that runs the io_context.
// Limits:        64 connections (one more closes the one that has been idle the longest), 8 KiB of request
//                headers, 32 KiB of body, half a minute for a request and between two.
#ifndef CAIRN_CLIENT_AGENT_API_LOCAL_HTTP_H_
#define CAIRN_CLIENT_AGENT_API_LOCAL_HTTP_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "boost/asio/io_context.hpp"
#include "boost/asio/ip/tcp.hpp"

namespace cairn::agent {

class HttpServer;

struct LocalRequest {
  std::string method;
  std::string target;  // path and query, as sent
  std::string body;
};

struct LocalAnswer {
  unsigned status = 200;
  std::string json;         // or what `type` says, without the last line break
  std::string source = "";  // for the header X-Cairn-Source
  const char* type = "application/json";
};

class LocalHttp {
 public:
  using Handler = std::function<LocalAnswer(const LocalRequest&)>;
  enum class Methods : uint8_t { kOnlyGet, kAll };

  // Port 0: a free one. UNAVAILABLE: the port cannot be had.
  static absl::StatusOr<std::unique_ptr<LocalHttp>> Listen(boost::asio::io_context& io,
                                                           const std::string& host, uint16_t port,
                                                           Methods methods, Handler handler);
  // Connections end.
  ~LocalHttp();

  uint16_t port() const;

 private:
  explicit LocalHttp(std::unique_ptr<HttpServer> server);

  const std::unique_ptr<HttpServer> server_;
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_API_LOCAL_HTTP_H_
