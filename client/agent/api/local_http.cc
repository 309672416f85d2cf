#include "client/agent/api/local_http.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <list>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "boost/asio/steady_timer.hpp"
#include "boost/beast/core/flat_buffer.hpp"
#include "boost/beast/core/tcp_stream.hpp"
#include "boost/beast/http/parser.hpp"
#include "boost/beast/http/read.hpp"
#include "boost/beast/http/string_body.hpp"
#include "boost/beast/http/write.hpp"
#include "common/browser_rules.h"
#include "common/listen_backlog.h"

namespace cairn::agent {
namespace {

namespace http = boost::beast::http;
using boost::asio::ip::tcp;
using boost::system::error_code;

constexpr size_t kMostConnections = 64;
constexpr uint32_t kMostRequestHeaderBytes = 8 << 10;
constexpr uint64_t kMostRequestBodyBytes = 32 << 10;
constexpr std::chrono::seconds kPatience{30};
// After an accept failed for want of descriptors or memory: trying again at once would only spin.
constexpr std::chrono::milliseconds kAcceptPause{100};

using HttpRequest = http::request<http::string_body>;

std::optional<std::string_view> HeaderOf(const HttpRequest& request, const char* name) {
  const auto found = request.find(name);
  if (found == request.end()) return std::nullopt;
  return std::string_view(found->value().data(), found->value().size());
}

bool IsFromWebPage(const HttpRequest& request) {
  const BrowserHeaders headers{HeaderOf(request, "host").value_or(""),
                               HeaderOf(request, "user-agent").value_or(""), HeaderOf(request, "origin"),
                               HeaderOf(request, "sec-fetch-site")};
  const bool changes = request.method() != http::verb::get;
  return headers.IsFromBrowser() && (!headers.HasLoopbackHost() || (changes && headers.IsCrossSite()));
}

}  // namespace

// What the connections share with the listener, and what may outlive both in handlers.
struct LocalHttp::Shared : std::enable_shared_from_this<Shared> {
  Shared(boost::asio::io_context& io, Methods taken, Handler answer)
      : methods(taken), acceptor(io), pause(io), handler(std::move(answer)) {}
  void Accept();
  void Take(tcp::socket socket);

  const Methods methods;
  tcp::acceptor acceptor;
  boost::asio::steady_timer pause;
  Handler handler;                                     // empty when the endpoint is gone
  std::list<std::shared_ptr<Connection>> connections;  // the one that has waited longest for a request first
};

class LocalHttp::Connection : public std::enable_shared_from_this<Connection> {
 public:
  Connection(tcp::socket socket, std::shared_ptr<Shared> shared)
      : stream_(std::move(socket)), shared_(std::move(shared)) {}

  void Start() {
    place_ = shared_->connections.insert(shared_->connections.end(), shared_from_this());
    Read();
  }

  // No answer is on its way to the client.
  bool idle() const { return idle_; }

  void End() {
    if (std::exchange(ended_, true)) return;
    error_code ignored;
    stream_.socket().close(ignored);
    shared_->connections.erase(place_);
  }

 private:
  void Read() {
    idle_ = true;
    shared_->connections.splice(shared_->connections.end(), shared_->connections, place_);
    parser_.emplace();
    parser_->header_limit(kMostRequestHeaderBytes);
    parser_->body_limit(shared_->methods == Methods::kAll ? kMostRequestBodyBytes : uint64_t{0});
    stream_.expires_after(kPatience);
    http::async_read(
        stream_, buffer_, *parser_, [self = shared_from_this()](const error_code& error, size_t) {
          if (self->ended_ || !self->shared_->handler) return self->End();
          if (error == http::error::body_limit && self->parser_->get().method() == http::verb::post) {
            return self->Send(self->RefuseBody(), /*keep_alive=*/false);
          }
          if (error) return self->End();
          const HttpRequest& request = self->parser_->get();
          self->Send(self->AnswerTo(request), request.keep_alive());
        });
  }

  static LocalAnswer RefuseMethod() {
    return {405, R"({"code":"UNIMPLEMENTED","message":"this endpoint answers GET only",)"
                 R"("hint":"register with a member, or in the agent's file"})"};
  }

  LocalAnswer RefuseBody() const {
    if (shared_->methods == Methods::kOnlyGet) return RefuseMethod();
    return {413, R"({"code":"RESOURCE_EXHAUSTED","message":"the body is larger than 32 KiB"})"};
  }

  LocalAnswer AnswerTo(const HttpRequest& request) const {
    if (shared_->methods == Methods::kOnlyGet && request.method() != http::verb::get) return RefuseMethod();
    if (IsFromWebPage(request)) {
      return {403,
              R"({"code":"PERMISSION_DENIED","message":"a page of another site may not use this endpoint"})"};
    }
    return shared_->handler(
        {std::string(request.method_string()), std::string(request.target()), request.body()});
  }

  void Send(LocalAnswer answer, bool keep_alive) {
    idle_ = false;
    response_ = http::response<http::string_body>(static_cast<http::status>(answer.status), 11,
                                                  std::move(answer.json) + "\n");
    response_.set(http::field::content_type, answer.type);
    if (!answer.source.empty()) response_.set("X-Cairn-Source", answer.source);
    response_.keep_alive(keep_alive);
    response_.prepare_payload();
    stream_.expires_after(kPatience);
    http::async_write(stream_, response_, [self = shared_from_this()](const error_code& error, size_t) {
      if (error || self->ended_ || !self->response_.keep_alive()) return self->End();
      self->Read();
    });
  }

  boost::beast::tcp_stream stream_;
  const std::shared_ptr<Shared> shared_;
  std::list<std::shared_ptr<Connection>>::iterator place_;  // in shared_->connections, until it has ended
  bool idle_ = true;
  bool ended_ = false;
  boost::beast::flat_buffer buffer_{kMostRequestHeaderBytes};
  std::optional<http::request_parser<http::string_body>> parser_;
  http::response<http::string_body> response_;
};

void LocalHttp::Shared::Accept() {
  acceptor.async_accept([self = shared_from_this()](const error_code& error, tcp::socket socket) {
    if (!self->acceptor.is_open()) return;
    if (!error) self->Take(std::move(socket));
    if (!error || error == boost::asio::error::connection_aborted) return self->Accept();
    self->pause.expires_after(kAcceptPause);
    self->pause.async_wait([self](const error_code& cancelled) {
      if (!cancelled && self->acceptor.is_open()) self->Accept();
    });
  });
}

void LocalHttp::Shared::Take(tcp::socket socket) {
  if (connections.size() >= kMostConnections) {
    const auto idle = std::find_if(connections.begin(), connections.end(),
                                   [](const auto& connection) { return connection->idle(); });
    if (idle == connections.end()) return;  // the socket closes with its object
    const std::shared_ptr<Connection> held = *idle;
    held->End();
  }
  std::make_shared<Connection>(std::move(socket), shared_from_this())->Start();
}

absl::StatusOr<std::unique_ptr<LocalHttp>> LocalHttp::Listen(boost::asio::io_context& io,
                                                             const std::string& host, uint16_t port,
                                                             Methods methods, Handler handler) {
  auto shared = std::make_shared<Shared>(io, methods, std::move(handler));
  error_code error;
  const tcp::endpoint endpoint(boost::asio::ip::make_address(host, error), port);
  if (!error) shared->acceptor.open(endpoint.protocol(), error);
  if (!error) shared->acceptor.set_option(tcp::acceptor::reuse_address(true), error);
  if (!error) shared->acceptor.bind(endpoint, error);
  if (!error) shared->acceptor.listen(kListenBacklog, error);
  if (error) {
    return absl::UnavailableError(absl::StrCat("cannot listen on ", host, ":", port, ": ", error.message(),
                                               "; give it another address by listen: …"));
  }
  shared->Accept();
  return std::unique_ptr<LocalHttp>(new LocalHttp(std::move(shared)));
}

LocalHttp::~LocalHttp() {
  shared_->handler = nullptr;
  error_code ignored;
  shared_->acceptor.close(ignored);
  shared_->pause.cancel();
  const auto connections = shared_->connections;
  for (const auto& connection : connections) connection->End();
}

uint16_t LocalHttp::port() const {
  error_code ignored;
  return shared_->acceptor.local_endpoint(ignored).port();
}

}  // namespace cairn::agent
