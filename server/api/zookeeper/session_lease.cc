#include "server/api/zookeeper/session_lease.h"

#include <algorithm>
#include <utility>

namespace cairn::zookeeper {

SessionLease::SessionLease(server::Kernel& kernel, const Caller& member, storage::LeaseId id,
                           absl::Duration timeout, absl::Duration confirmed, Callbacks callbacks)
    : kernel_(kernel),
      member_(member),
      id_(id),
      timeout_(timeout),
      callbacks_(std::move(callbacks)),
      confirmed_(confirmed),
      tried_(confirmed),
      heard_(Now()) {
  CheckSilence();
}

void SessionLease::OnHeard() {
  heard_ = Now();
  heard_in_ = kernel_.term();
  extension_ = Extension::kNone;
  wants_renewal_ = true;
  RenewSoon();
}

bool SessionLease::MaySend() {
  if (Now() - confirmed_ <= timeout_ / 3) return true;
  if (!renews_ && extension_ == Extension::kNone) extension_ = Extension::kWanted;
  wants_renewal_ = true;
  RenewSoon();
  if (give_up_timer_ != nullptr) return false;
  give_up_timer_ = kernel_.loop().After(timeout_ / 3, lifetime_.Guard([this] {
    callbacks_.on_lost("this member cannot renew the session: check that it reaches the leader");
  }));
  return false;
}

std::optional<SessionLease::End> SessionLease::Overstay() const {
  // A member that has just woken from a pause has no confirmation yet, and may have unread packets.
  if (extension_ != Extension::kConfirmed) return std::nullopt;
  return End{heard_ + timeout_, heard_in_};
}

void SessionLease::RenewSoon() {
  if (std::exchange(renews_, true)) return;
  const absl::Duration pause = std::min(absl::Milliseconds(500), timeout_ / 6);
  renewal_timer_ = kernel_.loop().After(std::max(tried_ + pause - Now(), absl::ZeroDuration()),
                                        lifetime_.Guard([this] { Renew(); }));
}

void SessionLease::Renew() {
  wants_renewal_ = false;
  tried_ = Now();
  kernel_.LeaseKeepAlive(
      member_, id_,
      lifetime_.Guard([this, began = tried_](const server::LeaseTime& answer) { OnRenewal(began, answer); }));
}

void SessionLease::OnRenewal(absl::Duration began, const server::LeaseTime& answer) {
  renews_ = false;
  const bool has_answer = answer.error == ClientError::kOk;
  if (has_answer && answer.ttl_s <= 0) return callbacks_.on_lost({});
  if (has_answer) confirmed_ = began;
  if (has_answer && extension_ == Extension::kWanted) extension_ = Extension::kConfirmed;
  // A late confirmation does not end the silence.
  const bool is_fresh = has_answer && Now() - confirmed_ <= timeout_ / 3;
  if (wants_renewal_ || !is_fresh) RenewSoon();
  if (!is_fresh) return;
  give_up_timer_.reset();
  callbacks_.on_renewed();
}

void SessionLease::CheckSilence() {
  const absl::Duration left = heard_ + timeout_ - Now();
  if (left <= absl::ZeroDuration()) return callbacks_.on_lost({});
  silence_timer_ = kernel_.loop().After(left, lifetime_.Guard([this] { CheckSilence(); }));
}

}  // namespace cairn::zookeeper
