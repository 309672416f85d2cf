#include "client/agent/consul/host_heartbeat.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "client/agent/consul/host_address.h"
#include "common/message_text.h"
#include "common/names/consul_host.h"
#include "nlohmann/json.hpp"

namespace cairn::agent {
namespace {

using boost::asio::ip::address;

// It does not follow host-ttl, because what was bound before a change of that setting keeps its old TTL.
constexpr std::chrono::milliseconds kBeatPeriod(consul_host::kShortestTtlS * 1000 / 3);
constexpr absl::Duration kBeatLimit = absl::Seconds(3);
constexpr std::chrono::milliseconds kPauseAfterFailedBeat(1000);
constexpr std::chrono::seconds kPauseAfterRefusedBeat(2);
// The services of the file wait so long for a member to name the node. Then the host's address stands in.
constexpr std::chrono::seconds kWaitForNode(3);

std::optional<address> AddressInText(const std::string& text) {
  boost::system::error_code error;
  const address parsed = boost::asio::ip::make_address(text, error);
  return error ? std::nullopt : std::optional(parsed);
}

// `path` is a JSON pointer. Returns null if the answer has no such field.
nlohmann::json FieldInAnswer(const HttpAnswer& answer, const char* path) {
  const auto json = nlohmann::json::parse(answer.body, nullptr, /*allow_exceptions=*/false);
  const nlohmann::json::json_pointer pointer(path);
  return answer.passes() && json.contains(pointer) ? json[pointer] : nullptr;
}

std::string TextInAnswer(const HttpAnswer& answer, const char* path) {
  const nlohmann::json field = FieldInAnswer(answer, path);
  return field.is_string() ? field.get<std::string>() : "";
}

}  // namespace

HostHeartbeat::HostHeartbeat(boost::asio::io_context& io, const ConsulConfig& config, MemberChoice& members,
                             const FreshLogins& logins, Logger& log, Hooks hooks)
    : io_(io),
      config_(config),
      members_(members),
      logins_(logins),
      log_(log),
      hooks_(std::move(hooks)),
      binding_header_(
          absl::StrCat(consul_host::kTtlHeader, ": ", absl::ToInt64Seconds(config.host_ttl), "\r\n")),
      address_(config.address.empty() ? AddressTowards(io, members.all()) : AddressInText(config.address)),
      due_(io.get_executor()),
      attempted_(io.get_executor()) {
  members_.SetSource(address_);
}

Async<void> HostHeartbeat::Run() {
  const SteadyClock::time_point patient_until = SteadyClock::now() + kWaitForNode;
  while (true) {
    const absl::Status reachable = co_await members_.AwaitMember();
    const SteadyClock::time_point began = SteadyClock::now();
    is_due_ = false;
    // It also tries while no member seems to answer, because each second counts at the end of a cut.
    const bool is_answered = co_await Beat();
    if (!is_answered && reachable.ok()) members_.Leave();
    attempted_.WakeAll();
    if (has_had_answer_ || SteadyClock::now() >= patient_until) TellNode();
    if (is_due_) continue;
    co_await due_.WaitAtMost(!is_answered        ? kPauseAfterFailedBeat
                             : problem().empty() ? began + kBeatPeriod - SteadyClock::now()
                                                 : kPauseAfterRefusedBeat);
  }
}

void HostHeartbeat::BeatNow() {
  is_due_ = true;
  due_.WakeAll();
}

ServerCall HostHeartbeat::OwnCall(const char* method, std::string target) const {
  const std::shared_ptr<const Logins> logins = logins_.Get();
  ServerCall call{
      .method = method, .target = std::move(target), .headers = logins->own_header, .time_limit = kBeatLimit};
  if (call.headers.empty() && !logins->has_certificate && !logins->default_token.empty())
    call.headers = absl::StrCat("X-Consul-Token: ", logins->default_token, "\r\n");
  return call;
}

Async<bool> HostHeartbeat::Beat() {
  const SteadyClock::time_point began = SteadyClock::now();
  if (const std::string now = logins_.Get()->problem;
      now != std::exchange(file_problem_, now) && !now.empty())
    log_.Warn("a file of the Consul port cannot be used, so its last content stays", {{"error", now}});
  ServerCall beat = OwnCall("PUT", consul_host::kRenewalPath);
  beat.body = hooks_.summary();
  co_await members_.Send(beat);
  const HttpAnswer& answer = beat.answer;
  if (answer.passes()) {
    const std::string ignored = TextInAnswer(answer, "/Ignored");
    // Behind a proxy that the members know, they keep the hosts from replacing each other's services.
    is_hidden_ = ignored == consul_host::kHiddenByProxy;
    if (is_hidden_) {
      node_status_ = absl::OkStatus();
    } else {
      CheckNode(TextInAnswer(answer, "/Node"), beat.local_address);
    }
    if (ignored.empty() && node_status_.ok()) confirmed_at_ = began;
    header_ = binding_header_;
    has_had_answer_ = true;
    SetProblem(MessageText(ignored));
    const std::string datacenter = TextInAnswer(answer, "/Datacenter");
    lacks_fences_ = datacenter.empty();
    if (!datacenter.empty()) datacenter_ = datacenter;
    const nlohmann::json differs = FieldInAnswer(answer, "/Differs");
    takes_lists_ = differs.is_boolean() && node_status_.ok();
    hooks_.on_confirmed(takes_lists_ && differs.get<bool>());
    co_return true;
  }
  // Without a heartbeat, this route still names the node.
  ServerCall self = OwnCall("GET", "/v1/agent/self");
  const bool is_refused = answer.status == 401 || answer.status == 403;
  if (is_refused || !has_had_answer_) co_await members_.Send(self);
  CheckNode(TextInAnswer(self.answer, "/Config/NodeName"), self.local_address);
  has_had_answer_ = has_had_answer_ || self.answer.status != 0;
  if (!is_refused) {
    const std::string cause = answer.status == 0
                                  ? beat.problem
                                  : absl::StrCat("HTTP ", answer.status, ": ",
                                                 absl::StripAsciiWhitespace(answer.body.substr(0, 200)));
    // Only the first cause is logged.
    if ((!confirmed_at_.has_value() || began - *confirmed_at_ > 2 * kBeatPeriod) &&
        !problem_.starts_with("no member"))
      SetProblem("no member confirms it: " + MessageText(cause));
    co_return false;
  }
  header_.clear();
  SetProblem("the member refuses the agent's login: " +
             (file_problem_.empty() ? "pass --token-file, --user or --cert of any user" : file_problem_));
  co_return true;
}

void HostHeartbeat::CheckNode(const std::string& node, const address& local) {
  if (node.empty()) return;
  node_ = node;
  const std::optional<address> seen = AddressInText(node);
  // On loopback, a member names the node after its own address, which may be a host name.
  const bool is_local_member =
      local.is_loopback() && (!seen.has_value() || seen->is_loopback() || IsOfThisMachine(io_, *seen));
  // There was no route at the start, or the machine has got another address since.
  if (config_.address.empty() && (!address_.has_value() || !IsOfThisMachine(io_, *address_)) &&
      (is_local_member || !local.is_loopback())) {
    address_ = is_local_member ? seen : local;
    members_.SetSource(address_);
  }
  if (is_local_member || (seen.has_value() && seen == address_)) {
    node_status_ = absl::OkStatus();
    return;
  }
  const bool was_ok = node_status_.ok();
  node_status_ = absl::FailedPreconditionError(
      absl::StrCat("the members see this host as ", MessageText(node), ", and not as ",
                   address_.value_or(local).to_string(), ". If only this host uses ", MessageText(node),
                   ", write it as address under consul in the agent's file. If hosts share it, "
                   "they could replace each other's services: add it to the members' --consul-proxies"));
  if (was_ok) log_.Error("Consul's requests are refused", {{"error", std::string(node_status_.message())}});
}

void HostHeartbeat::TellNode() {
  std::string node = node_.empty() && address_.has_value() ? address_->to_string() : node_;
  if (is_hidden_ || !node_status_.ok()) node.clear();
  if (std::exchange(told_node_, node) != node) hooks_.on_node(node);
}

void HostHeartbeat::SetProblem(std::string problem) {
  if (std::exchange(problem_, std::move(problem)) == problem_) return;
  if (problem_.empty()) return log_.Info("the host's heartbeat works again");
  log_.Warn("the host's heartbeat has no effect", {{"reason", problem_}});
}

Async<absl::Status> HostHeartbeat::AwaitNode() {
  if (!has_had_answer_) co_await attempted_.Wait();
  co_return has_had_answer_ ? node_status_ : absl::UnavailableError("no member has answered the agent yet");
}

}  // namespace cairn::agent
