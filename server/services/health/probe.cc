#include "server/services/health/probe.h"

#include <openssl/ssl.h>

#include <array>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "boost/asio/as_tuple.hpp"
#include "boost/asio/ip/tcp.hpp"
#include "boost/asio/ssl/host_name_verification.hpp"
#include "boost/asio/steady_timer.hpp"
#include "boost/asio/this_coro.hpp"
#include "boost/asio/use_awaitable.hpp"
#include "boost/asio/write.hpp"
#include "boost/beast/core/flat_buffer.hpp"
#include "boost/beast/core/tcp_stream.hpp"
#include "boost/beast/http/empty_body.hpp"
#include "boost/beast/http/parser.hpp"
#include "boost/beast/http/read.hpp"
#include "boost/beast/http/write.hpp"
#include "boost/beast/ssl/ssl_stream.hpp"
#include "server/services/health/grpc_exchange.h"

namespace cairn::server {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
namespace http = boost::beast::http;
using asio::awaitable;
using asio::ip::tcp;
using boost::system::error_code;

constexpr auto kAsync = asio::as_tuple(asio::use_awaitable);
constexpr size_t kHeadBytes = 16 << 10;
constexpr size_t kNoteBytes = 200;

using TlsStream = beast::ssl_stream<beast::tcp_stream>;

ProbeResult Result(cairn::v1::InstanceState state, std::string note) {
  for (char& c : note) {
    if (static_cast<unsigned char>(c) < ' ' || static_cast<unsigned char>(c) >= 0x7f) c = '?';
  }
  if (note.size() > kNoteBytes) note.resize(kNoteBytes);
  ProbeResult result;
  result.state = state;
  result.note = std::move(note);
  return result;
}
ProbeResult Bad(std::string note) { return Result(cairn::v1::INSTANCE_STATE_CRITICAL, std::move(note)); }

ProbeResult BadFor(const std::string& doing, const error_code& failed, const ProbeTarget& target) {
  if (failed == beast::error::timeout) {
    return Bad(absl::StrCat(doing, ": no answer within ", absl::FormatDuration(target.timeout)));
  }
  return Bad(absl::StrCat(doing, ": ", failed.message()));
}

bool UsesTls(const cairn::v1::Check& check) {
  return check.has_http() ? check.http().tls() : check.has_grpc() && check.grpc().tls();
}
bool Trusts(const cairn::v1::Check& check) {
  return check.has_http() ? check.http().tls_skip_verify() : check.grpc().tls_skip_verify();
}

std::string Authority(const ProbeTarget& target) {
  const bool is_v6 = target.host.find(':') != std::string::npos;
  return is_v6 ? absl::StrCat("[", target.host, "]:", target.port)
               : absl::StrCat(target.host, ":", target.port);
}

// What the server calls itself.
std::string ServerName(const ProbeTarget& target) {
  if (target.check.has_http() && !target.check.http().host().empty()) return target.check.http().host();
  return target.host;
}

template <typename Stream>
awaitable<ProbeResult> AskHttp(Stream& stream, const ProbeTarget& target) {
  const cairn::v1::HttpCheck& check = target.check.http();
  http::request<http::empty_body> request(http::verb::get, check.path().empty() ? "/" : check.path(), 11);
  request.set(http::field::host, check.host().empty() ? Authority(target) : check.host());
  request.set(http::field::user_agent, "cairn-check");
  request.set(http::field::accept, "*/*");
  request.keep_alive(false);
  const auto [not_written, written] = co_await http::async_write(stream, request, kAsync);
  if (not_written) co_return BadFor("writing the request", not_written, target);
  beast::flat_buffer buffer(kHeadBytes);
  http::response_parser<http::empty_body> parser;
  parser.header_limit(kHeadBytes);
  parser.body_limit(boost::none);  // it is not read, however long it is said to be
  const auto [not_read, read] = co_await http::async_read_header(stream, buffer, parser, kAsync);
  if (not_read) co_return BadFor("reading the answer", not_read, target);
  const unsigned status = parser.get().result_int();
  const std::string_view reason(parser.get().reason().data(), parser.get().reason().size());
  const std::string note = absl::StrCat("HTTP ", status, " ", std::string(reason));
  if (status >= 200 && status < 300) co_return Result(cairn::v1::INSTANCE_STATE_PASSING, note);
  if (status == 429) co_return Result(cairn::v1::INSTANCE_STATE_WARNING, note);
  co_return Bad(status >= 300 && status < 400 ? note + ": redirects are not followed" : note);
}

template <typename Stream>
awaitable<ProbeResult> AskGrpc(Stream& stream, const ProbeTarget& target) {
  GrpcExchange exchange(target.check.grpc().service(), Authority(target), target.check.grpc().tls());
  std::array<char, 4096> buffer;
  while (!exchange.result().has_value()) {
    const std::string output = exchange.TakeOutput();
    if (!output.empty()) {
      const auto [not_written, written] = co_await asio::async_write(stream, asio::buffer(output), kAsync);
      if (not_written) co_return BadFor("writing the request", not_written, target);
    }
    const auto [not_read, size] = co_await stream.async_read_some(asio::buffer(buffer), kAsync);
    if (not_read) co_return BadFor("reading the answer", not_read, target);
    if (!exchange.Feed({buffer.data(), size})) co_return Bad("the answer is no HTTP/2");
  }
  co_return Result(exchange.result()->state, exchange.result()->note);
}

template <typename Stream>
awaitable<ProbeResult> Ask(Stream& stream, const ProbeTarget& target) {
  if (target.check.has_http()) co_return co_await AskHttp(stream, target);
  co_return co_await AskGrpc(stream, target);
}

awaitable<ProbeResult> AskTls(const ProbeContext& context, beast::tcp_stream stream,
                              const ProbeTarget& target) {
  const bool trusts = Trusts(target.check);
  TlsStream tls(std::move(stream), trusts ? *context.trusting : *context.verifying);
  const std::string name = ServerName(target);
  error_code is_name;
  asio::ip::make_address(name, is_name);
  if (is_name) SSL_set_tlsext_host_name(tls.native_handle(), name.c_str());
  if (!trusts) tls.set_verify_callback(asio::ssl::host_name_verification(name));
  if (target.check.has_grpc()) {
    constexpr unsigned char kAlpn[] = {2, 'h', '2'};
    SSL_set_alpn_protos(tls.native_handle(), kAlpn, sizeof kAlpn);
  }
  const auto [failed] = co_await tls.async_handshake(asio::ssl::stream_base::client, kAsync);
  if (failed) co_return BadFor("TLS", failed, target);
  co_return co_await Ask(tls, target);
}

// Where the name leads, as far as checks may go there.
struct Resolved {
  std::vector<tcp::endpoint> endpoints;
  std::string problem;
  bool asked = true;  // false: the time was over before the name's turn came
};

// A name that is being looked up.
struct Question {
  Question(const asio::any_io_executor& executor, absl::Duration timeout)
      : over(executor, absl::ToChronoNanoseconds(timeout)) {}
  asio::steady_timer over;
  error_code failed = beast::error::timeout;
  NameLookups::Found found;
};

// Whoever asked goes on without the answer when the time is over.
awaitable<Resolved> LookUp(const ProbeContext& context, const ProbeTarget& target) {
  const auto executor = co_await asio::this_coro::executor;
  const auto question = std::make_shared<Question>(executor, target.timeout);
  const auto lookup =
      context.names->Begin(target.host, std::to_string(target.port),
                           [weak = std::weak_ptr(question)](error_code failed, NameLookups::Found found) {
                             const auto waiting = weak.lock();
                             if (waiting == nullptr) return;
                             waiting->failed = failed;
                             waiting->found = std::move(found);
                             waiting->over.cancel();
                           });
  co_await question->over.async_wait(kAsync);
  lookup->given_up = true;
  Resolved resolved;
  resolved.asked = lookup->begun;
  if (question->failed) {
    resolved.problem = BadFor(absl::StrCat("resolving ", target.host), question->failed, target).note;
  }
  for (const auto& each : question->found) resolved.endpoints.push_back(each.endpoint());
  co_return resolved;
}

awaitable<Resolved> Resolve(const ProbeContext& context, const ProbeTarget& target) {
  Resolved resolved;
  error_code is_name;
  const asio::ip::address literal = asio::ip::make_address(target.host, is_name);
  if (!is_name) {
    resolved.endpoints.emplace_back(literal, target.port);
  } else {
    resolved = co_await LookUp(context, target);
  }
  std::erase_if(resolved.endpoints, [&](const tcp::endpoint& endpoint) {
    const absl::Status allowed = context.targets->Check(endpoint.address(), endpoint.port());
    if (!allowed.ok()) resolved.problem = std::string(allowed.message());
    return !allowed.ok();
  });
  co_return resolved;
}

}  // namespace

awaitable<ProbeResult> RunProbe(ProbeContext context, std::shared_ptr<const ProbeTarget> target) {
  const auto executor = co_await asio::this_coro::executor;
  const auto began = std::chrono::steady_clock::now();
  const Resolved resolved = co_await Resolve(context, *target);
  if (!resolved.asked) {
    ProbeResult nothing =
        Bad(absl::StrCat("too many names are looked up at once: ", target->host, " had to wait"));
    nothing.ran = false;
    co_return nothing;
  }
  if (resolved.endpoints.empty()) co_return Bad(resolved.problem);
  beast::tcp_stream stream(executor);
  // For all that follows: each operation looks at the same moment.
  stream.expires_at(began + absl::ToChronoNanoseconds(target->timeout));
  const auto [not_connected, endpoint] = co_await stream.async_connect(resolved.endpoints, kAsync);
  if (not_connected) co_return BadFor("connecting", not_connected, *target);
  if (target->check.has_tcp()) co_return Result(cairn::v1::INSTANCE_STATE_PASSING, "connected");
  if (UsesTls(target->check)) co_return co_await AskTls(context, std::move(stream), *target);
  co_return co_await Ask(stream, *target);
}

}  // namespace cairn::server
