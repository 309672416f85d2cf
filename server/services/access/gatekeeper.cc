#include "server/services/access/gatekeeper.h"

#include <utility>

#include "server/services/access/session_token.h"

namespace cairn::server {
namespace {

constexpr absl::Duration kCatchUpLimit = absl::Seconds(1);
constexpr absl::Duration kCatchUpPoll = absl::Milliseconds(10);
constexpr size_t kMaxCatchingUp = 1000;
// Credentials without a user fail every check.
constexpr uint64_t kNobodysCredentials = 1;

}  // namespace

ClientError Gatekeeper::Admit(Origin& origin, const Route& route, std::string_view token, bool caught_up,
                              Caller* caller) {
  // etcd's clients send their expired token along when they log in again.
  if (route.rule == Rule::kOpen) token = {};
  if (origin.valid_in != version() || origin.token != token) {
    const ClientError error = Identify(origin, token, caught_up);
    // etcd keeps a watch stream open and refuses each watch, and its clients then log in again.
    if (error != ClientError::kOk && caught_up && route.name == "/etcdserverpb.Watch/Watch") {
      caller->Set(std::make_shared<const Login>(Login{.credentials = kNobodysCredentials}), &route);
      return ClientError::kOk;
    }
    if (error != ClientError::kOk) return error;
  }
  caller->Set(origin.login, &route);
  return Recheck(origin, *caller);
}

ClientError Gatekeeper::Identify(Origin& origin, std::string_view token, bool caught_up) {
  const storage::AuthTable& table = rights_.table();
  Login login{.user = origin.common_name, .address = origin.address};
  if (!token.empty() && table.enabled()) {
    const internal::TokenRecord* record = table.FindToken(DigestOfToken(token));
    if (record == nullptr) return ClientError::kInvalidAuthToken;
    login.user = record->user();
    login.credentials = record->credentials();
    Renew(record->lease());
  } else if (!token.empty() && !caught_up &&
             IndexOfToken(token) > kernel_.store_status().applied_index().value()) {
    return ClientError::kInvalidAuthToken;  // Authentication may be on in entries that this member has not
                                            // applied.
  }
  origin.token = token;
  origin.login = std::make_shared<const Login>(std::move(login));
  origin.valid_in = version();
  return ClientError::kOk;
}

ClientError Gatekeeper::Recheck(const Origin& origin, const Caller& caller) {
  const Rule rule = caller.route()->rule;
  if (origin.needs_login && rule != Rule::kOpen) {
    const storage::AuthTable& table = rights_.table();
    if (!table.enabled()) return ClientError::kAuthRequired;
    // The grant `everything` keeps existing callers working, and this port has had no such callers.
    if (table.is_open() && caller.user().empty()) return ClientError::kUserEmpty;
  }
  using Kind = storage::Need::Kind;
  switch (rule) {
    case Rule::kOpen:
    case Rule::kByRequest:
      return ClientError::kOk;
    case Rule::kLogin:
      return rights_.Check(caller, storage::Need{Kind::kLogin});
    case Rule::kEverything:
      return rights_.Check(caller, storage::Need{Kind::kEverything});
    case Rule::kRoot:
    case Rule::kMissing:
      break;
  }
  return rights_.Check(caller, storage::Need{Kind::kRoot});
}

// Each round invalidates the logins that connections keep. The hot path therefore needs no clock.
void Gatekeeper::Renew(int64_t lease) {
  if (!renewed_.insert(lease).second) return;
  kernel_.LeaseKeepAlive(MemberKernel::own(), storage::LeaseId(lease), [](const LeaseTime&) {});
  if (round_timer_ != nullptr) return;
  round_timer_ = kernel_.loop().After(token_ttl_ / 3, [this] {
    renewed_.clear();
    ++renewal_rounds_;
    round_timer_.reset();
  });
}

void Gatekeeper::CatchUp(std::string_view token, absl::AnyInvocable<void()> done) {
  if (waiters_.size() >= kMaxCatchingUp) return kernel_.loop().Post(lifetime_.Guard(std::move(done)));
  const uint64_t id = ++last_waiter_;
  waiters_.emplace(id, Waiter{std::move(done), IndexOfToken(token),
                              kernel_.loop().After(kCatchUpLimit, [this, id] { Release(id); }), nullptr});
  if (!kernel_.leader()) return AwaitIndex(id);
  kernel_.LinearizableBarrier(MemberKernel::own(), lifetime_.Guard([this, id](ClientError error) {
    error == ClientError::kOk ? Release(id) : AwaitIndex(id);
  }));
}

// A learner has no barrier, and neither has a member without a leader.
void Gatekeeper::AwaitIndex(uint64_t waiter) {
  const auto found = waiters_.find(waiter);
  if (found == waiters_.end()) return;
  if (kernel_.store_status().applied_index().value() >= found->second.index) return Release(waiter);
  found->second.poll = kernel_.loop().After(kCatchUpPoll, [this, waiter] { AwaitIndex(waiter); });
}

void Gatekeeper::Release(uint64_t waiter) {
  auto found = waiters_.extract(waiter);
  if (!found.empty()) kernel_.loop().Post(lifetime_.Guard(std::move(found.mapped().done)));
}

}  // namespace cairn::server
