#include "client/agent/http/http_server.h"

#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <list>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "boost/asio/co_spawn.hpp"
#include "boost/asio/detached.hpp"
#include "boost/asio/write.hpp"
#include "boost/beast/core/flat_buffer.hpp"
#include "boost/beast/http/parser.hpp"
#include "boost/beast/http/read.hpp"
#include "common/listen_backlog.h"

namespace cairn::agent {
namespace {

namespace asio = boost::asio;
namespace http = boost::beast::http;
using asio::ip::tcp;
using boost::system::error_code;

constexpr std::chrono::seconds kTimeForAnswer(60);  // for a program to read it
// Without a free descriptor, another attempt at once would only spin.
constexpr std::chrono::milliseconds kPauseAfterFailedAccept(100);

auto ErrorInto(error_code& error) { return asio::redirect_error(asio::use_awaitable, error); }

std::string HeadOfAnswer(const HttpAnswer& answer, bool keeps_alive) {
  const std::string reason = answer.reason.empty()
                                 ? std::string(http::obsolete_reason(http::int_to_status(answer.status)))
                                 : answer.reason;
  std::string head = absl::StrCat("HTTP/1.1 ", answer.status, " ", reason, "\r\n");
  for (const auto& [name, value] : answer.headers) {
    const auto is_named = [&name](const char* other) { return absl::EqualsIgnoreCase(name, other); };
    if (std::ranges::none_of(std::array{"connection", "content-length", "keep-alive", "transfer-encoding"},
                             is_named))
      absl::StrAppend(&head, name, ": ", value, "\r\n");
  }
  absl::StrAppend(&head, "Content-Length: ", answer.body.size(),
                  "\r\nConnection: ", keeps_alive ? "keep-alive" : "close", "\r\n\r\n");
  return head;
}

// Returns false if the program has not taken it.
Async<bool> WriteAnswer(tcp::socket& socket, HttpAnswer answer, bool keeps_alive) {
  error_code error;
  const std::string head = HeadOfAnswer(answer, keeps_alive);
  std::array<asio::const_buffer, 2> parts = {asio::buffer(head), asio::buffer(answer.body)};
  // Most answers fit into the socket, which does not block.
  const size_t written = socket.write_some(parts, error);
  if (written == head.size() + answer.body.size()) co_return true;
  parts[1] += written - std::min(written, head.size());
  parts[0] += written;
  const Lifetime writing;
  asio::steady_timer limit(socket.get_executor(), kTimeForAnswer);
  limit.async_wait(writing.Guard([&socket](error_code failed) { failed = socket.close(failed); }));
  co_await asio::async_write(socket, parts, ErrorInto(error));
  co_return !error;
}

// A close with unread input would reset the connection, and the program would not see the refusal.
Async<void> RefuseAndDrain(tcp::socket& socket, std::optional<HttpAnswer> refusal) {
  if (!refusal.has_value()) co_return;
  co_await WriteAnswer(socket, *std::move(refusal), /*keeps_alive=*/false);
  error_code error;
  error = socket.shutdown(tcp::socket::shutdown_send, error);
  const Lifetime draining;
  asio::steady_timer limit(socket.get_executor(), std::chrono::seconds(1));
  limit.async_wait(draining.Guard([&socket](error_code failed) { failed = socket.close(failed); }));
  std::string dropped(16 << 10, '\0');
  while (!error) co_await socket.async_read_some(asio::buffer(dropped), ErrorInto(error));
}

}  // namespace

std::optional<std::string_view> HeaderOf(const ProgramRequest& request, const char* name) {
  const auto found = request.find(name);
  if (found == request.end()) return std::nullopt;
  return std::string_view(found->value().data(), found->value().size());
}

BrowserHeaders BrowserHeadersOf(const ProgramRequest& request) {
  return {HeaderOf(request, "host").value_or(""), HeaderOf(request, "user-agent").value_or(""),
          HeaderOf(request, "origin"), HeaderOf(request, "sec-fetch-site")};
}

struct HttpServer::Core : std::enable_shared_from_this<Core> {
  Core(const asio::any_io_executor& executor, Options given)
      : options(std::move(given)), acceptor(executor), pause(executor) {}

  void Accept();
  bool MakeRoom();
  static Async<void> Serve(std::shared_ptr<Core> core, tcp::socket socket);

  const Options options;
  tcp::acceptor acceptor;
  asio::steady_timer pause;
  std::list<Connection*> connections;  // The one that has waited longest for a request is first.
};

class HttpServer::Connection final : public Program {
 public:
  Connection(Core& core, tcp::socket socket)
      : core_(core),
        socket_(std::move(socket)),
        descriptor_(socket_.native_handle()),
        limit_(socket_.get_executor()),
        place_(core.connections.insert(core.connections.end(), this)) {
    buffer_.max_size(2 * size_t{core.options.most_head_bytes});
  }
  ~Connection() override { core_.connections.erase(place_); }

  bool is_open() const { return socket_.is_open(); }
  bool is_idle() const { return is_idle_ && is_open(); }
  bool has_left() const override { return has_left_; }

  bool HasClosed() const override {
    char byte = 0;
    const ssize_t count = recv(descriptor_, &byte, 1, MSG_PEEK | MSG_DONTWAIT);
    return count == 0 || (count < 0 && errno != EAGAIN);
  }

  void Close() {
    error_code ignored;
    ignored = socket_.close(ignored);
  }

  void WatchForHangUp(std::function<void()> gone) override {
    is_watched_ = true;
    socket_.async_wait(tcp::socket::wait_read, watching_.Guard([this, gone](const error_code& error) {
      char byte = 0;
      const ssize_t count = error ? 0 : recv(descriptor_, &byte, 1, MSG_PEEK | MSG_DONTWAIT);
      if (count < 0 && errno == EAGAIN) return WatchForHangUp(gone);
      if (count > 0) return;  // It is the next request.
      has_left_ = true;
      gone();
    }));
  }

  // Returns false if the connection must end.
  Async<bool> ServeRequest() {
    const Options& options = core_.options;
    is_idle_ = true;
    core_.connections.splice(core_.connections.end(), core_.connections, place_);
    if (options.time_for_request.has_value()) {
      limit_.expires_after(*options.time_for_request);
      limit_.async_wait(reading_.Guard([this](const error_code&) { Close(); }));
    }
    error_code error;
    http::request_parser<http::string_body> parser;
    parser.header_limit(options.most_head_bytes);
    parser.body_limit(options.most_body_bytes);
    co_await http::async_read_header(socket_, buffer_, parser, ErrorInto(error));
    if (!error && !parser.is_done()) {
      constexpr std::string_view kContinue = "HTTP/1.1 100 Continue\r\n\r\n";
      if (parser.get().count(http::field::expect) > 0)
        co_await asio::async_write(socket_, asio::buffer(kContinue), ErrorInto(error));
      co_await http::async_read(socket_, buffer_, parser, ErrorInto(error));
    }
    if (options.time_for_request.has_value()) reading_.Restart();
    if (error && error != http::error::end_of_stream && is_open()) {
      const Fault large = parser.get().method() == http::verb::post ? Fault::kLargePost : Fault::kLargeBody;
      std::optional<HttpAnswer> refusal =
          options.refuse(error == http::error::body_limit ? large : Fault::kMalformed, error.message());
      co_await RefuseAndDrain(socket_, std::move(refusal));
    }
    if (error || !is_open()) co_return false;

    is_idle_ = false;
    const bool keeps_alive = parser.get().keep_alive() && parser.get().method() != http::verb::head;
    HttpAnswer answer = co_await options.answer(parser.release(), *this);
    if (std::exchange(is_watched_, false)) {
      watching_.Restart();
      error = socket_.cancel(error);
    }
    if (has_left_) co_return false;
    const bool is_taken = co_await WriteAnswer(socket_, std::move(answer), keeps_alive);
    co_return is_taken&& keeps_alive;
  }

 private:
  Core& core_;
  tcp::socket socket_;
  const int descriptor_;
  asio::steady_timer limit_;
  const std::list<Connection*>::iterator place_;
  boost::beast::flat_buffer buffer_;
  bool is_idle_ = true, is_watched_ = false, has_left_ = false;
  Lifetime reading_, watching_;
};

void HttpServer::Core::Accept() {
  acceptor.async_accept([self = shared_from_this()](const error_code& error, tcp::socket socket) {
    if (!self->acceptor.is_open()) return;
    if (!error) asio::co_spawn(self->acceptor.get_executor(), Serve(self, std::move(socket)), asio::detached);
    if (!error || error == asio::error::connection_aborted) return self->Accept();
    self->pause.expires_after(kPauseAfterFailedAccept);
    self->pause.async_wait([self](const error_code&) {
      if (self->acceptor.is_open()) self->Accept();
    });
  });
}

bool HttpServer::Core::MakeRoom() {
  if (connections.size() < options.most_connections ||
      std::cmp_less(std::ranges::count_if(connections, &Connection::is_open), options.most_connections))
    return true;
  const auto idle = std::ranges::find_if(connections, &Connection::is_idle);
  if (idle != connections.end()) (*idle)->Close();
  return idle != connections.end();
}

Async<void> HttpServer::Core::Serve(std::shared_ptr<Core> core, tcp::socket socket) {
  if (!core->acceptor.is_open()) co_return;
  error_code ignored;
  ignored = socket.set_option(tcp::no_delay(true), ignored);
  ignored = socket.non_blocking(true, ignored);
  if (!core->MakeRoom()) {
    std::optional<HttpAnswer> refusal = core->options.refuse(Fault::kTooManyConnections, "");
    co_await RefuseAndDrain(socket, std::move(refusal));
    co_return;
  }
  Connection connection(*core, std::move(socket));
  for (bool goes_on = true; goes_on;) goes_on = co_await connection.ServeRequest();
}

HttpServer::HttpServer(const asio::any_io_executor& executor, Options options)
    : core_(std::make_shared<Core>(executor, std::move(options))) {}

HttpServer::~HttpServer() {
  error_code ignored;
  ignored = core_->acceptor.close(ignored);
  core_->pause.cancel();
  for (Connection* connection : core_->connections) connection->Close();
}

absl::Status HttpServer::Listen(const std::string& host, uint16_t port) {
  tcp::acceptor& acceptor = core_->acceptor;
  error_code error;
  const tcp::endpoint endpoint(asio::ip::make_address(host, error), port);
  if (!error) error = acceptor.open(endpoint.protocol(), error);
  if (!error) error = acceptor.set_option(tcp::acceptor::reuse_address(true), error);
  if (!error) error = acceptor.bind(endpoint, error);
  if (!error) error = acceptor.listen(kListenBacklog, error);
  if (error) return absl::UnavailableError(error.message());
  core_->Accept();
  return absl::OkStatus();
}

uint16_t HttpServer::port() const {
  error_code ignored;
  return core_->acceptor.local_endpoint(ignored).port();
}

size_t HttpServer::connections() const { return core_->connections.size(); }

}  // namespace cairn::agent
