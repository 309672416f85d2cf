#include "common/http/client_connection.h"

#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <chrono>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "boost/asio/ip/udp.hpp"
#include "boost/asio/redirect_error.hpp"
#include "boost/asio/ssl/error.hpp"
#include "boost/asio/use_awaitable.hpp"
#include "boost/asio/write.hpp"
#include "boost/beast/http/parser.hpp"
#include "boost/beast/http/string_body.hpp"
#include "common/crypto/trust.h"
#include "common/http/answer_head.h"

namespace cairn {
namespace {

namespace asio = boost::asio;
namespace http = boost::beast::http;
using asio::awaitable;
using boost::system::error_code;

constexpr std::chrono::milliseconds kNextAddressDelay(250);
constexpr uint32_t kHeadLimit = 64 << 10;  // with the interim answers
constexpr absl::Duration kLookupLimitWithProxy = absl::Seconds(1);

auto Into(error_code& error) { return asio::redirect_error(asio::use_awaitable, error); }

// Linux gives the same error if no local port is free, and if the machine has no address for that network.
// UDP has its own ports, and its connect() sends nothing.
bool HasSourceAddressFor(const asio::any_io_executor& executor, const asio::ip::tcp::endpoint& target) {
  error_code error;
  asio::ip::udp::socket socket(executor);
  error = socket.connect({target.address(), target.port()}, error);
  return error != boost::system::errc::address_not_available;
}

}  // namespace

ClientConnection::ClientConnection(const asio::any_io_executor& executor, server::NameLookups& names,
                                   absl::Duration time_limit)
    : names_(names), time_limit_(time_limit), clock_(executor), news_(executor), socket_(executor) {
  StartClock(time_limit);
}

void ClientConnection::StartClock(absl::Duration limit) {
  is_late_ = false;
  running_limit_ = limit;
  clock_lifetime_.Restart();
  WaitForClock(absl::ToChronoNanoseconds(limit));
}

void ClientConnection::WaitForClock(std::chrono::nanoseconds time) {
  clock_.expires_after(time);
  clock_.async_wait(clock_lifetime_.Guard([this](const error_code&) {
    TakeWaitOfLookup();
    excused_.count() > 0 ? WaitForClock(std::exchange(excused_, {})) : Cancel();
  }));
}

void ClientConnection::TakeWaitOfLookup() {
  if (excuses_queued_lookups_ && lookup_ != nullptr) excused_ += lookup_->waited.exchange({});
}

// A lookup that has begun since the cancellation still has its wait.
bool ClientConnection::lookup_was_queued() const {
  return is_late_ && lookup_ != nullptr && (!lookup_->begun || lookup_->waited.load().count() > 0);
}

void ClientConnection::Cancel() {
  is_late_ = true;
  clock_lifetime_.End();
  clock_.cancel();
  news_.cancel();
  socket_ = asio::ip::tcp::socket(socket_.get_executor());
}

bool ClientConnection::IsOpenAndQuiet() {
  char byte = 0;
  return socket_.is_open() && recv(socket_.native_handle(), &byte, 1, MSG_PEEK | MSG_DONTWAIT) < 0 &&
         errno == EAGAIN;
}

asio::ip::address ClientConnection::local_address() const {
  error_code ignored;
  return socket_.local_endpoint(ignored).address();
}

bool ClientConnection::Fail(Step step, const error_code& error, const std::string& cause) {
  failure_ = {step, error, cause.empty() ? error.message() : cause};
  if (is_late_)
    failure_ = {step, asio::error::timed_out, "no answer within " + absl::FormatDuration(running_limit_)};
  return false;
}

std::string ClientConnection::Problem() const {
  const std::array<std::string, 6> steps = {"resolving " + looked_up_ + ": ",
                                            "",
                                            "connecting: ",
                                            "TLS: ",
                                            "writing the request: ",
                                            "reading the answer: "};
  return steps[static_cast<size_t>(failure_.step)] + failure_.cause;
}

awaitable<bool> ClientConnection::Open(const Route& route) {
  tls_.reset();
  const std::optional<absl::Duration> limit =
      route.proxy.has_value() ? kLookupLimitWithProxy : route.lookup_limit;
  std::vector<Endpoint> endpoints = co_await Resolve(route.url, limit);
  const size_t refused = std::erase_if(endpoints, [&](const Endpoint& endpoint) {
    const absl::Status allowed = route.check_address ? route.check_address(endpoint) : absl::OkStatus();
    if (!allowed.ok()) Fail(Step::kCheckAddress, {}, std::string(allowed.message()));
    return !allowed.ok();
  });
  bool is_open = false;
  if (!route.proxy.has_value()) {
    is_open = co_await Connect(std::move(endpoints), route);
  } else if (refused == 0) {
    // The proxy chooses among the addresses, so all must be allowed. In some networks only it knows the name.
    is_open = co_await OpenTunnel(route, *route.proxy);
    failure_.is_at_proxy = !is_open;
  }
  if (!is_open || !route.url.tls) co_return is_open;
  co_return co_await StartTls(route);
}

// Returns no address after a failure.
awaitable<std::vector<ClientConnection::Endpoint>> ClientConnection::Resolve(
    const server::Url& url, std::optional<absl::Duration> own_limit) {
  error_code error, ignored;
  const asio::ip::address literal = asio::ip::make_address(url.host, error);
  if (!error) co_return std::vector<Endpoint>(1, Endpoint(literal, url.port));
  if (own_limit.has_value()) StartClock(*own_limit);
  std::vector<Endpoint> endpoints;
  const Lifetime waiting;
  looked_up_ = url.host;
  if (!is_late_) {
    TakeWaitOfLookup();
    lookup_ = names_.Begin(url.host, std::to_string(url.port),
                           waiting.Guard([&](error_code failed, const server::NameLookups::Found& found) {
                             error = failed ? failed : asio::error::no_data;
                             endpoints = server::NameLookups::AddressesIn(found, 0);
                             news_.cancel();
                           }));
    news_.expires_at(asio::steady_timer::time_point::max());
    co_await news_.async_wait(Into(ignored));
    lookup_->given_up = true;
  }
  if (endpoints.empty()) Fail(Step::kResolve, error);
  if (own_limit.has_value()) StartClock(time_limit_);
  co_return endpoints;
}

// An address that drops packets must not use up the time of the others. So the next attempt begins after a
// short delay, or when one has failed, and the first connection wins.
awaitable<bool> ClientConnection::Connect(std::vector<Endpoint> endpoints, const Route& route) {
  if (endpoints.empty()) co_return false;
  std::vector<asio::ip::tcp::socket> sockets;
  sockets.reserve(endpoints.size());
  asio::ip::tcp::socket* winner = nullptr;
  size_t failed = 0;
  bool lacks_port = false;
  error_code last_error, ignored;
  const Lifetime racing;
  while (winner == nullptr && failed < endpoints.size() && !is_late_) {
    if (const size_t next = sockets.size(); next < endpoints.size()) {
      asio::ip::tcp::socket& socket = sockets.emplace_back(socket_.get_executor());
      if (!socket.open(endpoints[next].protocol(), ignored)) {
        if (hooks_.on_socket) hooks_.on_socket(socket.native_handle());
        if (is_late_) break;
        if (route.source.has_value()) ignored = socket.bind({*route.source, 0}, ignored);
      }
      socket.async_connect(endpoints[next], racing.Guard([&, next](const error_code& error) {
        if (error) ++failed;
        if (!error && winner == nullptr) winner = &sockets[next];
        last_error = error;
        lacks_port = lacks_port || (error == boost::system::errc::address_not_available &&
                                    HasSourceAddressFor(socket_.get_executor(), endpoints[next]));
        news_.cancel();
      }));
    }
    news_.expires_at(sockets.size() < endpoints.size() ? std::chrono::steady_clock::now() + kNextAddressDelay
                                                       : asio::steady_timer::time_point::max());
    co_await news_.async_wait(Into(ignored));
  }
  if (winner == nullptr && lacks_port)
    co_return Fail(Step::kConnect, asio::error::address_in_use, "no local port is free");
  if (winner == nullptr || is_late_) co_return Fail(Step::kConnect, last_error);
  socket_ = std::move(*winner);
  ignored = socket_.set_option(asio::ip::tcp::no_delay(true), ignored);
  co_return true;
}

awaitable<bool> ClientConnection::OpenTunnel(const Route& route, const server::CheckUrl& proxy) {
  std::vector<Endpoint> endpoints = co_await Resolve(proxy, route.lookup_limit);
  const bool is_connected = co_await Connect(std::move(endpoints), route);
  if (!is_connected) co_return false;
  std::string request =
      absl::StrCat("CONNECT ", route.url.HostPort(), " HTTP/1.1\r\nHost: ", route.url.HostPort(), "\r\n");
  if (!proxy.credentials.empty())
    absl::StrAppend(&request, "Proxy-Authorization: Basic ", absl::Base64Escape(proxy.credentials), "\r\n");
  request += "\r\n";
  const HttpAnswer answer = co_await Ask(std::move(request));
  if (answer.status == 0 || answer.passes()) co_return answer.passes();
  co_return Fail(Step::kConnect, {}, absl::StrCat("HTTP ", answer.status));
}

awaitable<bool> ClientConnection::StartTls(const Route& route) {
  if (hooks_.on_tls) hooks_.on_tls();
  if (is_late_) co_return Fail(Step::kTls, {});
  tls_ = std::make_unique<asio::ssl::stream<asio::ip::tcp::socket&>>(socket_, *route.tls);
  SSL* const native = tls_->native_handle();
  const server::Url named{route.tls_name.empty() ? route.url.host : route.tls_name};
  // Drop a final dot, because servers in Go refuse such a name.
  const std::string server_name(absl::StripSuffix(named.host, "."));
  if (!named.IsAddress()) SSL_set_tlsext_host_name(native, server_name.c_str());
  const bool verifies = SSL_get_verify_mode(native) != SSL_VERIFY_NONE;
  if (verifies && !ExpectHost(SSL_get0_param(native), named.host))
    co_return Fail(Step::kTls, {}, "the server name is neither a host name nor an address");
  static constexpr std::array<unsigned char, 3> kHttp2 = {2, 'h', '2'};
  if (route.wants_http2) SSL_set_alpn_protos(native, kHttp2.data(), kHttp2.size());
  error_code error;
  co_await tls_->async_handshake(asio::ssl::stream_base::client, Into(error));
  if (!error) co_return true;
  const auto verdict = verifies ? SSL_get_verify_result(native) : X509_V_OK;
  co_return Fail(Step::kTls, error,
                 verdict == X509_V_OK
                     ? ""
                     : absl::StrCat(error.message(), ": ", X509_verify_cert_error_string(verdict)));
}

awaitable<bool> ClientConnection::Write(std::string bytes) {
  error_code error;
  if (tls_ != nullptr) {
    co_await asio::async_write(*tls_, asio::buffer(bytes), Into(error));
  } else {
    co_await asio::async_write(socket_, asio::buffer(bytes), Into(error));
  }
  co_return !error || Fail(Step::kWrite, error);
}

awaitable<bool> ClientConnection::Read(std::string* bytes) {
  const size_t kept = bytes->size();
  bytes->resize(kept + 4096);
  error_code error;
  size_t count = 0;
  if (tls_ != nullptr) {
    count = co_await tls_->async_read_some(asio::buffer(*bytes) + kept, Into(error));
  } else {
    count = co_await socket_.async_read_some(asio::buffer(*bytes) + kept, Into(error));
  }
  bytes->resize(kept + count);
  co_return !error || Fail(Step::kRead, error);
}

awaitable<std::string> ClientConnection::ReadHead(bool for_check) {
  AnswerHead head(for_check);
  for (size_t received = 0; received < kHeadLimit;) {
    std::string bytes;
    const bool has_more = co_await Read(&bytes);
    if (!has_more) co_return "";
    received += bytes.size();
    if (std::optional<std::string> strict = head.Add(bytes)) co_return *std::move(strict);
  }
  Fail(Step::kRead, http::error::header_limit);
  co_return "";
}

awaitable<HttpAnswer> ClientConnection::Ask(std::string request, size_t body_limit) {
  status_of_head_ = 0;
  const bool is_sent = co_await Write(std::move(request));
  if (!is_sent) co_return HttpAnswer();
  http::response_parser<http::string_body> parser;
  parser.header_limit(kHeadLimit);
  parser.body_limit(body_limit == 0 ? UINT64_MAX : body_limit);
  parser.skip(body_limit == 0);
  std::string unparsed = co_await ReadHead(/*for_check=*/body_limit == 0);
  if (unparsed.empty()) co_return HttpAnswer();
  for (error_code error; !parser.is_done();) {
    if (unparsed.empty() || error == http::error::need_more) {
      const bool has_more = co_await Read(&unparsed);
      // An answer without a length ends with its connection. Many servers close that without TLS's notice.
      const bool has_ended =
          failure_.error == asio::error::eof || failure_.error == asio::ssl::error::stream_truncated;
      if (!has_more && has_ended && parser.is_header_done() && parser.need_eof()) break;
      if (!has_more) co_return HttpAnswer();
    }
    error = {};
    unparsed.erase(0, parser.put(asio::buffer(unparsed), error));
    if (parser.is_header_done() || error == http::error::body_limit)
      status_of_head_ = parser.get().result_int();
    // The parser does not limit the lines between chunks.
    if (unparsed.size() > kHeadLimit) error = http::error::header_limit;
    if (error && error != http::error::need_more) {
      Fail(Step::kRead, error);
      co_return HttpAnswer();
    }
  }
  auto& message = parser.get();
  if (message.result_int() == 0) Fail(Step::kRead, http::error::bad_status);
  HttpAnswer answer{message.result_int(), std::string(message.reason()),
                    std::string(message[http::field::location]), std::move(message.body())};
  if (body_limit == 0) co_return answer;
  for (const auto& field : message)
    answer.headers[std::string(field.name_string())] = std::string(field.value());
  co_return answer;
}

}  // namespace cairn
