// The connections of a protocol that has its own framing, each behind the gate.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_WIRE_SOCKET_TCP_CLIENT_H_
#define CAIRN_SERVER_WIRE_SOCKET_TCP_CLIENT_H_

#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "boost/asio/steady_timer.hpp"
#include "server/access/gate.h"
#include "server/wire/socket/socket.h"

namespace cairn::wire {

class TcpClients;

// The protocol owns the client, and the connection ends with it. The member closes the socket when it stops,
// when Admit() has not succeeded in time, and when the caller loses the port's right or a right by
// which it has read. Pending operations then fail.
class TcpClient : public std::enable_shared_from_this<TcpClient> {
 public:
  using Admitted = absl::AnyInvocable<void(absl::StatusOr<Caller>)>;

  TcpClient(TcpClients& clients, Socket socket);
  ~TcpClient() { Close(); }
  TcpClient(const TcpClient&) = delete;
  TcpClient& operator=(const TcpClient&) = delete;

  Socket& socket() { return socket_; }
  const Origin& origin() const { return origin_; }
  // Logs the connection in, and applies the port's rule. `token` is empty, a token, or the value of an
  // Authorization header. A connection logs in as a user once. Before that it may be admitted without a user,
  // and the protocol must drop that caller. `done` is not called if the connection closes meanwhile.
  void Admit(std::string token, Admitted done);
  // Admits the connection by its certificate or without a login, if this member's state allows that now. A
  // refusal is not final, so it is not audited.
  std::optional<Caller> TryWithoutToken();
  // Replaces the time that Admit() has to succeed, which is 10 seconds at first.
  void AwaitLoginFor(absl::Duration time);
  void Close();

 private:
  friend class TcpClients;

  void AskGate(std::string token, Gate::Attempt attempt, Admitted done);

  TcpClients* clients_;  // null once closed
  std::list<TcpClient*>::iterator place_;
  Socket socket_;
  Origin origin_;
  const std::string network_;  // of the client's address
  boost::asio::steady_timer login_deadline_;
  std::optional<Caller> caller_;
};

// The open connections of one port.
class TcpClients {
 public:
  TcpClients(Gate& gate, Route route) : gate_(gate), route_(std::move(route)) {}
  ~TcpClients() { CloseAll(); }
  TcpClients(const TcpClients&) = delete;
  TcpClients& operator=(const TcpClients&) = delete;

  // Returns null, and closes the socket, if no login could admit a client from that address.
  std::shared_ptr<TcpClient> Add(Socket socket);
  size_t size() const { return open_.size(); }
  // The number of open connections from the network of `address`.
  size_t CountFrom(const std::string& address) const;
  const Route& route() const { return route_; }

  void Recheck();
  void CloseAll();

 private:
  friend class TcpClient;

  Gate& gate_;
  const Route route_;
  std::list<TcpClient*> open_;
  std::map<std::string, size_t> by_network_;
};

}  // namespace cairn::wire

#endif  // CAIRN_SERVER_WIRE_SOCKET_TCP_CLIENT_H_
