#include "server/wire/transport/peer_connection.h"

#include <netinet/tcp.h>
#include <sys/socket.h>

#include <boost/asio/buffer.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/write.hpp>
#include <utility>

namespace cairn::server {
namespace {

constexpr size_t kKeepWriteBufferBytes = 1 << 20;

void SetOption(int fd, int level, int option, int value) {
  // Tuning only: a connection works without it, so a refusal is not an error.
  (void)setsockopt(fd, level, option, &value, sizeof(value));
}

void Tune(int fd, absl::Duration unanswered_limit) {
  SetOption(fd, IPPROTO_TCP, TCP_NODELAY, 1);
  // A peer whose machine is gone sends no reset: unanswered data (heartbeats) and probes find it out.
  SetOption(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, static_cast<int>(absl::ToInt64Milliseconds(unanswered_limit)));
  SetOption(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
  SetOption(fd, IPPROTO_TCP, TCP_KEEPIDLE, 2);
  SetOption(fd, IPPROTO_TCP, TCP_KEEPINTVL, 1);
  SetOption(fd, IPPROTO_TCP, TCP_KEEPCNT, 3);
}

}  // namespace

PeerConnection::PeerConnection(Socket socket, absl::Duration unanswered_limit)
    : socket_(std::move(socket)), remote_(socket_.RemoteName()), reader_(kMaxHelloBytes) {
  Tune(socket_.tcp().native_handle(), unanswered_limit);
  boost::system::error_code error;
  writes_at_once_ = !socket_.tcp().non_blocking(true, error);
}

void PeerConnection::Start(OnFrame on_frame, OnBroken on_broken) {
  SetCallbacks(std::move(on_frame), std::move(on_broken));
  Read();
}

void PeerConnection::SetCallbacks(OnFrame on_frame, OnBroken on_broken) {
  on_frame_ = std::move(on_frame);
  on_broken_ = std::move(on_broken);
}

void PeerConnection::Flush() {
  if (closed_ || !writing_.empty() || waiting_.empty()) return;
  // A write that completes here needs no further turn of the loop. The write below reports any error.
  if (writes_at_once_ && waiting_.capacity() <= kKeepWriteBufferBytes && !socket_.is_tls()) {
    boost::system::error_code error;
    waiting_.erase(0, socket_.write_some(boost::asio::buffer(waiting_), error));
    if (waiting_.empty()) return;
  }
  writing_.swap(waiting_);
  boost::asio::async_write(socket_, boost::asio::buffer(writing_),
                           [self = shared_from_this()](const boost::system::error_code& error, size_t) {
                             if (self->closed_) return;
                             if (error) return self->Break(error.message());
                             if (self->writing_.capacity() > kKeepWriteBufferBytes) {
                               std::string().swap(self->writing_);
                             } else {
                               self->writing_.clear();
                             }
                             self->Flush();
                           });
}

absl::Duration PeerConnection::RoundTrip() {
  tcp_info info{};
  socklen_t bytes = sizeof(info);
  if (closed_ || getsockopt(socket_.tcp().native_handle(), IPPROTO_TCP, TCP_INFO, &info, &bytes) != 0) {
    return absl::ZeroDuration();
  }
  return absl::Microseconds(info.tcpi_rtt);
}

std::optional<boost::asio::ip::address> PeerConnection::RemoteAddress() {
  boost::system::error_code error;
  const boost::asio::ip::tcp::endpoint remote = socket_.tcp().remote_endpoint(error);
  return error ? std::nullopt : std::optional(remote.address());
}

void PeerConnection::Close() {
  if (closed_) return;
  closed_ = true;
  socket_.close();
  // The callbacks may own what owns us, and may be running now.
  boost::asio::post(socket_.get_executor(),
                    [on_frame = std::move(on_frame_), on_broken = std::move(on_broken_)] {});
  on_frame_ = nullptr;
  on_broken_ = nullptr;
}

void PeerConnection::Read() {
  const std::span<char> space = reader_.Space();
  socket_.async_read_some(boost::asio::buffer(space.data(), space.size()),
                          [self = shared_from_this()](const boost::system::error_code& error, size_t bytes) {
                            if (self->closed_) return;
                            if (error == boost::asio::error::eof)
                              return self->Break("closed by the other side");
                            if (error) return self->Break(error.message());
                            self->Received(bytes);
                          });
}

void PeerConnection::Received(size_t bytes) {
  reader_.Commit(bytes);
  for (bool is_first = true; !closed_; is_first = false) {
    absl::StatusOr<std::optional<Frame>> frame = reader_.Next();
    if (!frame.ok()) {
      malformed_ = true;
      return Break(std::string(frame.status().message()));
    }
    if (!frame->has_value()) {
      if (is_first && on_bytes_) on_bytes_();
      break;
    }
    // Held here while it runs: it may set another one, or close the connection.
    OnFrame on_frame = std::exchange(on_frame_, nullptr);
    on_frame(**frame);
    if (!closed_ && on_frame_ == nullptr) on_frame_ = std::move(on_frame);
  }
  if (!closed_) Read();
}

void PeerConnection::Break(const std::string& reason) {
  const OnBroken on_broken = std::move(on_broken_);
  on_broken_ = nullptr;
  Close();
  if (on_broken) on_broken(reason);
}

}  // namespace cairn::server
