#include "server/wire/http/http_server.h"

#include <chrono>
#include <utility>

#include "server/wire/http/http_connection.h"

namespace cairn::server {

namespace {
constexpr std::string_view kTooManyConnections =
    "a connection over HTTP was closed, there were too many: let clients share theirs, or spread them over "
    "the members";
}  // namespace

HttpServer::HttpServer(boost::asio::io_context& loop, const HttpServerOptions& options, HttpRouter router)
    : core_(std::make_shared<HttpCore>(loop, options, std::move(router))) {}

HttpServer::~HttpServer() {
  core_->stopping = true;
  core_->stopped = nullptr;
  core_->listeners.clear();
  core_->CloseAll();
  core_->timers->Stop();
}

absl::StatusOr<uint16_t> HttpServer::Listen(const std::string& address, uint16_t port,
                                            rpc::TcpListener::OnTurnedAway on_turned_away,
                                            wire::PortTls tls) {
  absl::StatusOr<std::unique_ptr<rpc::TcpListener>> listener = rpc::TcpListener::Open(
      core_->loop, address, port, [this](wire::Socket socket) { Take(std::move(socket), ""); },
      std::move(on_turned_away), tls);
  if (!listener.ok()) return listener.status();
  core_->listeners.push_back(*std::move(listener));
  return core_->listeners.back()->port();
}

void HttpServer::SetOnLimit(OnLimit on_limit) { core_->on_limit = std::move(on_limit); }

void HttpServer::SetGate(Gate* gate, BrowserGuard browsers) {
  core_->gate = gate;
  core_->browsers = std::move(browsers);
}

void HttpServer::RecheckRequests() {
  if (core_->gate == nullptr) return;
  const HttpCore::Connections held = core_->connections;  // An ended stream can close its connection.
  for (const std::shared_ptr<Http1Connection>& connection : held) connection->Recheck();
}

const HttpRouter& HttpServer::router() const { return core_->router; }

void HttpServer::Take(wire::Socket socket, std::string read_so_far) {
  if (core_->stopping) return;  // the socket closes with its object
  if (core_->connections.size() >= core_->options.max_connections) {
    core_->TellLimit(kTooManyConnections);
    for (const std::shared_ptr<Http1Connection>& connection : core_->connections) {
      if (connection->serving()) continue;
      const std::shared_ptr<Http1Connection> held = connection;
      held->Close();
      break;
    }
    if (core_->connections.size() >= core_->options.max_connections) return;
  }
  ++core_->stats.connections;
  ++core_->stats.connections_taken;
  auto connection = std::make_shared<Http1Connection>(core_, std::move(socket), read_so_far);
  const auto place = core_->connections.insert(core_->connections.end(), connection);
  connection->Start(place);
}

void HttpServer::Stop(absl::Duration grace, absl::AnyInvocable<void()> done) {
  core_->stopping = true;
  core_->stopped = std::move(done);
  core_->listeners.clear();
  core_->timers->Set(core_->grace_timer, std::chrono::steady_clock::now() + absl::ToChronoNanoseconds(grace));
  const std::vector<std::shared_ptr<Http1Connection>> connections(core_->connections.begin(),
                                                                  core_->connections.end());
  for (const std::shared_ptr<Http1Connection>& connection : connections) connection->Stop();
  core_->TellIfStopped();
}

HttpStats HttpServer::stats() const { return core_->stats; }

}  // namespace cairn::server
