#include "server/wire/http/http_server.h"

#include <utility>

#include "server/wire/http/http1_connection.h"
#include "server/wire/http/http2_connection.h"
#include "server/wire/http/http_core.h"
#include "server/wire/rpc/server.h"

namespace cairn::server {
namespace {

void StartHttp1(const std::shared_ptr<HttpCore>& core, wire::Socket socket, std::string_view read_so_far) {
  if (!core->MakeRoom()) return;  // the socket closes with its object
  std::make_shared<Http1Connection>(core, std::move(socket), read_so_far)->Start();
}

}  // namespace

HttpServer::HttpServer(boost::asio::io_context& loop, const HttpServerOptions& options, HttpRouter router)
    : core_(std::make_shared<HttpCore>(loop, options, std::move(router))) {
  core_->http2 = std::make_unique<rpc::Server>(loop, rpc::ServerOptions());
  core_->http2->SetHttpService(MakeHttp2Service(core_));
}

HttpServer::~HttpServer() { core_->Close(); }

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

void HttpServer::ServeOn(rpc::Server& grpc) {
  grpc.SetHttp1Handler([core = core_](wire::Socket socket, const std::string& read_so_far) {
    StartHttp1(core, std::move(socket), read_so_far);
  });
  grpc.SetHttpService(MakeHttp2Service(core_));
}

void HttpServer::SetOnLimit(OnLimit on_limit) { core_->on_limit = std::move(on_limit); }

void HttpServer::SetGate(Gate* gate, BrowserGuard browsers) {
  core_->gate = gate;
  core_->browsers = std::move(browsers);
}

void HttpServer::RecheckRequests() {
  if (core_->gate == nullptr) return;
  const HttpCore::Connections held = core_->connections;  // An ended stream can close its connection.
  for (const std::shared_ptr<HttpConnection>& connection : held) connection->Recheck();
}

const HttpRouter& HttpServer::router() const { return core_->router; }

void HttpServer::Take(wire::Socket socket, std::string read_so_far) {
  StartHttp1(core_, std::move(socket), read_so_far);
}

void HttpServer::Stop(absl::Duration grace, absl::AnyInvocable<void()> done) {
  core_->Stop(grace, std::move(done));
}

HttpStats HttpServer::stats() const { return core_->stats; }

}  // namespace cairn::server
