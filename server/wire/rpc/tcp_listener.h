// Accepts connections at one address, for as long as it lives.
//
// Who has vanished without a word, because of a lost machine or a cable, is noticed within a minute or so:
// the kernel asks after 30 s of silence, and ends the connection when nothing has answered, or nothing of
// what was sent has been taken, for a minute. Who only stands still answers, as long as nothing waits for it.
//
// It turns clients away when their share of the file descriptors is in use (common/descriptors.h).
//
// Thread safety: none; the thread that runs the io_context, which outlives it.
#ifndef CAIRN_SERVER_WIRE_RPC_TCP_LISTENER_H_
#define CAIRN_SERVER_WIRE_RPC_TCP_LISTENER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "boost/asio/io_context.hpp"
#include "boost/asio/ip/tcp.hpp"
#include "server/wire/socket/socket.h"
#include "server/wire/socket/tls_endpoint.h"

namespace cairn::rpc {

class TcpListener {
 public:
  using OnAccept = std::function<void(wire::Socket socket)>;
  // A connection was closed at once, for want of descriptors.
  using OnTurnedAway = std::function<void()>;

  // `address` is an IP address or a name; of port 0 one is chosen. UNAVAILABLE: why not. `on_accept` may
  // destroy the listener. `on_accept` follows the TLS handshake. The TLS endpoint must outlive the listener.
  static absl::StatusOr<std::unique_ptr<TcpListener>> Open(boost::asio::io_context& loop,
                                                           const std::string& address, uint16_t port,
                                                           OnAccept on_accept,
                                                           OnTurnedAway on_turned_away = nullptr,
                                                           wire::PortTls tls = {});
  ~TcpListener();
  TcpListener(const TcpListener&) = delete;
  TcpListener& operator=(const TcpListener&) = delete;

  uint16_t port() const;

 private:
  struct State;
  explicit TcpListener(std::shared_ptr<State> state) : state_(std::move(state)) {}
  static void Accept(const std::shared_ptr<State>& state);
  static void HandOn(const std::shared_ptr<State>& state, boost::asio::ip::tcp::socket socket);

  std::shared_ptr<State> state_;  // shared with the handlers that Asio still holds
};

}  // namespace cairn::rpc

#endif  // CAIRN_SERVER_WIRE_RPC_TCP_LISTENER_H_
