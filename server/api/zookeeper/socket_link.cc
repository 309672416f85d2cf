#include "server/api/zookeeper/socket_link.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <array>
#include <optional>
#include <string>
#include <utility>

#include "boost/asio/post.hpp"
#include "server/api/zookeeper/certificate_names.h"
#include "server/api/zookeeper/connection.h"

namespace cairn::zookeeper {
namespace {

constexpr size_t kSocketReadBytes = 64 << 10;
constexpr size_t kTlsReadBytes = 1 << 20;
constexpr size_t kWordBytes = 4;
// A client must send its handshake, or take its last bytes, within this time.
constexpr absl::Duration kLinkPatience = absl::Seconds(10);

// The pending waits own the link. The link always waits for input or for an error, so it notices when the
// member closes its socket. Once the client has gone, the link owns itself until the last requests
// have run.
class SocketLink final : public Link, public std::enable_shared_from_this<SocketLink> {
 public:
  SocketLink(std::shared_ptr<wire::TcpClient> client, Hub& hub, FourLetterWords& words)
      : client_(std::move(client)), hub_(hub), words_(words) {}
  ~SocketLink() override { Close(); }

  void Start();
  void Send(std::string* bytes) override;
  size_t unsent() const override { return output_.size() - written_; }
  void ResumeInput() override { AwaitInput(); }
  absl::Duration TimeSinceAck() override;
  void LogIn(std::string token, absl::AnyInvocable<void(absl::StatusOr<Caller>)> done) override {
    client_->Admit(std::move(token), std::move(done));
  }
  void Close() override;

 private:
  using ErrorCode = wire::Socket::ErrorCode;
  using Tcp = wire::Socket::Tcp;

  wire::Socket& socket() { return client_->socket(); }
  void AwaitInput();
  void AwaitClose();
  void Read();
  void OnEndOfInput();
  void OnFirstBytes(std::string_view bytes);
  void Write();

  const std::shared_ptr<wire::TcpClient> client_;
  Hub& hub_;
  FourLetterWords& words_;
  std::string first_bytes_;
  std::string output_;
  size_t written_ = 0;
  bool awaits_input_ = false;
  bool awaits_close_ = false;
  bool awaits_space_ = false;
  bool has_answered_word_ = false;
  bool input_has_ended_ = false;
  bool cannot_write_ = false;
  bool closed_ = false;
  std::shared_ptr<SocketLink> self_;  // set once the client has gone
  std::unique_ptr<server::Timer> patience_;
  std::optional<Connection> connection_;
};

void SocketLink::Start() {
  ErrorCode ignored;
  ignored = socket().tcp().set_option(Tcp::no_delay(true), ignored);
  ignored = socket().tcp().non_blocking(true, ignored);
  client_->AwaitLoginFor(hub_.options().login_timeout);
  patience_ = hub_.kernel().loop().After(kLinkPatience, [this] {
    if (!connection_.has_value() || connection_->session() == 0) Close();
  });
  AwaitInput();
}

void SocketLink::AwaitInput() {
  if (closed_ || input_has_ended_ || std::exchange(awaits_input_, true)) return;
  socket().async_wait(Tcp::socket::wait_read, [self = shared_from_this()](const ErrorCode& error) {
    self->awaits_input_ = false;
    error ? self->Close() : self->Read();
  });
}

void SocketLink::AwaitClose() {
  if (std::exchange(awaits_close_, true)) return;
  // After a reset the socket still holds input, so the link lives until it may read again.
  socket().tcp().async_wait(Tcp::socket::wait_error, [self = shared_from_this()](const ErrorCode& error) {
    if (error || self->closed_) return self->Close();
    self->self_ = self;
  });
}

void SocketLink::Read() {
  if (closed_) return;
  std::array<char, kSocketReadBytes> buffer;  // NOLINT(cppcoreguidelines-pro-type-member-init)
  ErrorCode error;
  const auto read_some = [&] {
    return std::string_view(buffer.data(), socket().read_some(boost::asio::buffer(buffer), error));
  };
  std::string_view bytes = read_some();
  if (error == boost::asio::error::would_block) return AwaitInput();
  if (error) return OnEndOfInput();
  // TLS reads nothing after a failed write, so all that has arrived is read before the first answer.
  std::string joined;
  if (socket().is_tls() && connection_.has_value() && connection_->session() != 0) {
    for (joined = bytes; !error && joined.size() < kTlsReadBytes;) joined += read_some();
    bytes = joined;
  }
  if (connection_.has_value()) {
    connection_->OnInput(bytes);
  } else if (!has_answered_word_) {
    OnFirstBytes(bytes);
  }
  if (error && error != boost::asio::error::would_block) return OnEndOfInput();
  if (closed_) return;
  !connection_.has_value() || connection_->wants_input() ? AwaitInput() : AwaitClose();
}

void SocketLink::OnEndOfInput() {
  if (closed_ || !socket().is_open() || !connection_.has_value()) return Close();
  input_has_ended_ = true;
  self_ = shared_from_this();
  patience_ = hub_.kernel().loop().After(connection_->timeout() + kLinkPatience, [this] { Close(); });
  connection_->OnEndOfInput();
}

void SocketLink::OnFirstBytes(std::string_view bytes) {
  if (first_bytes_.append(bytes).size() < kWordBytes) return;
  const std::string first = std::exchange(first_bytes_, {});
  ErrorCode ignored;
  Peer peer{.address = client_->origin().address,
            .port = socket().tcp().remote_endpoint(ignored).port(),
            .certificate_names = CertificateNames(socket().certificate()),
            .caller = client_->TryWithoutToken()};
  if (std::optional<std::string> answer =
          words_.Answer(std::string_view(first).substr(0, kWordBytes), peer)) {
    has_answered_word_ = true;
    return Send(&*answer);
  }
  connection_.emplace(hub_, *this, std::move(peer)).OnInput(first);
}

void SocketLink::Send(std::string* bytes) {
  if (cannot_write_) return bytes->clear();
  if (output_.empty()) {
    output_.swap(*bytes);
  } else {
    if (written_ >= output_.size() / 2) output_.erase(0, std::exchange(written_, 0));
    output_.append(*bytes);
  }
  bytes->clear();
  if (!awaits_space_) Write();
}

absl::Duration SocketLink::TimeSinceAck() {
  tcp_info info{};
  socklen_t size = sizeof info;
  if (getsockopt(socket().tcp().native_handle(), IPPROTO_TCP, TCP_INFO, &info, &size) != 0 ||
      info.tcpi_state == TCP_CLOSE)
    return absl::InfiniteDuration();
  return absl::Milliseconds(info.tcpi_last_ack_recv);
}

void SocketLink::Write() {
  ErrorCode error;
  while (!error && unsent() > 0)
    written_ += socket().write_some(boost::asio::buffer(output_.data() + written_, unsent()), error);
  if (!error) {
    output_.clear();
    written_ = 0;
    if (output_.capacity() > kSocketReadBytes) std::string().swap(output_);
    // A close with unread input would reset the connection, and could destroy the answer.
    if (has_answered_word_) socket().shutdown_send();
    return;
  }
  // Send() must not call back into the connection, so a broken socket is handled later, too.
  awaits_space_ = true;
  auto go_on = [self = shared_from_this()](const ErrorCode& failure) {
    if (self->closed_ || !self->socket().is_open()) return self->Close();
    self->awaits_space_ = false;
    // The client has gone, but the socket may still hold its last requests. A read finds their end.
    self->cannot_write_ = failure.failed();
    if (self->cannot_write_) self->written_ = self->output_.size();
    self->Write();
    if (self->connection_.has_value()) self->connection_->OnSent();
  };
  if (error == boost::asio::error::would_block) return socket().async_wait(Tcp::socket::wait_write, go_on);
  boost::asio::post(socket().get_executor(), [go_on, error] { go_on(error); });
}

void SocketLink::Close() {
  if (std::exchange(closed_, true)) return;
  patience_.reset();
  client_->Close();
  if (connection_.has_value()) connection_->Close();
  // The connection may be the caller, so the link ends later.
  if (self_ != nullptr) boost::asio::post(socket().get_executor(), [self = std::move(self_)] {});
}

}  // namespace

void ServeClient(std::shared_ptr<wire::TcpClient> client, Hub& hub, FourLetterWords& words) {
  std::make_shared<SocketLink>(std::move(client), hub, words)->Start();
}

}  // namespace cairn::zookeeper
