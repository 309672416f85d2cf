// What clients do with leases, and what they may rely on.
#include <algorithm>
#include <utility>

#include "tests/simulation/client.h"

namespace cairn::sim {
namespace {

// Of a lease that is kept alive beside everything else: its owner forgets it after a keep-alive.
constexpr double kForget = 0.4;

}  // namespace

void Client::GrantLease(Member& member, bool kept) {
  // A remainder is written of longer ones only.
  const bool longer = workload_.lazy_leases > 0 || workload_.timed_renewals;
  const int64_t ttl_s = static_cast<int64_t>(longer ? 5 + dice_.Below(8) : 2 + dice_.Below(4));
  Lease lease{.id = next_lease_++, .ttl_s = ttl_s, .renewed = scheduler_.now()};
  if (workload_.timed_renewals) {
    // Keep-alives at those parts of these come when remainders are written.
    lease.ttl_s = dice_.Chance(0.5) ? 5 : 10;
    constexpr double kRenewAt[] = {0.34, 0.4, 0.6, 0.8, 0.98, 1.03};
    lease.renew_at = kRenewAt[dice_.Below(std::size(kRenewAt))];
  }
  internal::Command command;
  command.mutable_lease_grant()->set_id(lease.id);
  command.mutable_lease_grant()->set_ttl_s(lease.ttl_s);
  Propose(member, std::move(command),
          [this, lease, kept, began = scheduler_.now()](const storage::Result* result) {
            if (OutcomeOf(result) != Outcome::kOk) return;
            history_.LeaseAlive(lease.id, lease.ttl_s, Promised(began, lease.ttl_s));
            // The grant may have waited for its turn, and the lease's time runs only from its entry.
            history_.LeaseMayLive(lease.id, scheduler_.now() + absl::Seconds(lease.ttl_s));
            for (int i = 0; i < kKeysOfLease; ++i) PutLeaseKey(lease, i, /*attach=*/true);
            if (!kept) return;
            leases_.push_back(lease);
            if (lease.renew_at > 0) RenewByTimer(lease);
          });
}

void Client::GrantManyLeases(Member& member) {
  constexpr int kMany = 20;
  for (int i = 0; i < kMany; ++i) {
    const Lease lease{.id = next_lease_++, .ttl_s = 2, .renewed = scheduler_.now()};
    internal::Command command;
    command.mutable_lease_grant()->set_id(lease.id);
    command.mutable_lease_grant()->set_ttl_s(lease.ttl_s);
    member.loop().Schedule(absl::Microseconds(50), [this, &member, lease, command = std::move(command),
                                                    began = scheduler_.now()]() mutable {
      member.node().Propose(member.login, std::move(command), [this, lease, began](storage::Result&& result) {
        if (OutcomeOf(&result) != Outcome::kOk) return;
        history_.LeaseAlive(lease.id, lease.ttl_s, Promised(began, lease.ttl_s));
        history_.LeaseMayLive(lease.id, scheduler_.now() + absl::Seconds(lease.ttl_s));
        PutLeaseKey(lease, 0, /*attach=*/true);
      });
    });
  }
  Put(member);
}

void Client::PutLeaseKey(const Lease& lease, int number, bool attach) {
  // The key is the lease's own; no client deletes it, so only revocation or expiry can.
  Member* member = pick_();
  if (member == nullptr) return;
  Write write;
  write.key = lease.Key(number);
  write.value = Value();
  write.floor = history_.seen();
  internal::Command command;
  command.mutable_put()->set_key(write.key);
  command.mutable_put()->set_value(write.value);
  if (attach) command.mutable_put()->set_lease(lease.id);
  auto over = std::make_shared<bool>(false);
  auto finish = [this, over, write](const storage::Result* result) mutable {
    if (std::exchange(*over, true)) return;
    write.outcome = OutcomeOf(result);
    if (write.outcome == Outcome::kOk) {
      write.revision = result->revision.value();
      history_.Saw(write.revision);
    }
    history_.Add(std::move(write));
  };
  auto shared_finish = std::make_shared<decltype(finish)>(std::move(finish));
  scheduler_.After(kPatience, [shared_finish] { (*shared_finish)(nullptr); });
  member->loop().Schedule(
      absl::Microseconds(50), [member, command = std::move(command), shared_finish]() mutable {
        member->node().Propose(member->login, std::move(command),
                               [shared_finish](storage::Result&& result) { (*shared_finish)(&result); });
      });
}

void Client::KeepAlive(Member& member) {
  Lease& chosen = leases_[dice_.Below(leases_.size())];
  if (scheduler_.now() - chosen.renewed < absl::Seconds(chosen.ttl_s) * workload_.lazy_leases) {
    return Put(member);
  }
  chosen.renewed = scheduler_.now();
  AskToKeepAlive(member, chosen, [this](const server::LeaseTime* time) {
    End(time != nullptr && time->error == ClientError::kOk);
  });
}

void Client::AskToKeepAlive(Member& member, const Lease& lease,
                            std::function<void(const server::LeaseTime*)> answered) {
  const absl::Duration began = scheduler_.now();
  std::shared_ptr<Call> call = Begin(member);
  auto finish = [this, call, lease, began, answered = std::move(answered)](const server::LeaseTime* time) {
    const bool ok = time != nullptr && time->error == ClientError::kOk;
    if (!ok || time->ttl_s > 0) {
      history_.LeaseMayLive(lease.id, scheduler_.now() + absl::Seconds(lease.ttl_s));
    }
    if (std::exchange(call->over, true)) return;
    if (ok && time->ttl_s > 0) {
      history_.LeaseAlive(lease.id, lease.ttl_s, Promised(began, time->ttl_s));
    } else if (ok) {
      Forget(lease.id);
    }
    answered(time);
  };
  scheduler_.After(kPatience, [finish] { finish(nullptr); });
  member.loop().Schedule(absl::Microseconds(50), [&member, call, lease, finish] {
    member.node().LeaseKeepAlive(member.login, storage::LeaseId(lease.id),
                                 [call, finish](server::LeaseTime time) {
                                   call->answered = true;
                                   finish(&time);
                                 });
  });
}

bool Client::Holds(int64_t lease) const {
  return std::any_of(leases_.begin(), leases_.end(), [&](const Lease& held) { return held.id == lease; });
}

void Client::Forget(int64_t lease) {
  std::erase_if(leases_, [&](const Lease& held) { return held.id == lease; });
}

void Client::RenewByTimer(const Lease& lease) {
  const absl::Duration inexact = dice_.Between(absl::ZeroDuration(), absl::Milliseconds(250));
  scheduler_.After(absl::Seconds(lease.ttl_s) * lease.renew_at + inexact,
                   [this, lease] { RenewUntilForgotten(lease); });
}

void Client::RenewUntilForgotten(const Lease& lease) {
  static constexpr absl::Duration kRetry = absl::Milliseconds(100);
  if (finished_ || !Holds(lease.id)) return;
  Member* member = pick_();
  if (member == nullptr) {
    return scheduler_.After(kRetry, [this, lease] { RenewUntilForgotten(lease); });
  }
  AskToKeepAlive(*member, lease, [this, lease](const server::LeaseTime* time) {
    if (time == nullptr || time->error != ClientError::kOk) {
      return scheduler_.After(kRetry, [this, lease] { RenewUntilForgotten(lease); });
    }
    if (dice_.Chance(kForget)) return Forget(lease.id);
    RenewByTimer(lease);
  });
}

void Client::RenewSome(absl::Duration within) {
  constexpr double kShare = 0.4;
  for (const Lease& lease : leases_) {
    if (!dice_.Chance(kShare)) continue;
    scheduler_.After(dice_.Between(absl::ZeroDuration(), within), [this, lease] {
      Member* member = pick_();
      if (member != nullptr && !finished_ && Holds(lease.id)) {
        AskToKeepAlive(*member, lease, [this, lease](const server::LeaseTime*) {
          if (dice_.Chance(kForget)) Forget(lease.id);
        });
      }
    });
  }
}

void Client::AskTimeToLive(Member& member) {
  const Lease lease = leases_[dice_.Below(leases_.size())];
  std::shared_ptr<Call> call = Begin(member);
  const absl::Duration promised = history_.LeasePromised(lease.id);
  auto finish = [this, &member, call, lease, promised](const server::LeaseTime* time) {
    if (std::exchange(call->over, true)) return;
    const bool ok = time != nullptr && time->error == ClientError::kOk;
    if (ok) history_.LeaseTimeLeft(lease.id, time->ttl_s, promised, member.loop().BusyUntil());
    End(ok);
  };
  scheduler_.After(kPatience, [finish] { finish(nullptr); });
  member.loop().Schedule(absl::Microseconds(50), [&member, call, lease, finish] {
    member.node().LeaseTimeToLive(member.login, storage::LeaseId(lease.id),
                                  [call, finish](server::LeaseTime time) {
                                    call->answered = true;
                                    finish(&time);
                                  });
  });
}

void Client::RevokeLease(Member& member) {
  const Lease lease = leases_.back();
  leases_.pop_back();
  history_.LeaseRevoked(lease.id);
  internal::Command command;
  command.mutable_lease_revoke()->set_id(lease.id);
  Propose(member, std::move(command), [](const storage::Result*) {});
}

}  // namespace cairn::sim
