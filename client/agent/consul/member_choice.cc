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

constexpr size_t kMostIdleLinks = 32, kMostAnswerBytes = size_t{256} << 20;
// A write must not meet a connection that a member or a firewall is closing, because it cannot be repeated.
constexpr std::chrono::seconds kLongestIdleTime(10);

}  // namespace

struct MemberChoice::Link {
  Link(MemberChoice& choice, absl::Duration limit)
      : tls(choice.logins_.Get()->tls), connection(choice.io_.get_executor(), choice.names_, limit) {}

  const std::shared_ptr<boost::asio::ssl::context> tls;
  ClientConnection connection;
  SteadyClock::time_point idle_since;
};

// Its probes may outlast it.
struct MemberChoice::Search {
  Wakeup news;
  size_t running = 0;
  std::optional<size_t> with_leader = {}, without_leader = {};
};

MemberChoice::MemberChoice(boost::asio::io_context& io, std::vector<server::CheckUrl> members,
                           const FreshLogins& logins, Logger& log, std::function<void()> changed)
    : io_(io),
      members_(std::move(members)),
      logins_(logins),
      log_(log),
      changed_(std::move(changed)),
      names_(io, members_.size() + 1, server::NameLookups::AskEachServerBriefly),
      // All agents of a fleet have the same list, and must not all use its first member.
      current_(std::random_device()() % members_.size()),
      problems_(members_.size()),
      probe_due_(io.get_executor()),
      decided_(io.get_executor()) {}

MemberChoice::~MemberChoice() = default;

Async<void> MemberChoice::Run() {
  for (std::chrono::milliseconds pause = kProbePause;;) {
    const size_t before = current_;
    const Seen seen = co_await Probe(current_, kProbeLimit);
    const bool is_well = seen == Seen::kWithLeader && !wants_to_leave_;
    if (seen != Seen::kSilent) SetReachable(absl::OkStatus());
    if (seen == Seen::kSilent && reachable_.ok()) is_in_doubt_ = true;
    if (!is_well) co_await LookForAnother(seen, /*takes_any=*/seen == Seen::kSilent || is_member_stopping_);
    // During a long outage, a fleet of agents must not flood the members with handshakes.
    pause = is_well ? kProbePause : has_no_choice_ ? std::min(pause * 3 / 2, kProbePause) : kPauseInTrouble;
    has_no_choice_ = !is_well && current_ == before;
    is_in_doubt_ = wants_to_leave_ = is_member_stopping_ = false;
    decided_.WakeAll();
    co_await probe_due_.WaitAtMost(pause);
  }
}

Async<MemberChoice::Seen> MemberChoice::Probe(size_t member, absl::Duration limit) {
  MemberCall call{.method = "GET", .target = "/v1/status/leader", .time_limit = limit};
  co_await SendTo(member, call);
  if (call.answer.status == 0) {
    problems_[member] = absl::StrCat(members_[member].ToString(), ": ", call.problem);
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
  if (was_silent) idle_.clear();
  const size_t first = std::random_device()() % members_.size();
  for (size_t i = 0; i < members_.size(); ++i) {
    const size_t member = (first + i) % members_.size();
    if (member == current_ && !was_silent) continue;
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
    for (MemberCall* call : calls_) call->Cancel();
  }
}

void MemberChoice::MoveTo(size_t member, bool was_silent) {
  if (member == current_) return;
  log_.Info(
      "Consul's requests go to another member",
      {{"member", members_[member].ToString()},
       {"reason", was_silent ? problems_[current_] : this->member() + " lacks a leader or current data"}});
  current_ = member;
  idle_.clear();
  for (MemberCall* call : calls_) {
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

void MemberChoice::Leave(bool is_stopping) {
  wants_to_leave_ = true;
  is_member_stopping_ = is_member_stopping_ || is_stopping;
  if (is_stopping) has_no_choice_ = false;
  if (!has_no_choice_) probe_due_.WakeAll();
}

Async<void> MemberChoice::AwaitSearch() {
  if (!has_no_choice_) co_await decided_.Wait();
}

Async<void> MemberChoice::Send(MemberCall& call) {
  calls_.insert(&call);
  const absl::Cleanup forget = [this, &call] { calls_.erase(&call); };
  co_await SendTo(current_, call);
}

std::unique_ptr<MemberChoice::Link> MemberChoice::TakeIdleLink() {
  const auto tls = logins_.Get()->tls;
  const SteadyClock::time_point oldest = SteadyClock::now() - kLongestIdleTime;
  std::erase_if(idle_, [&](const auto& link) { return link->idle_since < oldest || link->tls != tls; });
  while (!idle_.empty()) {
    std::unique_ptr<Link> link = std::move(idle_.back());
    idle_.pop_back();
    if (link->connection.IsOpenAndQuiet()) return link;
  }
  return nullptr;
}

Async<void> MemberChoice::SendTo(size_t member, MemberCall& call) {
  const server::CheckUrl& url = members_[member];
  std::unique_ptr<Link> link = member == current_ ? TakeIdleLink() : nullptr;
  bool is_open = link != nullptr;
  if (!is_open) link = std::make_unique<Link>(*this, call.time_limit);
  call.connection = &link->connection;
  call.answer = {};
  call.was_sent = call.is_cancelled = false;
  if (is_open) {
    link->connection.StartClock(call.time_limit);
  } else {
    // From an address of the other family, the host would be another node.
    const auto check_family = [source = source_](const ClientConnection::Endpoint& endpoint) {
      if (!source.has_value() || source->is_v4() == endpoint.address().is_v4()) return absl::OkStatus();
      return absl::FailedPreconditionError("its address is not of the same family as this host's, " +
                                           source->to_string());
    };
    const ClientConnection::Route route{
        .url = url, .tls = link->tls.get(), .check_address = check_family, .source = source_};
    is_open = co_await link->connection.Open(route);
  }
  if (is_open && !call.is_cancelled) {
    call.was_sent = true;
    call.local_address = link->connection.local_address();
    std::string text =
        absl::StrCat(call.method, " ", call.target, " HTTP/1.1\r\nHost: ", url.HostHeader(), "\r\n",
                     call.headers, "Content-Length: ", call.body.size(), "\r\n\r\n", call.body);
    call.answer = co_await link->connection.Ask(std::move(text), kMostAnswerBytes);
  }
  call.connection = nullptr;
  if (call.answer.status == 0) {
    call.problem = call.is_cancelled ? "the member has stopped answering" : link->connection.Problem();
    co_return;
  }
  const auto closes = call.answer.headers.find("connection");
  if (member != current_ || idle_.size() >= kMostIdleLinks ||
      (closes != call.answer.headers.end() && absl::EqualsIgnoreCase(closes->second, "close")))
    co_return;
  link->connection.StartClock(absl::FromChrono(2 * kLongestIdleTime));
  link->idle_since = SteadyClock::now();
  idle_.push_back(std::move(link));
}

}  // namespace cairn::agent
