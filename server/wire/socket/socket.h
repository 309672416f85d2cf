// One connection of a client or a member, plain or TLS.
//
// The lower-case methods work as those of Asio's socket, so Asio and Beast can use this class as a stream.
// asio::ssl::stream is not used, because it copies every byte through memory buffers and runs handshakes on
// the loop.
//
// Thread safety: the core loop's thread.
// Lifetime:      the object must neither move nor end while an operation is under way.
#ifndef CAIRN_SERVER_WIRE_SOCKET_SOCKET_H_
#define CAIRN_SERVER_WIRE_SOCKET_SOCKET_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "boost/asio/buffer.hpp"
#include "boost/asio/ip/tcp.hpp"
#include "server/access/gate.h"

struct x509_st;  // OpenSSL's X509

namespace cairn::wire {

class TlsSession;

class Socket {
 public:
  using Tcp = boost::asio::ip::tcp;
  using ErrorCode = boost::system::error_code;
  using executor_type = Tcp::socket::executor_type;

  Socket(Tcp::socket plain);  // NOLINT(google-explicit-constructor)
  Socket(Tcp::socket socket, std::unique_ptr<TlsSession> tls);
  // The socket holds `token` until it closes, so the token's use count tells how many such sockets are open.
  static Socket Counted(Tcp::socket plain, std::shared_ptr<const void> token);
  Socket(Socket&& other) noexcept;
  Socket& operator=(Socket&& other) noexcept;
  ~Socket();

  // For options and addresses. Reads and writes must not use it.
  Tcp::socket& tcp() { return tcp_; }
  bool is_tls() const { return tls_ != nullptr; }

  // Returns "HOST:PORT" of the other side, or "unknown".
  std::string RemoteName() const;
  Origin MakeOrigin() const;
  // The other side's verified certificate, or null.
  const x509_st* certificate() const;
  // False if the other side has shown a certificate whose alternative names lack the host.
  bool CertificateAllowsHost(const std::string& host) const;

  executor_type get_executor() { return tcp_.get_executor(); }
  bool is_open() const { return tcp_.is_open(); }
  void close();
  void cancel();
  void shutdown_send();

  // After a short write, the next write must start with the unwritten bytes.
  size_t write_some(boost::asio::const_buffer bytes, ErrorCode& error) {
    return tls_ == nullptr ? tcp_.write_some(bytes, error) : WriteTls(bytes, error);
  }
  size_t read_some(boost::asio::mutable_buffer space, ErrorCode& error) {
    return tls_ == nullptr ? tcp_.read_some(space, error) : ReadTls(space, error);
  }

  // Calls `handler` when a read or a write may make progress.
  template <typename Handler>
  void async_wait(Tcp::socket::wait_type type, Handler&& handler) {
    if (tls_ != nullptr && type == Tcp::socket::wait_read && HasBufferedInput())
      return Post(std::forward<Handler>(handler));
    tcp_.async_wait(tls_ == nullptr ? type : TlsWaitType(type), std::forward<Handler>(handler));
  }

  template <typename Buffers, typename Handler>
  void async_read_some(const Buffers& space, Handler&& handler) {
    if (tls_ == nullptr) return tcp_.async_read_some(space, std::forward<Handler>(handler));
    const boost::asio::mutable_buffer first = *boost::asio::buffer_sequence_begin(space);
    StartTlsRead(first, cancels_, std::forward<Handler>(handler));
  }

  template <typename Buffers, typename Handler>
  void async_write_some(const Buffers& bytes, Handler&& handler) {
    if (tls_ == nullptr) return tcp_.async_write_some(bytes, std::forward<Handler>(handler));
    const size_t total = boost::asio::buffer_size(bytes);
    boost::asio::const_buffer first;
    if (total > 0) first = *boost::asio::buffer_sequence_begin(bytes);
    // Short pieces, such as header lines, share one record.
    std::unique_ptr<char[]> joined;
    if (const size_t size = std::min(total, kRecordBytes); first.size() < size) {
      joined = std::make_unique_for_overwrite<char[]>(size);
      boost::asio::buffer_copy(boost::asio::buffer(joined.get(), size), bytes);
      first = boost::asio::buffer(joined.get(), size);
    }
    StartTlsWrite(first, std::move(joined), std::forward<Handler>(handler));
  }

 private:
  using Done = absl::AnyInvocable<void(ErrorCode, size_t)>;

  static constexpr size_t kRecordBytes = 16 << 10;

  size_t ReadTls(boost::asio::mutable_buffer space, ErrorCode& error);
  size_t WriteTls(boost::asio::const_buffer bytes, ErrorCode& error);
  bool HasBufferedInput() const;
  Tcp::socket::wait_type TlsWaitType(Tcp::socket::wait_type type) const;
  void Post(absl::AnyInvocable<void(const ErrorCode&)> handler);
  void StartTlsRead(boost::asio::mutable_buffer space, uint32_t cancels, Done done);
  void StartTlsWrite(boost::asio::const_buffer bytes, std::unique_ptr<char[]> owner, Done done);

  Tcp::socket tcp_;
  std::unique_ptr<TlsSession> tls_;  // It ends before the socket.
  std::shared_ptr<const void> token_;
  uint32_t cancels_ = 0;
};

}  // namespace cairn::wire

#endif  // CAIRN_SERVER_WIRE_SOCKET_SOCKET_H_
