#include "server/services/health/probe.h"

#include <openssl/ssl.h>

#include <array>
#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "boost/asio/as_tuple.hpp"
#include "boost/asio/ip/tcp.hpp"
#include "boost/asio/steady_timer.hpp"
#include "boost/asio/this_coro.hpp"
#include "boost/asio/use_awaitable.hpp"
#include "boost/asio/write.hpp"
#include "boost/beast/core/tcp_stream.hpp"
#include "boost/beast/ssl/ssl_stream.hpp"
#include "common/crypto/trust.h"
#include "common/names/check_request.h"
#include "common/names/check_url.h"
#include "common/probe/http_probe.h"
#include "server/services/health/grpc_exchange.h"

namespace cairn::server {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
using asio::awaitable;
using asio::ip::tcp;
using boost::system::error_code;

constexpr auto kAsync = asio::as_tuple(asio::use_awaitable);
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

// One connection of a run. An HTTP check makes one more for each redirect.
struct Hop {
  CheckUrl url;
  std::string tls_server_name;
  std::string request;             // of an HTTP check
  bool reads_health_page = false;  // never after a redirect
  std::chrono::steady_clock::time_point deadline;
  // Filled in from the answer to `request`.
  unsigned status = 0;
  std::string location;
};

bool Trusts(const cairn::v1::Check& check) {
  return check.http().tls_skip_verify() || check.tcp().tls_skip_verify() || check.grpc().tls_skip_verify();
}

template <typename Stream>
awaitable<ProbeResult> AskHttp(Stream& stream, const ProbeTarget& target, Hop& hop) {
  const HttpProbeAnswer answer = co_await ProbeHttp(stream, hop.request, /*body_limit=*/boost::none);
  if (answer.error)
    co_return BadFor(answer.request_sent ? "reading the answer" : "writing the request", answer.error,
                     target);
  hop.status = answer.status;
  hop.location = answer.location;
  const std::string note = absl::StrCat("HTTP ", answer.status, " ", answer.reason);
  if (answer.passes()) co_return Result(cairn::v1::INSTANCE_STATE_PASSING, note);
  if (answer.warns()) co_return Result(cairn::v1::INSTANCE_STATE_WARNING, note);
  const bool is_barred = !target.may_redirect || target.check.http().disable_redirects();
  co_return Bad(hop.status / 100 == 3 && is_barred ? note + ": redirects are not followed" : note);
}

template <typename Stream>
awaitable<ProbeResult> AskGrpc(Stream& stream, const ProbeTarget& target, const Hop& hop) {
  GrpcExchange exchange(target.check.grpc().service(), hop.url.Authority(), hop.url.tls);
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
awaitable<ProbeResult> Ask(Stream& stream, const ProbeTarget& target, Hop& hop) {
  if (target.check.has_tcp()) co_return Result(cairn::v1::INSTANCE_STATE_PASSING, "connected");
  if (target.check.has_http()) co_return co_await AskHttp(stream, target, hop);
  co_return co_await AskGrpc(stream, target, hop);
}

awaitable<ProbeResult> AskTls(const ProbeContext& context, beast::tcp_stream stream,
                              const ProbeTarget& target, Hop& hop) {
  const bool trusts = Trusts(target.check);
  TlsStream tls(std::move(stream), context.tls(!trusts));
  const std::string& name = hop.tls_server_name;
  error_code is_name;
  asio::ip::make_address(name, is_name);
  // Servers in Go refuse a server name that ends with a dot.
  const std::string server_name = name.ends_with('.') ? name.substr(0, name.size() - 1) : name;
  if (is_name) SSL_set_tlsext_host_name(tls.native_handle(), server_name.c_str());
  if (!trusts && !ExpectHost(SSL_get0_param(tls.native_handle()), name))
    co_return Bad("TLS: the server name is neither a host name nor an address");
  if (target.check.has_grpc()) {
    constexpr unsigned char kAlpn[] = {2, 'h', '2'};
    SSL_set_alpn_protos(tls.native_handle(), kAlpn, sizeof kAlpn);
  }
  const auto [failed] = co_await tls.async_handshake(asio::ssl::stream_base::client, kAsync);
  if (failed) co_return BadFor("TLS", failed, target);
  co_return co_await Ask(tls, target, hop);
}

// Where the name leads, as far as checks may go there.
struct Resolved {
  bool is_unknown = false;  // The lookup has failed.
  std::vector<tcp::endpoint> endpoints;
  std::string problem;
  bool asked = true;  // false: the time was over before the name's turn came
};

// A name that is being looked up.
struct Question {
  Question(const asio::any_io_executor& executor, std::chrono::steady_clock::time_point deadline)
      : over(executor, deadline) {}
  asio::steady_timer over;
  error_code failed = beast::error::timeout;
  NameLookups::Found found;
};

// Whoever asked goes on without the answer when the time is over.
awaitable<Resolved> LookUp(const ProbeContext& context, const ProbeTarget& target, const Hop& hop) {
  const auto executor = co_await asio::this_coro::executor;
  const auto question = std::make_shared<Question>(executor, hop.deadline);
  const auto lookup =
      context.names->Begin(hop.url.host, std::to_string(hop.url.port),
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
    resolved.is_unknown = true;
    resolved.problem = BadFor(absl::StrCat("resolving ", hop.url.host), question->failed, target).note;
  }
  for (const auto& each : question->found) resolved.endpoints.push_back(each.endpoint());
  co_return resolved;
}

awaitable<Resolved> Resolve(const ProbeContext& context, const ProbeTarget& target, const Hop& hop) {
  Resolved resolved;
  error_code is_name;
  const asio::ip::address literal = asio::ip::make_address(hop.url.host, is_name);
  if (!is_name) {
    resolved.endpoints.emplace_back(literal, hop.url.port);
  } else {
    resolved = co_await LookUp(context, target, hop);
  }
  std::erase_if(resolved.endpoints, [&](const tcp::endpoint& endpoint) {
    const absl::Status allowed =
        context.targets->Check(endpoint.address(), endpoint.port(), hop.reads_health_page && !is_name);
    if (!allowed.ok()) resolved.problem = std::string(allowed.message());
    return !allowed.ok();
  });
  co_return resolved;
}

awaitable<ProbeResult> RunHop(const ProbeContext& context, const ProbeTarget& target, Hop& hop) {
  const auto executor = co_await asio::this_coro::executor;
  const Resolved resolved = co_await Resolve(context, target, hop);
  if (!resolved.asked) {
    ProbeResult nothing =
        Bad(absl::StrCat("too many names are looked up at once: ", hop.url.host, " had to wait"));
    nothing.ran = false;
    co_return nothing;
  }
  if (resolved.endpoints.empty()) {
    ProbeResult result = Bad(resolved.problem);
    result.no_route = resolved.is_unknown;
    co_return result;
  }
  beast::tcp_stream stream(executor);
  // For all that follows: each operation looks at the same moment.
  stream.expires_at(hop.deadline);
  const auto [not_connected, endpoint] = co_await stream.async_connect(resolved.endpoints, kAsync);
  if (not_connected) {
    ProbeResult result = BadFor("connecting", not_connected, target);
    result.port_closed = not_connected == asio::error::connection_refused;
    result.no_route = !result.port_closed;
    co_return result;
  }
  if (hop.url.tls) co_return co_await AskTls(context, std::move(stream), target, hop);
  co_return co_await Ask(stream, target, hop);
}

awaitable<ProbeResult> RunHttp(const ProbeContext& context, const ProbeTarget& target, Hop& hop) {
  HttpCheckRequest request(target.host, target.port, target.check.http(), target.check.tls_server_name());
  while (true) {
    hop.url = request.url();
    hop.tls_server_name = request.tls_server_name();
    hop.request = request.Serialize("cairn-check");
    hop.reads_health_page = target.may_redirect && request.redirects() == 0 && ReadsHealthPage(target.check);
    hop.status = 0;
    ProbeResult result = co_await RunHop(context, target, hop);
    if (target.may_redirect && request.Follows(hop.status, hop.location)) {
      const absl::Status followed = request.Follow(hop.status, hop.location);
      if (followed.ok()) continue;
      co_return Bad(absl::StrCat(result.note, ": ", followed.message()));
    }
    if (request.redirects() == 0 || !result.ran || result.state != cairn::v1::INSTANCE_STATE_CRITICAL)
      co_return result;
    co_return Bad(absl::StrCat("redirected to ", hop.url.Authority(), ": ", result.note));
  }
}

}  // namespace

awaitable<ProbeResult> RunProbe(ProbeContext context, std::shared_ptr<const ProbeTarget> target) {
  const cairn::v1::Check& check = target->check;
  Hop hop;
  hop.deadline = std::chrono::steady_clock::now() + absl::ToChronoNanoseconds(target->timeout);
  if (check.has_http()) co_return co_await RunHttp(context, *target, hop);
  hop.url.host = target->host;
  hop.url.port = target->port;
  hop.url.tls = check.tcp().tls() || check.grpc().tls();
  hop.tls_server_name = check.tls_server_name().empty() ? target->host : check.tls_server_name();
  co_return co_await RunHop(context, *target, hop);
}

}  // namespace cairn::server
