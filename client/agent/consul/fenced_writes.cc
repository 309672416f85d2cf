#include "client/agent/consul/fenced_writes.h"

#include <functional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "boost/asio/ip/host_name.hpp"
#include "client/agent/consul/local_request.h"
#include "common/names/consul_host.h"

namespace cairn::agent {
namespace {

// After so long, a program may have given its write up.
constexpr std::chrono::milliseconds kShortestPatience(100);

uint16_t SlotOfHostName(uint16_t port) {
  boost::system::error_code ignored;
  return static_cast<uint16_t>(std::hash<std::string>()(boost::asio::ip::host_name(ignored)) + port);
}

// Whoever may make the write may call this path.
const char* FencePathFor(const ServerCall& write) {
  if (write.target.starts_with("/v1/kv/") || write.target.starts_with("/v1/txn"))
    return consul_host::kKeysFencePath;
  return write.target.starts_with("/v1/session/") ? consul_host::kFencePath : consul_host::kServicesFencePath;
}

}  // namespace

FencedWrites::FencedWrites(boost::asio::io_context& io, MemberChoice& members, HostHeartbeat& heartbeat,
                           uint16_t port)
    : members_(members),
      heartbeat_(heartbeat),
      port_(port),
      slot_of_name_(SlotOfHostName(port)),
      raised_(io.get_executor()) {}

// Their programs may have given up the writes that the former member still has.
void FencedWrites::OnMove() {
  if (under_way_ > 0) fence_.clear();
}

Async<std::shared_ptr<const ServerCall>> FencedWrites::AwaitFence(const ServerCall& write) {
  while (is_raising_) {
    co_await raised_.Wait();
    if (failed_raise_ != nullptr) co_return failed_raise_;
  }
  if (!fence_.empty() || heartbeat_.lacks_fences()) co_return nullptr;
  // While the members refuse the agent's own login, the rights of the write will do.
  const bool has_login = !heartbeat_.header().empty();
  const auto raise = std::make_shared<ServerCall>(
      heartbeat_.OwnCall("PUT", absl::StrCat(has_login ? consul_host::kFencePath : FencePathFor(write),
                                             "?slot=", heartbeat_.is_hidden() ? slot_of_name_ : port_)));
  raise->time_limit = absl::Seconds(60);
  if (!has_login) raise->headers = write.headers;
  is_raising_ = true;
  const size_t position = members_.position();
  co_await members_.Send(*raise);
  is_raising_ = false;
  members_.NoteOutcome(*raise, position);
  const unsigned status = raise->answer.status;
  if (status == 200) fence_ = raise->answer.body;
  // After a refused login, the write gets its own answer. The other two come from members without fences.
  const bool may_go_on = status == 200 || status == 401 || status == 403 || status == 400 || status == 501;
  failed_raise_ = may_go_on ? nullptr : raise;
  raised_.WakeAll();
  co_return failed_raise_;
}

Async<HttpAnswer> FencedWrites::Send(ServerCall call, const Program* program, bool needs_fence) {
  constexpr int kMostAttempts = 8;
  const std::string own_headers = call.headers;
  const SteadyClock::time_point began = SteadyClock::now();
  for (int attempt = 0; attempt < kMostAttempts; ++attempt) {
    call.headers = own_headers;
    absl::Status status = co_await members_.AwaitMember();
    if (status.ok()) status = co_await heartbeat_.AwaitNode();
    if (!status.ok()) co_return OwnConsulAnswer(500, std::string(status.message()));
    std::shared_ptr<const ServerCall> failed;
    if (needs_fence) failed = co_await AwaitFence(call);
    if (failed != nullptr && failed->answer.status != 0) co_return failed->answer;
    if (failed != nullptr) {
      call.problem = failed->problem;
      continue;
    }
    if (program != nullptr && SteadyClock::now() - began > kShortestPatience && program->HasClosed())
      co_return OwnConsulAnswer(500, "the request has had no effect, because its sender has hung up");
    const std::string fence = needs_fence ? fence_ : "";
    call.headers += heartbeat_.header();
    if (!fence.empty()) absl::StrAppend(&call.headers, consul_host::kFenceHeader, ": ", fence, "\r\n");
    const size_t position = members_.position();
    ++under_way_;
    co_await members_.Send(call);
    --under_way_;
    members_.NoteOutcome(call, position);
    const unsigned answered = call.answer.status;
    const bool is_late = answered == consul_host::kLateStatus;
    const bool is_unknown = answered == 0 ? call.was_sent : BlamesItsMember(call.answer) || answered > 501;
    if ((is_late || is_unknown) && fence == fence_) fence_.clear();
    // A program may give a write up and keep its connection. Its later writes have gone to the new member.
    if (is_late && program != nullptr && position != members_.position())
      co_return OwnConsulAnswer(
          500, "the request has had no effect, because its member was too slow: send it again");
    if (is_late) call.problem = "other writes keep replacing its fence";
    if (answered != 0 && !is_late) co_return std::move(call.answer);
    if (is_unknown)
      co_return OwnConsulAnswer(500, "the request may or may not have taken effect: " + call.problem);
  }
  co_return OwnConsulAnswer(500, "no member has answered the request: " + call.problem);
}

}  // namespace cairn::agent
