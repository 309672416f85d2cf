// Owns every socket that accepts clients: gRPC, HTTP, TCP and UDP. It applies TLS, the gate, limits and
// shutdown.
//
// A protocol names a port by its listen setting and never by an address. Each address has therefore passed
// the parser's check for --insecure-listen.
//
// Thread safety: the core loop's thread.
// Lifetime:      the dependencies outlive it.
#ifndef CAIRN_SERVER_API_SHARED_LISTENERS_H_
#define CAIRN_SERVER_API_SHARED_LISTENERS_H_

#include <array>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "boost/asio/ip/udp.hpp"
#include "server/loop/asio_loop.h"
#include "server/settings/options.h"
#include "server/telemetry/log_limiter.h"
#include "server/wire/http/http_server.h"
#include "server/wire/rpc/health.h"
#include "server/wire/rpc/request_worker.h"
#include "server/wire/rpc/server.h"
#include "server/wire/socket/tcp_client.h"

namespace cairn::server {

class Listeners {
 public:
  struct Dependencies {
    const Options& options;
    AsioLoop& loop;
    wire::TlsEndpoint* tls;  // null without TLS for clients
    Gate& gate;
    Logger& log;
  };
  // A port for clients lets 9,000 requests wait. A port for monitoring is left out of the request rate.
  enum class HttpUse : uint8_t { kClients, kMonitoring };

  explicit Listeners(const Dependencies& dependencies);

  // --- A protocol adds its routes and ports while it starts. ---
  rpc::Server& grpc() { return grpc_; }
  HttpRouter& client_http() { return http_.front().router; }
  // The client port and the registry port, which both serve cairn's own HTTP APIs.
  std::array<HttpRouter*, 2> cairn_http() { return {&client_http(), &std::next(http_.begin())->router}; }
  HttpRouter& AddHttpPort(const Setting& setting, HttpUse use = HttpUse::kClients);
  // wire::TcpClient::Admit applies `rule`.
  void AddTcpPort(const Setting& setting, Rule rule,
                  std::function<void(std::shared_ptr<wire::TcpClient>)> serve);
  // Opens TCP and UDP without a gate, so the setting must be public. The protocol owns the sockets it is
  // given.
  void AddPublicPort(const Setting& setting, std::function<void(wire::Socket)> serve_tcp,
                     std::function<absl::Status(boost::asio::ip::udp::socket)> serve_udp);

  AsioLoop& loop() { return loop_; }
  // Writes large answers. grpc().request_worker() parses large requests, which then never wait for an answer.
  rpc::RequestWorker& answer_worker() { return answer_worker_; }
  // The size that the transport allows for a request message.
  size_t max_message_bytes() const;
  // The servers exist once Open() has run.
  std::vector<std::pair<std::string, const HttpServer*>> HttpServers() const;
  uint64_t Requests() const;
  // The times of the requests that MemberSample.request_p50_ms covers.
  rpc::CallTimes RequestTimes() const;

  // --- The member controls the listeners. ---
  // The routes and ports that are added from now on have this dialect.
  void UseDialect(const Dialect& dialect);
  // Sets what gRPC's health service says of the whole server. Open() must have run.
  void SetServing(bool serving) { health_->SetServing("", serving); }
  absl::Status Open();
  // Ends the calls and connections that the gate no longer allows.
  void Recheck();
  // Sends clients to other members, and lets calls finish for `grace`. gRPC's health service says NOT_SERVING
  // only from here on. If it did so without a leader, probes would restart the members that must elect one.
  void Stop(absl::Duration grace, absl::AnyInvocable<void()> done);

 private:
  struct HttpPort {
    std::string name;  // in metrics and in the log
    std::string_view setting;
    HttpUse use;
    HttpServerOptions options;
    HttpRouter router;  // Open() moves it into the server.
    std::unique_ptr<HttpServer> server = nullptr;
  };
  using Opener = std::function<absl::Status(const std::string& address, uint16_t port, wire::PortTls tls)>;

  void Claim(std::string_view setting, Opener open);
  HttpRouter& AddHttp(std::string name, std::string_view setting, HttpUse use,
                      const HttpServerOptions& options, HttpRouter::Errors errors);
  absl::Status OpenTcp(const std::string& address, uint16_t port, wire::PortTls tls,
                       rpc::TcpListener::OnAccept serve);
  absl::Status OpenPort(const ClientPort& port);
  void StartHttp(HttpPort& port);
  void LogRoute(std::string_view port, const Route& route);
  void LogLimit(std::string_view port, std::string_view what);
  rpc::TcpListener::OnTurnedAway TurnedAwayLog();

  const Options& options_;
  AsioLoop& loop_;
  wire::TlsEndpoint* const tls_;
  Gate& gate_;
  Logger& log_;
  LogLimiter limits_;
  LogLimiter turned_away_;
  const Dialect* dialect_ = &kCairnDialect;
  std::map<std::string_view, Opener> openers_;  // by setting
  rpc::Server grpc_;
  std::unique_ptr<rpc::HealthService> health_;
  std::list<HttpPort> http_;
  std::list<wire::TcpClients> tcp_clients_;
  std::vector<std::unique_ptr<rpc::TcpListener>> tcp_listeners_;
  size_t open_servers_ = 0;  // during Stop()
  absl::AnyInvocable<void()> stopped_;
  rpc::RequestWorker answer_worker_{loop_.io()};  // Its jobs hold replies, so it ends before the servers.
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_SHARED_LISTENERS_H_
