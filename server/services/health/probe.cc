#include "server/services/health/probe.h"

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/http/client_connection.h"
#include "common/names/check_request.h"
#include "server/services/health/grpc_exchange.h"

namespace cairn::server {
namespace {

using boost::asio::awaitable;

constexpr size_t kNoteBytes = 200;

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

ProbeResult NotRun(Shortage shortage, std::string note) {
  ProbeResult result = Bad(std::move(note));
  result.ran = false;
  result.shortage = shortage;
  return result;
}

ProbeResult FailureOf(const ClientConnection& connection, const std::string& host) {
  namespace errc = boost::system::errc;
  using Step = ClientConnection::Step;
  const ClientConnection::Failure& failure = connection.failure();
  if (failure.step == Step::kResolve && connection.lookup_was_queued()) {
    return NotRun(Shortage::kNameLookups,
                  absl::StrCat("too many names are looked up at once: ", host, " had to wait"));
  }
  if (failure.error == errc::too_many_files_open || failure.error == errc::too_many_files_open_in_system)
    return NotRun(Shortage::kDescriptors, connection.Problem());
  if (failure.error == errc::no_buffer_space || failure.error == errc::not_enough_memory)
    return NotRun(Shortage::kMemory, connection.Problem());
  if (failure.error == errc::address_in_use) return NotRun(Shortage::kPorts, connection.Problem());
  ProbeResult result = Bad(connection.Problem());
  result.port_closed =
      failure.step == Step::kConnect && failure.error == boost::asio::error::connection_refused;
  result.no_route = failure.step == Step::kResolve || (failure.step == Step::kConnect && !result.port_closed);
  return result;
}

ClientConnection::Route RouteTo(const ProbeContext& context, const cairn::v1::Check& check, const Url& url,
                                const std::string& tls_name, bool reads_health_page) {
  const bool trusts =
      check.http().tls_skip_verify() || check.tcp().tls_skip_verify() || check.grpc().tls_skip_verify();
  return {.url = url,
          .tls = url.tls ? &context.tls(!trusts) : nullptr,
          .tls_name = tls_name,
          .wants_http2 = check.has_grpc(),
          .check_address = [targets = context.targets, is_health_page = reads_health_page && url.IsAddress()](
                               const ClientConnection::Endpoint& endpoint) {
            return targets->Check(endpoint.address(), endpoint.port(), is_health_page);
          }};
}

ProbeResult JudgeHttp(const HttpAnswer& answer, const ProbeTarget& target) {
  const std::string note = absl::StrCat("HTTP ", answer.status, " ", answer.reason);
  if (answer.passes()) return Result(cairn::v1::INSTANCE_STATE_PASSING, note);
  if (answer.warns()) return Result(cairn::v1::INSTANCE_STATE_WARNING, note);
  const bool is_barred = target.check.http().disable_redirects();
  return Bad(answer.status / 100 == 3 && is_barred ? note + ": redirects are not followed" : note);
}

awaitable<ProbeResult> AskGrpc(ClientConnection& connection, const ProbeTarget& target, const Url& url) {
  GrpcExchange exchange(target.check.grpc().service(), url.HostPort(), url.tls);
  while (!exchange.result().has_value()) {
    std::string output = exchange.TakeOutput(), input;
    bool goes_on = true;
    if (!output.empty()) goes_on = co_await connection.Write(std::move(output));
    if (goes_on) goes_on = co_await connection.Read(&input);
    if (!goes_on) co_return FailureOf(connection, url.host);
    if (!exchange.Feed(input)) co_return Bad("the answer is no HTTP/2");
  }
  co_return Result(exchange.result()->state, exchange.result()->note);
}

awaitable<ProbeResult> RunHttp(const ProbeContext& context, const ProbeTarget& target,
                               ClientConnection& connection) {
  HttpCheckRequest request(target.host, target.port, target.check.http(), target.check.tls_server_name());
  request.StandInFor(target.name_in_url);
  while (true) {
    const bool reads_health_page = request.redirects() == 0 && ReadsHealthPage(target.check);
    const ClientConnection::Route route =
        RouteTo(context, target.check, request.url(), request.tls_server_name(), reads_health_page);
    HttpAnswer answer;
    const bool is_open = co_await connection.Open(route);
    if (is_open) answer = co_await connection.Ask(request.Serialize("cairn-check"));
    ProbeResult result =
        answer.status == 0 ? FailureOf(connection, route.url.host) : JudgeHttp(answer, target);
    if (request.Follows(answer.status, answer.location)) {
      const absl::Status followed = request.Follow(answer.status, answer.location);
      if (followed.ok()) continue;
      co_return Bad(absl::StrCat(result.note, ": ", followed.message()));
    }
    if (request.redirects() == 0 || !result.ran || result.state != cairn::v1::INSTANCE_STATE_CRITICAL)
      co_return result;
    co_return Bad(absl::StrCat("redirected to ", route.url.HostPort(), ": ", result.note));
  }
}

}  // namespace

awaitable<ProbeResult> RunProbe(const ProbeContext& context, const ProbeTarget& target,
                                ClientConnection& connection) {
  const cairn::v1::Check& check = target.check;
  if (check.has_http()) co_return co_await RunHttp(context, target, connection);
  const Url url{target.host, target.port, check.tcp().tls() || check.grpc().tls()};
  const ClientConnection::Route route =
      RouteTo(context, check, url, check.tls_server_name(), /*reads_health_page=*/false);
  const bool is_open = co_await connection.Open(route);
  if (!is_open) co_return FailureOf(connection, url.host);
  if (check.has_tcp()) co_return Result(cairn::v1::INSTANCE_STATE_PASSING, "connected");
  co_return co_await AskGrpc(connection, target, url);
}

}  // namespace cairn::server
