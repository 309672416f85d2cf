// Runs TLS handshakes. The loop waits for the socket, and another thread computes, so a crowd of new clients
// cannot delay heartbeats.
//
//   silent ─▶ queued ─▶ working ◀─▶ waiting for the other side
//
// Only working and waiting handshakes hold OpenSSL's state, and their number is limited. While others are
// queued, a handshake whose other side stalls loses its place.
//
// Thread safety: the core loop's thread.
// Lifetime:      the destructor closes all connections, and calls no callback.
#ifndef CAIRN_SERVER_WIRE_SOCKET_HANDSHAKER_H_
#define CAIRN_SERVER_WIRE_SOCKET_HANDSHAKER_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "boost/asio/io_context.hpp"
#include "boost/asio/ip/tcp.hpp"
#include "boost/asio/steady_timer.hpp"
#include "common/lifetime.h"
#include "common/worker_pool.h"
#include "server/wire/socket/tls_context.h"

namespace cairn::wire {

struct HandshakeLimits {
  size_t max_running = 1000;
  size_t max_open = 20'000;  // One more closes the oldest.
  std::chrono::milliseconds time_limit{10'000};
  size_t threads = 1;
  int niceness = 0;
};

class Handshaker {
 public:
  using Tcp = boost::asio::ip::tcp;
  // After a failure, `ssl` is null and `problem` says why. `problem` is empty if the other side left without
  // a byte.
  using Done = absl::AnyInvocable<void(Tcp::socket socket, SslPtr ssl, const std::string& problem)>;
  using CurrentContext = std::function<std::shared_ptr<const TlsContext>()>;

  Handshaker(boost::asio::io_context& io, const HandshakeLimits& limits, CurrentContext context);
  ~Handshaker();

  // Both call `done` once, in a later iteration of the loop.
  void Accept(Tcp::socket socket, Done done);
  void Connect(Tcp::socket socket, const std::string& host, Done done);

  size_t open() const { return open_.size(); }

 private:
  struct Handshake;
  using HandshakePtr = std::shared_ptr<Handshake>;
  using Clock = std::chrono::steady_clock;

  HandshakePtr Open(Tcp::socket socket, Done done);
  void StartQueued();
  void Work(const HandshakePtr& handshake);
  static void Step(Handshake& handshake);
  void OnStep(const HandshakePtr& handshake);
  void End(HandshakePtr handshake, const std::string& problem);
  void Sweep();

  boost::asio::io_context& io_;
  const HandshakeLimits limits_;
  const CurrentContext context_;
  std::list<HandshakePtr> open_;  // oldest first
  std::list<HandshakePtr> running_;
  std::list<HandshakePtr> queued_;
  boost::asio::steady_timer sweep_timer_;
  bool sweeps_ = false;
  Lifetime lifetime_;
  WorkerPool threads_;
};

}  // namespace cairn::wire

#endif  // CAIRN_SERVER_WIRE_SOCKET_HANDSHAKER_H_
