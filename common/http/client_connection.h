// cairn's one HTTP client. It resolves a name, connects directly or through a proxy, starts TLS and sends a
// request. libcurl would do this too, but Debian's build needs Kerberos, which no static program can link.
//
//   ClientConnection connection(executor, names, absl::Seconds(5));
//   if (!co_await connection.Open(route)) co_return connection.Problem();
//   const HttpAnswer answer = co_await connection.Ask(request);
//
// Thread safety: the executor's thread. The connection must outlive its coroutines.
#ifndef CAIRN_COMMON_HTTP_CLIENT_CONNECTION_H_
#define CAIRN_COMMON_HTTP_CLIENT_CONNECTION_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "boost/asio/awaitable.hpp"
#include "boost/asio/ip/tcp.hpp"
#include "boost/asio/ssl/stream.hpp"
#include "boost/asio/steady_timer.hpp"
#include "common/http/headers.h"
#include "common/lifetime.h"
#include "common/name_lookups.h"
#include "common/names/check_url.h"

namespace cairn {

struct HttpAnswer {
  // As a health check.
  bool passes() const { return status / 100 == 2; }
  bool warns() const { return status == 429; }

  unsigned status = 0;  // 0 after a failure
  std::string reason, location, body;
  AnswerHeaders headers = {};  // only beside a body
};

class ClientConnection {
 public:
  using Endpoint = boost::asio::ip::tcp::endpoint;
  template <typename Result>
  using Async = boost::asio::awaitable<Result>;

  struct Route {
    server::Url url;
    // Required if `url` has TLS. The name is that of the certificate, and the default is the host.
    boost::asio::ssl::context* tls = nullptr;
    std::string tls_name = {};
    bool wants_http2 = false;
    // Judges each address before any connection to it. Null allows all.
    std::function<absl::Status(const Endpoint&)> check_address = nullptr;
    std::optional<server::CheckUrl> proxy = std::nullopt;
    // If set, a lookup has this time, and the connection's own time begins after it.
    std::optional<absl::Duration> lookup_limit = std::nullopt;
    // The connection comes from this address, if the machine has it and the destination is of its family.
    std::optional<boost::asio::ip::address> source = std::nullopt;
  };

  enum class Step : uint8_t { kResolve, kCheckAddress, kConnect, kTls, kWrite, kRead };
  struct Failure {
    Step step = Step::kResolve;
    boost::system::error_code error = {};
    std::string cause = {};
    bool is_at_proxy = false;
  };

  // For an owner that counts what its connections cost. Each hook may be null, and may call Cancel().
  struct Hooks {
    std::function<void(int descriptor)> on_socket;  // before it connects
    std::function<void()> on_tls;                   // before the handshake
  };

  // `time_limit` covers all calls together. `names` is borrowed.
  ClientConnection(const boost::asio::any_io_executor& executor, server::NameLookups& names,
                   absl::Duration time_limit);

  void set_hooks(Hooks hooks) { hooks_ = std::move(hooks); }

  // The time limit then grows by the time that a lookup has waited for a thread. It does not grow for a
  // lookup that has not begun within the limit.
  void ExcuseQueuedLookups() { excuses_queued_lookups_ = true; }

  // Call it again after a redirect. `route` must outlive the call.
  Async<bool> Open(const Route& route);
  // Reads at most `body_limit` bytes of body. With 0, it stops after the head.
  Async<HttpAnswer> Ask(std::string request, size_t body_limit = 0);
  // The status of the last answer, also if Ask() has failed in its body. 0 if it had no valid head.
  unsigned status_of_head() const { return status_of_head_; }
  // For other protocols. Read() appends to `bytes`.
  Async<bool> Write(std::string bytes);
  Async<bool> Read(std::string* bytes);
  // Ends the running call as the time limit would.
  void Cancel();
  // Replaces the time limit, for example for the next request on a connection that stays open.
  void StartClock(absl::Duration limit);
  // False if the other side has closed the connection, or has sent something that nobody has asked for.
  bool IsOpenAndQuiet();
  boost::asio::ip::address local_address() const;

  // These describe the last call that has failed.
  const Failure& failure() const { return failure_; }
  bool is_late() const { return is_late_; }
  // With ExcuseQueuedLookups(): true if the time ran out before the lookup had a thread.
  bool lookup_was_queued() const;
  std::string Problem() const;
  // Null if no name was looked up.
  const server::NameLookups::Lookup* lookup() const { return lookup_.get(); }

 private:
  void WaitForClock(std::chrono::nanoseconds time);
  void TakeWaitOfLookup();
  // Returns false.
  bool Fail(Step step, const boost::system::error_code& error, const std::string& cause = "");
  Async<std::vector<Endpoint>> Resolve(const server::Url& url, std::optional<absl::Duration> own_limit);
  Async<bool> Connect(std::vector<Endpoint> endpoints, const Route& route);
  Async<bool> OpenTunnel(const Route& route, const server::CheckUrl& proxy);
  Async<bool> StartTls(const Route& route);
  // Returns the result of AnswerHead, or an empty text after a failure.
  Async<std::string> ReadHead(bool for_check);

  server::NameLookups& names_;
  Hooks hooks_;
  const absl::Duration time_limit_;
  absl::Duration running_limit_;
  boost::asio::steady_timer clock_;
  boost::asio::steady_timer news_;  // A coroutine waits on it, and a callback cancels it.
  boost::asio::ip::tcp::socket socket_;
  std::unique_ptr<boost::asio::ssl::stream<boost::asio::ip::tcp::socket&>> tls_;
  std::shared_ptr<server::NameLookups::Lookup> lookup_;
  std::string looked_up_;
  Failure failure_;
  bool is_late_ = false;
  unsigned status_of_head_ = 0;
  bool excuses_queued_lookups_ = false;
  std::chrono::nanoseconds excused_{};  // not yet added to the clock
  Lifetime clock_lifetime_;
};

}  // namespace cairn

#endif  // CAIRN_COMMON_HTTP_CLIENT_CONNECTION_H_
