#include "client/agent/consul/forwarding.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "boost/asio/this_coro.hpp"

namespace cairn::agent {
namespace {

constexpr size_t kMostPrograms = 200;  // as in Consul
// The members' largest limits.
constexpr uint32_t kMostHeadBytes = 64 << 10;
constexpr uint64_t kMostBodyBytes = 1 << 20;
constexpr int kMostReadAttempts = 6;
constexpr absl::Duration kPauseDuringOutage = absl::Milliseconds(500);

std::optional<HttpAnswer> RefuseProgram(HttpServer::Fault fault, const std::string& cause) {
  if (fault == HttpServer::Fault::kMalformed)
    return OwnConsulAnswer(400, "this is no valid request of plain HTTP: " + cause);
  if (fault != HttpServer::Fault::kTooManyConnections)
    return OwnConsulAnswer(413, "the body is larger than 1 MiB");
  return OwnConsulAnswer(
      429, absl::StrCat("this host has ", kMostPrograms, " open requests already: send fewer at once"));
}

}  // namespace

struct Forwarding::Query {
  absl::Duration TimeLeft() const {
    return wait.value_or(absl::ZeroDuration()) - absl::FromChrono(SteadyClock::now() - began);
  }

  ServerCall& call;
  Program& program;
  const std::optional<absl::Duration> wait = WaitOfQuery(call.target);
  const SteadyClock::time_point began = SteadyClock::now();
  bool is_repeated = false;
};

HttpServer::Options Forwarding::ServerOptions() {
  return {.most_connections = kMostPrograms,
          .most_head_bytes = kMostHeadBytes,
          .most_body_bytes = kMostBodyBytes,
          .refuse = RefuseProgram,
          .answer = std::bind_front(&Forwarding::Answer, this)};
}

Async<HttpAnswer> Forwarding::Answer(ProgramRequest request, Program& program) {
  using enum ProgramCall::Kind;
  std::variant<ProgramCall, HttpAnswer> judged = JudgeConsulRequest(std::move(request), *logins_.Get());
  ProgramCall* call = std::get_if<ProgramCall>(&judged);
  if (call == nullptr) co_return std::get<HttpAnswer>(std::move(judged));
  const ProgramCall::Kind kind = call->kind;
  if (kind == kRead || kind == kLookup) co_return co_await Read(std::move(*call), program);
  if (kind == kReload) co_return co_await services_.Reload();
  if (kind == kChange || kind == kDeregistration) co_return co_await services_.Change(std::move(*call));
  if (kind == kReport) co_return co_await services_.Report(std::move(*call), program);
  co_return co_await writes_.Send(std::move(call->call), &program, /*needs_fence=*/kind == kWrite);
}

Async<HttpAnswer> Forwarding::Read(ProgramCall request, Program& program) {
  ServerCall& call = request.call;
  Query query{call, program};
  // A blocking query whose program has hung up would keep its place for up to ten minutes.
  const Lifetime reading;
  if (query.wait.has_value()) program.WatchForHangUp(reading.Guard([&call] { call.Cancel(); }));
  const bool is_lookup = request.kind == ProgramCall::Kind::kLookup;
  const std::string key = is_lookup ? LastAnswers::KeyOf(request, *logins_.Get()) : "";
  while (true) {
    const bool is_answered = co_await AskMembers(query);
    if (is_answered && is_lookup) last_answers_.Note(key, call.answer, SteadyClock::now());
    const std::optional<uint64_t> kept_index = is_answered ? std::nullopt : last_answers_.IndexOf(key);
    if (!kept_index.has_value() || program.has_left()) co_return std::move(call.answer);
    uint64_t seen_index = 0;
    if (!absl::SimpleAtoi(ParameterOf(call.target, "index="), &seen_index)) seen_index = 0;
    if (query.TimeLeft() <= absl::ZeroDuration() || seen_index < *kept_index) break;
    // The program has this answer already, and would ask again at once.
    Wakeup pause(co_await boost::asio::this_coro::executor);
    co_await pause.WaitAtMost(absl::ToChronoNanoseconds(std::min(query.TimeLeft(), kPauseDuringOutage)));
  }
  co_return last_answers_.Find(key, SteadyClock::now()).value_or(call.answer);
}

Async<bool> Forwarding::AskMembers(Query& query) {
  ServerCall& call = query.call;
  for (int failures = 0; failures < kMostReadAttempts && !query.program.has_left(); ++failures) {
    absl::Status status = co_await members_.AwaitMember();
    if (status.ok()) status = co_await heartbeat_.AwaitNode();
    if (!status.ok() || query.program.has_left()) {
      query.is_repeated = true;
      call.answer = OwnConsulAnswer(500, std::string(status.message()));
      co_return false;
    }
    const absl::Duration left = query.TimeLeft();
    if (query.wait.has_value()) {
      if (std::exchange(query.is_repeated, true)) call.target = WithWait(call.target, left);
      // A member adds up to a sixteenth.
      call.time_limit = std::max(left, absl::ZeroDuration()) * 17 / 16 + absl::Seconds(15);
    }
    const size_t member = members_.position();
    const SteadyClock::time_point sent = SteadyClock::now();
    co_await members_.Send(call);
    // Repeat a long query at the next member as often as needed, until its wait is over.
    if (left > absl::ZeroDuration() && SteadyClock::now() - sent > std::chrono::seconds(1)) failures = 0;
    members_.NoteOutcome(call, member);
    if (BlamesItsMember(call.answer)) {
      call.problem = call.answer.body;
      if (member == members_.position()) co_await members_.AwaitSearch();
      if (member == members_.position()) co_return false;
    } else if (call.answer.status != 0) {
      co_return true;
    }
  }
  call.answer = OwnConsulAnswer(500, "no member has answered the request: " + call.problem);
  co_return false;
}

}  // namespace cairn::agent
