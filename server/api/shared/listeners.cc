#include "server/api/shared/listeners.h"

#include <sys/resource.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/absl_view.h"
#include "common/check.h"
#include "common/descriptors.h"
#include "server/settings/ceilings.h"
#include "server/wire/rpc/reflection.h"

namespace cairn::server {
namespace {

// What a request message may have beyond --max-request-bytes before the transport refuses it; etcd's value.
constexpr size_t kRequestOverheadBytes = 512 << 10;
constexpr size_t kMaxPortConnections = 10'000;
constexpr size_t kMaxTcpPortConnections = 2 * kMaxPortConnections;
// Stands for "never" in timers, which cannot hold an infinite time.
constexpr absl::Duration kTenYears = absl::Hours(10 * 365 * 24);

rpc::ServerOptions GrpcOptions(const Options& options, std::function<void(std::string_view)> log_limit) {
  rpc::ServerOptions rpc;
  rpc.max_receive_message_bytes = options.max_request_bytes + kRequestOverheadBytes;
  // A transaction has three lists of --max-txn-ops entries.
  rpc.max_list_entries = std::max(rpc.max_list_entries, 4 * static_cast<size_t>(options.max_txn_ops));
  if (options.max_concurrent_streams != 0) rpc.max_concurrent_streams = options.max_concurrent_streams;
  // The port must be full before the descriptors end, because then all ports turn everybody away.
  const size_t descriptors = DescriptorsForClients();
  rpc.max_connections = std::min(MaxConnections(options, rpc.max_connections),
                                 descriptors - std::min<size_t>(descriptors / 4, 1024));
  rpc.on_stream_limit = [log_limit] {
    log_limit("a connection has reached --max-concurrent-streams, so its further calls wait");
  };
  rpc.on_full = [log_limit](const std::string& largest) {
    log_limit(absl::StrCat("a gRPC connection was closed, because the port is full: ", largest,
                           "; look for a program that leaks connections, or raise --max-connections and the "
                           "limit on open files"));
  };
  const auto or_never = [](absl::Duration time) { return time == absl::ZeroDuration() ? kTenYears : time; };
  rpc.min_client_ping_interval = options.grpc_keepalive_min_time;
  rpc.ping_after_idle = or_never(options.grpc_keepalive_interval);
  rpc.ping_timeout = or_never(options.grpc_keepalive_timeout);
  return rpc;
}

// A blocking query or a stream holds its connection.
constexpr HttpServerOptions kManyWaiting{.max_connections = kMaxPortConnections, .max_waiting = 9'000};

HttpServerOptions WithCeilings(const Options& options, HttpServerOptions http) {
  http.max_connections = MaxConnections(options, http.max_connections);
  http.max_waiting = MaxWaiting(options, http.max_waiting);
  return http;
}

void WarnOfFileLimit(const Options& options, Logger& log) {
  constexpr size_t kOtherFiles = 1024;
  const size_t connections = MaxConnections(options, /*by_default=*/0);
  rlimit files = {};
  if (connections == 0 || getrlimit(RLIMIT_NOFILE, &files) != 0 ||
      files.rlim_cur >= connections + kOtherFiles)
    return;
  log.Warn("the limit on open files is too low for so many connections: raise it (ulimit -n, LimitNOFILE)",
           {{"limit", uint64_t{files.rlim_cur}}, {"needed", uint64_t{connections + kOtherFiles}}});
}

// "consul" for "listen-consul-urls".
std::string PortNameOf(const Setting& setting) {
  return std::string(absl::StripSuffix(absl::StripPrefix(ToAbsl(setting.name), "listen-"), "-urls"));
}

}  // namespace

Listeners::Listeners(const Dependencies& dependencies)
    : options_(dependencies.options),
      loop_(dependencies.loop),
      tls_(dependencies.tls),
      gate_(dependencies.gate),
      log_(dependencies.log),
      grpc_(loop_.io(), GrpcOptions(options_, [this](std::string_view what) { LogLimit("client", what); })) {
  Claim("listen-client-urls", [this](const std::string& address, uint16_t port, wire::PortTls tls) {
    return grpc_.Listen(address, port, TurnedAwayLog(), tls).status();
  });
  AddHttp("client", "listen-client-http-urls", HttpUse::kClients, {}, HttpRouter::Errors::kText);
  AddHttp("registry", "listen-registry-urls", HttpUse::kClients, kManyWaiting, HttpRouter::Errors::kJson);
}

size_t Listeners::max_message_bytes() const { return options_.max_request_bytes + kRequestOverheadBytes; }

void Listeners::UseDialect(const Dialect& dialect) {
  dialect_ = &dialect;
  grpc_.UseDialect(dialect);
  for (HttpPort& port : http_) port.router.UseDialect(dialect);
}

void Listeners::Claim(std::string_view setting, Opener open) {
  const bool is_declared = std::ranges::any_of(
      options_.client_ports, [setting](const ClientPort& port) { return port.setting.name == setting; });
  CAIRN_CHECK(is_declared) << "--" << setting << " needs a scheme, and a place in the protocol's settings";
  const bool is_new = openers_.emplace(setting, std::move(open)).second;
  CAIRN_CHECK(is_new) << "--" << setting << " is served twice";
}

HttpRouter& Listeners::AddHttp(std::string name, std::string_view setting, HttpUse use,
                               const HttpServerOptions& options, HttpRouter::Errors errors) {
  HttpPort& http = http_.emplace_back(
      HttpPort{std::move(name), setting, use,
               use == HttpUse::kClients ? WithCeilings(options_, options) : options, HttpRouter(errors)});
  http.router.UseDialect(*dialect_);
  Claim(setting, [this, &http](const std::string& address, uint16_t port, wire::PortTls tls) {
    return http.server->Listen(address, port, TurnedAwayLog(), tls).status();
  });
  return http.router;
}

HttpRouter& Listeners::AddHttpPort(const Setting& setting, HttpUse use) {
  CAIRN_CHECK(!setting.is_public) << "--" << setting.name << " takes logins, so it cannot be public";
  return AddHttp(PortNameOf(setting), setting.name, use,
                 use == HttpUse::kClients ? kManyWaiting : HttpServerOptions(), HttpRouter::Errors::kText);
}

void Listeners::AddTcpPort(const Setting& setting, Rule rule,
                           std::function<void(std::shared_ptr<wire::TcpClient>)> serve) {
  CAIRN_CHECK(!setting.is_public) << "--" << setting.name << " takes logins, so it cannot be public";
  const std::string name = PortNameOf(setting);
  wire::TcpClients& clients = tcp_clients_.emplace_back(
      gate_, Route("TCP " + name, Route::Kind::kStream, {rule, kLimitsOwnRequests}, *dialect_));
  LogRoute(name, clients.route());
  const auto accept = [this, name, &clients, serve = std::move(serve)](wire::Socket socket) {
    // An address gets no further connection once it has as many as are still free. One program that leaks
    // connections therefore takes only half of the port, and several always leave room for the others.
    const size_t free = MaxConnections(options_, kMaxTcpPortConnections) - clients.size();
    if (free <= clients.size()) {
      const std::string address = socket.MakeOrigin().address;
      if (const size_t held = clients.CountFrom(address); held >= free) {
        return LogLimit(name, absl::StrCat("the port has too many connections, and ", address, " has ", held,
                                           " of them, so its new one was closed: look for a program that "
                                           "leaks connections, or spread clients over the members"));
      }
    }
    if (std::shared_ptr<wire::TcpClient> client = clients.Add(std::move(socket))) serve(std::move(client));
  };
  Claim(setting.name, [this, accept](const std::string& address, uint16_t port, wire::PortTls tls) {
    return OpenTcp(address, port, tls, accept);
  });
}

void Listeners::AddPublicPort(const Setting& setting, std::function<void(wire::Socket)> serve_tcp,
                              std::function<absl::Status(boost::asio::ip::udp::socket)> serve_udp) {
  CAIRN_CHECK(setting.is_public) << "--" << setting.name << " has no gate, so it must be public";
  Claim(setting.name, [this, serve_tcp = std::move(serve_tcp), serve_udp = std::move(serve_udp)](
                          const std::string& address, uint16_t port, wire::PortTls tls) {
    if (absl::Status status = OpenTcp(address, port, tls, serve_tcp); !status.ok()) return status;
    boost::system::error_code error;
    const boost::asio::ip::udp::endpoint endpoint(boost::asio::ip::make_address(address, error), port);
    boost::asio::ip::udp::socket socket(loop_.io());
    if (!error) error = socket.open(endpoint.protocol(), error);
    if (!error) error = socket.bind(endpoint, error);
    return error ? absl::UnavailableError("UDP: " + error.message()) : serve_udp(std::move(socket));
  });
}

absl::Status Listeners::OpenTcp(const std::string& address, uint16_t port, wire::PortTls tls,
                                rpc::TcpListener::OnAccept serve) {
  auto listener = rpc::TcpListener::Open(loop_.io(), address, port, std::move(serve), TurnedAwayLog(), tls);
  if (!listener.ok()) return listener.status();
  tcp_listeners_.push_back(*std::move(listener));
  return absl::OkStatus();
}

absl::Status Listeners::Open() {
  WarnOfFileLimit(options_, log_);
  grpc_.UseDialect(kCairnDialect);
  health_ = std::make_unique<rpc::HealthService>(grpc_);
  rpc::AddReflection(grpc_);
  grpc_.SetGate(&gate_);
  for (const rpc::Method* method : grpc_.methods()) LogRoute("grpc", method->route);
  for (HttpPort& port : http_) StartHttp(port);
  http_.front().server->ServeOn(grpc_);
  for (const ClientPort& port : options_.client_ports) {
    if (absl::Status status = OpenPort(port); !status.ok()) return status;
  }
  return absl::OkStatus();
}

void Listeners::StartHttp(HttpPort& port) {
  if (log_.Enabled(LogLevel::kDebug)) {
    for (const auto& [method, path] : port.router.Routes())
      LogRoute(port.name, *port.router.AccessOf(method, path));
  }
  port.server = std::make_unique<HttpServer>(loop_.io(), port.options, std::move(port.router));
  port.server->SetOnLimit([this, &port](std::string_view what) { LogLimit(port.name, what); });
  BrowserGuard browsers{options_.security.cors, options_.security.host_whitelist, {}};
  for (const Url& url : options_.AllListenUrls()) {
    if (!url.tls && url.IsLoopback()) browsers.plain_loopback_ports.push_back(url.port);
  }
  port.server->SetGate(&gate_, std::move(browsers));
}

absl::Status Listeners::OpenPort(const ClientPort& port) {
  const Setting& setting = port.setting;
  const auto open = openers_.find(setting.name);
  CAIRN_CHECK(open != openers_.end()) << "no protocol serves --" << setting.name;
  for (const Url& url : port.urls) {
    const bool is_shared = HasOtherScheme(port.urls, url);
    if (is_shared && !url.tls) continue;  // The listener of the TLS address serves both.
    const absl::Status status = open->second(url.host == "localhost" ? "127.0.0.1" : url.host, url.port,
                                             {url.tls ? tls_ : nullptr, is_shared});
    if (status.ok()) continue;
    return {status.code(), absl::StrCat("cannot listen for ", ToAbsl(setting.serves), " on ",
                                        ToAbsl(setting.scheme), url.tls ? "s://" : "://", url.HostPort(),
                                        " (check --", ToAbsl(setting.name), "): ", status.message())};
  }
  return absl::OkStatus();
}

std::vector<std::pair<std::string, const HttpServer*>> Listeners::HttpServers() const {
  std::vector<std::pair<std::string, const HttpServer*>> servers;
  for (const HttpPort& port : http_) {
    if (port.use == HttpUse::kClients || !options_.UrlsOf(port.setting).empty())
      servers.emplace_back(port.name, port.server.get());
  }
  return servers;
}

uint64_t Listeners::Requests() const {
  uint64_t requests = grpc_.stats().calls_started;
  for (const HttpPort& port : http_) {
    if (port.use == HttpUse::kClients && port.server != nullptr) requests += port.server->stats().requests;
  }
  return requests;
}

rpc::CallTimes Listeners::RequestTimes() const {
  // Calls of the other services wait on purpose, for example for a lock or for other members.
  constexpr std::string_view kServices[] = {"/etcdserverpb.KV/", "/etcdserverpb.Lease/",
                                            "/cairn.v1.Registry/", "/cairn.v1.Config/"};
  rpc::CallTimes times;
  for (const rpc::Method* method : grpc_.methods()) {
    for (const std::string_view service : kServices) {
      if (method->unary && method->path.starts_with(service)) times.Merge(method->stats.times);
    }
  }
  for (const HttpPort& port : http_) {
    if (port.use == HttpUse::kClients && port.server != nullptr) times.Merge(port.server->router().times());
  }
  return times;
}

void Listeners::Recheck() {
  grpc_.RecheckCalls();
  for (HttpPort& port : http_) {
    if (port.server != nullptr) port.server->RecheckRequests();
  }
  for (wire::TcpClients& clients : tcp_clients_) clients.Recheck();
}

void Listeners::Stop(absl::Duration grace, absl::AnyInvocable<void()> done) {
  health_->SetServing("", false);
  tcp_listeners_.clear();
  for (wire::TcpClients& clients : tcp_clients_) clients.CloseAll();
  stopped_ = std::move(done);
  open_servers_ = http_.size() + 1;
  const auto one_done = [this] {
    if (--open_servers_ == 0) stopped_();
  };
  for (HttpPort& port : http_) port.server->Stop(grace, one_done);
  grpc_.Shutdown(grace, one_done);
}

void Listeners::LogRoute(std::string_view port, const Route& route) {
  log_.Debug("route", {{"port", port}, {"call", route.name}, {"rule", NameOf(route.rule)}});
}

// All limits together write one line a minute.
void Listeners::LogLimit(std::string_view port, std::string_view what) {
  if (!limits_.Allow(loop_.Now(), "limit")) return;
  log_.Warn(what, {{"port", port}, {"not_logged", limits_.TakeSuppressed()}});
}

rpc::TcpListener::OnTurnedAway Listeners::TurnedAwayLog() {
  return [this] {
    if (!turned_away_.Allow(loop_.Now())) return;
    log_.Warn(
        "a client was turned away, nearly all file descriptors are in use: raise the limit (ulimit -n, "
        "LimitNOFILE)",
        {{"not_logged", turned_away_.TakeSuppressed()}});
  };
}

}  // namespace cairn::server
