// Turns the token or the certificate of a call into a Caller, and applies the rule of the call's route.
//
// A token that is in use gets its lease renewed, at most once in a third of the token's lifetime.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_ACCESS_GATEKEEPER_H_
#define CAIRN_SERVER_SERVICES_ACCESS_GATEKEEPER_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string_view>

#include "absl/container/flat_hash_set.h"
#include "absl/time/time.h"
#include "common/lifetime.h"
#include "server/access/gate.h"
#include "server/core/kernel/member_kernel.h"

namespace cairn::server {

class Gatekeeper final : public Gate {
 public:
  Gatekeeper(MemberKernel& kernel, absl::Duration token_ttl)
      : kernel_(kernel), rights_(kernel.rights()), token_ttl_(token_ttl) {}

  ClientError Admit(Origin& origin, const Route& route, std::string_view token, bool caught_up,
                    Caller* caller) override;
  void CatchUp(std::string_view token, absl::AnyInvocable<void()> done) override;
  ClientError Recheck(const Origin& origin, const Caller& caller) override;

 private:
  struct Waiter {
    absl::AnyInvocable<void()> done;
    uint64_t index;
    std::unique_ptr<Timer> time_limit;
    std::unique_ptr<Timer> poll;
  };

  // The login that a connection keeps is valid while this number stays the same.
  uint64_t version() const { return rights_.version() + renewal_rounds_; }
  ClientError Identify(Origin& origin, std::string_view token, bool caught_up);
  void Renew(int64_t lease);
  void AwaitIndex(uint64_t waiter);
  void Release(uint64_t waiter);

  MemberKernel& kernel_;
  Rights& rights_;
  const absl::Duration token_ttl_;
  absl::flat_hash_set<int64_t> renewed_;  // in this round
  uint64_t renewal_rounds_ = 0;
  std::unique_ptr<Timer> round_timer_;
  std::map<uint64_t, Waiter> waiters_;
  uint64_t last_waiter_ = 0;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_ACCESS_GATEKEEPER_H_
