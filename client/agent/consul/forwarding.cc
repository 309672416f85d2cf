#include "client/agent/consul/forwarding.h"

#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <string>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "boost/asio/co_spawn.hpp"
#include "boost/asio/detached.hpp"
#include "boost/asio/write.hpp"
#include "boost/beast/core/flat_buffer.hpp"
#include "boost/beast/http/parser.hpp"
#include "boost/beast/http/read.hpp"
#include "client/agent/consul/local_request.h"

namespace cairn::agent {
namespace {

namespace asio = boost::asio;
namespace http = boost::beast::http;
using asio::ip::tcp;
using boost::system::error_code;

constexpr size_t kMostPrograms = 200;  // as in Consul
// The members' largest limits.
constexpr uint32_t kMostHeadBytes = 64 << 10;
constexpr uint64_t kMostBodyBytes = 1 << 20;
constexpr int kMostAttempts = 6;
constexpr std::chrono::seconds kTimeForAnswer(60);  // for a program to read it

auto ErrorInto(error_code& error) { return asio::redirect_error(asio::use_awaitable, error); }

// Another member may do better. Status 503 alone says nothing, because it also reports a critical service.
bool BlamesItsMember(const HttpAnswer& answer) {
  return (answer.status == 500 && answer.body.starts_with("No cluster leader")) ||
         (answer.status == 503 && answer.body.starts_with(R"({"code":"UNAVAILABLE")"));
}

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
Async<void> RefuseAndDrain(tcp::socket& socket, HttpAnswer refusal) {
  co_await WriteAnswer(socket, std::move(refusal), /*keeps_alive=*/false);
  error_code error;
  error = socket.shutdown(tcp::socket::shutdown_send, error);
  const Lifetime draining;
  asio::steady_timer limit(socket.get_executor(), std::chrono::seconds(1));
  limit.async_wait(draining.Guard([&socket](error_code failed) { failed = socket.close(failed); }));
  std::string dropped(16 << 10, '\0');
  while (!error) co_await socket.async_read_some(asio::buffer(dropped), ErrorInto(error));
}

}  // namespace

struct Forwarding::Program {
  // Ends a blocking query whose program has hung up. It would keep its place for up to ten minutes.
  void WatchForHangUp(MemberCall& call, const Lifetime& lifetime) {
    socket.async_wait(
        tcp::socket::wait_read, lifetime.Guard([this, &call, &lifetime](const error_code& error) {
          char byte = 0;
          const ssize_t count = error ? 0 : recv(socket.native_handle(), &byte, 1, MSG_PEEK | MSG_DONTWAIT);
          if (count < 0 && errno == EAGAIN) return WatchForHangUp(call, lifetime);
          if (count > 0) return;  // It is the next request.
          has_left = true;
          call.Cancel();
        }));
  }

  tcp::socket socket;
  boost::beast::flat_buffer buffer = {};
  bool is_idle = true, has_left = false;
};

Async<void> Forwarding::Accept(tcp::acceptor acceptor) {
  Wakeup pause(acceptor.get_executor());
  while (true) {
    error_code error;
    tcp::socket socket = co_await acceptor.async_accept(ErrorInto(error));
    if (!error) asio::co_spawn(acceptor.get_executor(), Serve(std::move(socket)), asio::detached);
    // Without a free descriptor, another attempt at once would only spin.
    if (error && error != asio::error::connection_aborted)
      co_await pause.WaitAtMost(std::chrono::milliseconds(100));
  }
}

bool Forwarding::MakeRoom() {
  const auto is_open = [](const Program* program) { return program->socket.is_open(); };
  if (programs_.size() < kMostPrograms ||
      std::cmp_less(std::ranges::count_if(programs_, is_open), kMostPrograms))
    return true;
  const auto idle = std::ranges::find_if(
      programs_, [&](const Program* program) { return program->is_idle && is_open(program); });
  if (idle == programs_.end()) return false;
  error_code ignored;
  ignored = (*idle)->socket.close(ignored);
  return true;
}

Async<void> Forwarding::Serve(tcp::socket socket) {
  error_code ignored;
  ignored = socket.set_option(tcp::no_delay(true), ignored);
  ignored = socket.non_blocking(true, ignored);
  if (!MakeRoom()) {
    co_await RefuseAndDrain(socket,
                            OwnConsulAnswer(429, absl::StrCat("this host has ", kMostPrograms,
                                                              " open requests already: send fewer at once")));
    co_return;
  }
  Program program{std::move(socket)};
  const auto place = programs_.insert(programs_.end(), &program);
  const absl::Cleanup forget = [this, place] { programs_.erase(place); };
  for (bool goes_on = true; goes_on;) {
    program.is_idle = true;
    programs_.splice(programs_.end(), programs_, place);
    goes_on = co_await ServeRequest(program);
  }
}

Async<bool> Forwarding::ServeRequest(Program& program) {
  error_code error;
  http::request_parser<http::string_body> parser;
  parser.header_limit(kMostHeadBytes);
  parser.body_limit(kMostBodyBytes);
  program.buffer.max_size(2 * size_t{kMostHeadBytes});
  co_await http::async_read_header(program.socket, program.buffer, parser, ErrorInto(error));
  if (!error && !parser.is_done()) {
    constexpr std::string_view kContinue = "HTTP/1.1 100 Continue\r\n\r\n";
    if (parser.get().count(http::field::expect) > 0)
      co_await asio::async_write(program.socket, asio::buffer(kContinue), ErrorInto(error));
    co_await http::async_read(program.socket, program.buffer, parser, ErrorInto(error));
  }
  if (error && error != http::error::end_of_stream && program.socket.is_open()) {
    HttpAnswer refusal =
        error == http::error::body_limit
            ? OwnConsulAnswer(413, "the body is larger than 1 MiB")
            : OwnConsulAnswer(400, "this is no valid request of plain HTTP: " + error.message());
    co_await RefuseAndDrain(program.socket, std::move(refusal));
  }
  if (error || !program.socket.is_open()) co_return false;

  program.is_idle = false;
  const bool keeps_alive = parser.get().keep_alive() && parser.get().method() != http::verb::head;
  std::variant<MemberCall, HttpAnswer> judged = JudgeConsulRequest(parser.release(), *logins_.Get());
  if (MemberCall* call = std::get_if<MemberCall>(&judged))
    judged = co_await Forward(program, std::move(*call));
  if (program.has_left) co_return false;
  const bool is_taken =
      co_await WriteAnswer(program.socket, std::get<HttpAnswer>(std::move(judged)), keeps_alive);
  co_return is_taken&& keeps_alive;
}

Async<HttpAnswer> Forwarding::Forward(Program& program, MemberCall call) {
  const SteadyClock::time_point began = SteadyClock::now();
  const bool is_read = call.method == "GET";
  const std::optional<absl::Duration> wait = is_read ? WaitOfQuery(call.target) : std::nullopt;
  const Lifetime waiting;
  const absl::Cleanup end_watch = [&program, &wait] {
    error_code ignored;
    if (wait.has_value()) ignored = program.socket.cancel(ignored);
  };
  if (wait.has_value()) program.WatchForHangUp(call, waiting);
  for (int attempt = 0, failures = 0; failures < kMostAttempts && !program.has_left; ++attempt, ++failures) {
    absl::Status status = co_await members_.AwaitMember();
    if (status.ok()) status = co_await heartbeat_.AwaitNode();
    if (!status.ok() || program.has_left) co_return OwnConsulAnswer(500, std::string(status.message()));
    if (attempt == 0 && !is_read) call.headers += heartbeat_.header();
    if (wait.has_value()) {
      const absl::Duration left = *wait - absl::FromChrono(SteadyClock::now() - began);
      if (attempt > 0) call.target = WithWait(call.target, left);
      // A member adds up to a sixteenth.
      call.time_limit = std::max(left, absl::ZeroDuration()) * 17 / 16 + absl::Seconds(15);
    }
    const size_t member = members_.position();
    const SteadyClock::time_point sent = SteadyClock::now();
    co_await members_.Send(call);
    // A long query may outlast any number of members.
    if (wait.has_value() && absl::FromChrono(sent - began) < *wait &&
        SteadyClock::now() - sent > std::chrono::seconds(1))
      failures = 0;
    if (BlamesItsMember(call.answer)) {
      call.problem = call.answer.body;
      if (member == members_.position()) {
        members_.Leave(/*is_stopping=*/absl::StrContains(call.answer.body, "this member stops"));
        if (is_read) co_await members_.AwaitSearch();
      }
      if (is_read && member != members_.position()) continue;
    }
    if (call.answer.status != 0) co_return std::move(call.answer);
    if (!call.is_cancelled) members_.Suspect();
    if (call.was_sent && !is_read)
      co_return OwnConsulAnswer(500,
                                absl::StrCat("the request may or may not have taken effect: ", call.problem));
  }
  co_return OwnConsulAnswer(500, "no member has answered the request: " + call.problem);
}

}  // namespace cairn::agent
