#include "server/wire/rpc/tcp_listener.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <cerrno>
#include <chrono>
#include <utility>

#include "boost/asio/steady_timer.hpp"
#include "common/descriptors.h"
#include "common/listen_backlog.h"

namespace cairn::rpc {
namespace {

using boost::asio::ip::tcp;
using ErrorCode = boost::system::error_code;

// After an accept failed for want of descriptors or memory: trying again at once would only spin.
constexpr auto kAcceptPause = std::chrono::milliseconds(100);
// The kernel's queue is served in order. If a busy loop took one connection in each turn, every client of a
// crowd would give up in that queue, and then join it again.
constexpr int kAcceptsPerTurn = 32;

// Left alone, TCP takes two hours to ask, and a quarter of one to give up what was sent.
constexpr int kAskAfterSilentS = 30;
constexpr int kAskEveryS = 10;
constexpr int kAskTimes = 3;
constexpr int kGiveUpMs = 60'000;

// Accepted sockets have what the listening one has.
ErrorCode NoticeBrokenConnections(tcp::acceptor& acceptor) {
  const auto set = [&](int level, int option, int value) {
    return setsockopt(acceptor.native_handle(), level, option, &value, sizeof(value)) == 0;
  };
  const bool all = set(SOL_SOCKET, SO_KEEPALIVE, 1) && set(IPPROTO_TCP, TCP_KEEPIDLE, kAskAfterSilentS) &&
                   set(IPPROTO_TCP, TCP_KEEPINTVL, kAskEveryS) && set(IPPROTO_TCP, TCP_KEEPCNT, kAskTimes) &&
                   set(IPPROTO_TCP, TCP_USER_TIMEOUT, kGiveUpMs);
  return all ? ErrorCode() : ErrorCode(errno, boost::system::system_category());
}

absl::Status ListenError(const std::string& address, uint16_t port, const ErrorCode& error) {
  return absl::UnavailableError("cannot listen on " + address + ":" + std::to_string(port) + ": " +
                                error.message());
}

}  // namespace

struct TcpListener::State {
  State(boost::asio::io_context& loop, OnAccept on_accept, OnTurnedAway on_turned_away)
      : acceptor(loop),
        pause(loop),
        on_accept(std::move(on_accept)),
        on_turned_away(std::move(on_turned_away)) {}
  tcp::acceptor acceptor;
  boost::asio::steady_timer pause;
  OnAccept on_accept;
  OnTurnedAway on_turned_away;
  wire::PortTls tls;
  bool closed = false;
};

absl::StatusOr<std::unique_ptr<TcpListener>> TcpListener::Open(boost::asio::io_context& loop,
                                                               const std::string& address, uint16_t port,
                                                               OnAccept on_accept,
                                                               OnTurnedAway on_turned_away,
                                                               wire::PortTls tls) {
  ErrorCode error;
  tcp::resolver resolver(loop);
  const auto found = resolver.resolve(address, std::to_string(port), tcp::resolver::passive, error);
  if (error || found.empty()) return ListenError(address, port, error);
  const tcp::endpoint endpoint = found.begin()->endpoint();
  auto state = std::make_shared<State>(loop, std::move(on_accept), std::move(on_turned_away));
  state->tls = tls;
  state->acceptor.open(endpoint.protocol(), error);
  if (!error) state->acceptor.set_option(tcp::acceptor::reuse_address(true), error);
  if (!error) error = NoticeBrokenConnections(state->acceptor);
  if (!error) state->acceptor.non_blocking(true, error);
  if (!error) state->acceptor.bind(endpoint, error);
  if (!error) state->acceptor.listen(kListenBacklog, error);
  if (error) return ListenError(address, port, error);
  Accept(state);
  return std::unique_ptr<TcpListener>(new TcpListener(std::move(state)));
}

TcpListener::~TcpListener() {
  state_->closed = true;
  ErrorCode ignored;
  state_->acceptor.close(ignored);
  state_->pause.cancel();
}

uint16_t TcpListener::port() const { return state_->acceptor.local_endpoint().port(); }

void TcpListener::Accept(const std::shared_ptr<State>& state) {
  state->acceptor.async_accept([state](const ErrorCode& error, tcp::socket socket) {
    if (state->closed) return;
    if (!error) {
      HandOn(state, std::move(socket));
      for (int count = 1; count < kAcceptsPerTurn && !state->closed; ++count) {
        ErrorCode none_left;
        tcp::socket next = state->acceptor.accept(none_left);
        if (none_left) break;
        HandOn(state, std::move(next));
      }
      if (!state->closed) Accept(state);
      return;
    }
    if (error == boost::asio::error::connection_aborted) return Accept(state);
    state->pause.expires_after(kAcceptPause);
    state->pause.async_wait([state](const ErrorCode& cancelled) {
      if (!cancelled && !state->closed) Accept(state);
    });
  });
}

void TcpListener::HandOn(const std::shared_ptr<State>& state, tcp::socket socket) {
  if (!AdmitClientDescriptor(socket.native_handle())) {
    if (state->on_turned_away != nullptr) state->on_turned_away();
    return;
  }
  if (state->tls.endpoint == nullptr) return state->on_accept(std::move(socket));
  state->tls.endpoint->Accept(std::move(socket), state->tls.allows_plain, [state](wire::Socket accepted) {
    if (!state->closed) state->on_accept(std::move(accepted));
  });
}

}  // namespace cairn::rpc
