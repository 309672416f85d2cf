#include "client/agent/consul/member_choice.h"

#include <algorithm>
#include <random>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "boost/asio/co_spawn.hpp"
#include "boost/asio/detached.hpp"
#include "common/names/consul_host.h"

namespace cairn::agent {
namespace {

// A lock's holder must learn of a cut before a rival can get the lock, which takes 13 s with the shortest
// host-ttl. The first three times add up to 7.5 s.
constexpr std::chrono::milliseconds kProbePause(2000);
constexpr absl::Duration kProbeLimit = absl::Seconds(3), kSearchLimit = absl::Milliseconds(2500);
constexpr std::chrono::milliseconds kPauseInTrouble(300);

// A write must not meet a connection that a member or a firewall is closing, because it cannot be repeated.
constexpr std::chrono::seconds kLongestIdleTime(10);

}  // namespace

// Status 503 alone says nothing, because it also reports a critical service.
bool BlamesItsMember(const HttpAnswer& answer) {
  return (answer.status == 500 && answer.body.starts_with("No cluster leader")) ||
         (answer.status == 503 && answer.body.starts_with(R"({"code":"UNAVAILABLE")"));
}

// Its probes may outlast it.
struct MemberChoice::Search {
  Wakeup news;
  size_t running = 0;
  std::optional<size_t> with_leader = {}, without_leader = {};
};

MemberChoice::MemberChoice(boost::asio::io_context& io, std::vector<server::CheckUrl> members,
                           const FreshLogins& logins, Logger& log, std::function<void()> changed)
    : io_(io),
      logins_(logins),
      log_(log),
      changed_(std::move(changed)),
      names_(io, members.size() + 1, server::NameLookups::AskEachServerBriefly),
      links_(io.get_executor(), names_, std::move(members), kLongestIdleTime),
      problems_(all().size()),
      probe_due_(io.get_executor()),
      decided_(io.get_executor()) {
  // All agents of a fleet have the same list, and must not all use its first member.
  links_.Use(std::random_device()() % all().size());
}

Async<void> MemberChoice::Run() {
  for (std::chrono::milliseconds pause = kProbePause;;) {
    const size_t before = position();
    const Seen seen = co_await Probe(position(), kProbeLimit);
    const bool is_well = seen == Seen::kWithLeader && !wants_to_leave_;
    if (seen != Seen::kSilent) SetReachable(absl::OkStatus());
    if (seen == Seen::kSilent && reachable_.ok()) is_in_doubt_ = true;
    if (!is_well) co_await LookForAnother(seen, /*takes_any=*/seen == Seen::kSilent || is_member_stopping_);
    // During a long outage, a fleet of agents must not flood the members with handshakes.
    pause = is_well ? kProbePause : has_no_choice_ ? std::min(pause * 3 / 2, kProbePause) : kPauseInTrouble;
    has_no_choice_ = !is_well && position() == before;
    is_in_doubt_ = wants_to_leave_ = is_member_stopping_ = false;
    decided_.WakeAll();
    co_await probe_due_.WaitAtMost(pause);
  }
}

Async<MemberChoice::Seen> MemberChoice::Probe(size_t member, absl::Duration limit) {
  ServerCall call{.method = "GET", .target = "/v1/status/leader", .time_limit = limit};
  co_await links_.Send(member, call, logins_.Get()->tls);
  if (call.answer.status == 0) {
    problems_[member] = absl::StrCat(all()[member].ToString(), ": ", call.problem);
    co_return Seen::kSilent;
  }
  // A member that limits a rate is overloaded at worst, and its callers would take that load along.
  const HttpAnswer& answer = call.answer;
  const bool has_leader = answer.status == 429 || (answer.passes() && !answer.body.starts_with("\"\"") &&
                                                   !answer.headers.contains(consul_host::kBehindHeader));
  co_return has_leader ? Seen::kWithLeader : Seen::kWithoutLeader;
}

Async<void> MemberChoice::ProbeFor(std::shared_ptr<Search> search, size_t member) {
  const Seen seen = co_await Probe(member, kSearchLimit);
  if (seen == Seen::kWithLeader && !search->with_leader.has_value()) search->with_leader = member;
  if (seen == Seen::kWithoutLeader) search->without_leader = member;
  --search->running;
  search->news.WakeAll();
}

Async<void> MemberChoice::LookForAnother(Seen of_current, bool takes_any) {
  const bool was_silent = of_current == Seen::kSilent;
  const auto search = std::make_shared<Search>(Search{Wakeup(io_.get_executor())});
  // Only one connection may have failed, so a silent member gets a second chance.
  if (was_silent) links_.CloseIdle();
  const size_t first = std::random_device()() % all().size();
  for (size_t i = 0; i < all().size(); ++i) {
    const size_t member = (first + i) % all().size();
    if (member == position() && !was_silent) continue;
    ++search->running;
    boost::asio::co_spawn(io_, ProbeFor(search, member), boost::asio::detached);
  }
  while (search->running > 0 && !search->with_leader.has_value()) co_await search->news.Wait();
  const std::optional<size_t> found =
      search->with_leader.has_value() || !takes_any ? search->with_leader : search->without_leader;
  if (found.has_value()) {
    MoveTo(*found, was_silent);
    SetReachable(absl::OkStatus());
  } else if (was_silent) {
    SetReachable(absl::UnavailableError("no member answers: " + absl::StrJoin(problems_, "; ")));
    for (ServerCall* call : calls_) call->Cancel();
  }
}

void MemberChoice::MoveTo(size_t member, bool was_silent) {
  if (member == position()) return;
  log_.Info(
      "Consul's requests go to another member",
      {{"member", all()[member].ToString()},
       {"reason", was_silent ? problems_[position()] : this->member() + " lacks a leader or current data"}});
  links_.Use(member);
  for (ServerCall* call : calls_) {
    if (was_silent || !call->was_sent || call->method == "GET") call->Cancel();
  }
  changed_();
}

void MemberChoice::SetReachable(absl::Status status) {
  const bool was_ok = std::exchange(reachable_, std::move(status)).ok();
  if (was_ok == reachable_.ok()) return;
  if (reachable_.ok()) {
    log_.Info("a member answers Consul's requests again", {{"member", member()}});
  } else {
    log_.Warn("Consul's requests fail", {{"error", std::string(reachable_.message())}});
  }
  changed_();
}

Async<absl::Status> MemberChoice::AwaitMember() {
  if (is_in_doubt_) co_await decided_.Wait();
  co_return reachable_;
}

void MemberChoice::Suspect() {
  if (!reachable_.ok()) return;
  is_in_doubt_ = true;
  probe_due_.WakeAll();
}

void MemberChoice::NoteOutcome(const ServerCall& call, size_t position) {
  if (call.answer.status == 0 && !call.is_cancelled) Suspect();
  if (BlamesItsMember(call.answer) && position == this->position())
    Leave(/*is_stopping=*/absl::StrContains(call.answer.body, "this member stops"));
}

void MemberChoice::Leave(bool is_stopping) {
  wants_to_leave_ = true;
  is_member_stopping_ = is_member_stopping_ || is_stopping;
  if (is_stopping) has_no_choice_ = false;
  if (!has_no_choice_) probe_due_.WakeAll();
}

Async<void> MemberChoice::AwaitSearch() {
  if (!has_no_choice_) co_await decided_.Wait();
}

Async<void> MemberChoice::Send(ServerCall& call) {
  calls_.insert(&call);
  const absl::Cleanup forget = [this, &call] { calls_.erase(&call); };
  co_await links_.Send(position(), call, logins_.Get()->tls);
  if (call.answer.status == 0 && call.is_cancelled) call.problem = "the member has stopped answering";
}

}  // namespace cairn::agent
