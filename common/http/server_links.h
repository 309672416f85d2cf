// Sends HTTP requests to one of several servers, and keeps the connections to the one in use. Its owner
// chooses the server.
//
// Thread safety: the executor's thread. The object must outlive its coroutines.
#ifndef CAIRN_COMMON_HTTP_SERVER_LINKS_H_
#define CAIRN_COMMON_HTTP_SERVER_LINKS_H_

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/http/client_connection.h"

namespace cairn {

// One request to a server, and its outcome.
struct ServerCall {
  void Cancel() {
    is_cancelled = true;
    if (connection != nullptr) connection->Cancel();
  }

  std::string method, target;
  std::string headers = {};  // whole lines, without Host and Content-Length
  std::string body = {};
  absl::Duration time_limit = absl::Seconds(60);
  // If it is set, a new connection has this time, and `time_limit` begins after it.
  std::optional<absl::Duration> connect_limit = std::nullopt;

  HttpAnswer answer = {};  // Its status is 0 after a failure.
  std::string problem = {};
  boost::asio::ip::address local_address = {};
  std::optional<ClientConnection::Step> failed_at = std::nullopt;
  bool was_sent = false;         // at least in part
  bool met_closed_link = false;  // A kept connection has failed within the time limit.
  bool is_cancelled = false;
  ClientConnection* connection = nullptr;  // while it runs
};

class ServerLinks {
 public:
  using Tls = std::shared_ptr<boost::asio::ssl::context>;

  // `names` is borrowed. A connection that has been idle for `longest_idle` is not used again.
  ServerLinks(boost::asio::any_io_executor executor, server::NameLookups& names,
              std::vector<server::CheckUrl> servers, std::chrono::seconds longest_idle);
  ~ServerLinks();

  // `tls` may be null for a server without TLS.
  boost::asio::awaitable<void> Send(size_t server, ServerCall& call, Tls tls);

  // Only the connections to this server are kept.
  void Use(size_t server);
  size_t in_use() const { return in_use_; }
  void CloseIdle();
  // New connections come from this address, and only go to addresses of its family.
  void SetSource(std::optional<boost::asio::ip::address> source) { source_ = std::move(source); }
  const std::vector<server::CheckUrl>& servers() const { return servers_; }

 private:
  struct Link;

  std::unique_ptr<Link> TakeIdle(const Tls& tls);
  boost::asio::awaitable<bool> Connect(Link& link, const server::CheckUrl& url) const;

  const boost::asio::any_io_executor executor_;
  server::NameLookups& names_;
  const std::vector<server::CheckUrl> servers_;
  const std::chrono::seconds longest_idle_;
  size_t in_use_ = 0;
  std::optional<boost::asio::ip::address> source_;
  std::vector<std::unique_ptr<Link>> idle_;
};

}  // namespace cairn

#endif  // CAIRN_COMMON_HTTP_SERVER_LINKS_H_
