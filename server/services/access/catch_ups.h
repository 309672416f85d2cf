// Lets a call wait until this member has applied what the call may depend on.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_ACCESS_CATCH_UPS_H_
#define CAIRN_SERVER_SERVICES_ACCESS_CATCH_UPS_H_

#include <cstdint>
#include <map>
#include <memory>

#include "absl/functional/any_invocable.h"
#include "common/lifetime.h"
#include "server/core/kernel/member_kernel.h"

namespace cairn::server {

class CatchUps {
 public:
  explicit CatchUps(MemberKernel& kernel) : kernel_(kernel) {}

  // Waits for a linearizable barrier. A member that has no barrier waits for the log index `index` instead.
  // Calls `done` in a later iteration of the loop, within a second.
  void Wait(uint64_t index, absl::AnyInvocable<void()> done);
  // Waits until the member is no longer new, but for at most a second after it has found a leader, and five
  // seconds in all. A cluster that has just started thus serves its first calls. Calls `done` in a later
  // iteration of the loop.
  void WaitWhileNew(absl::AnyInvocable<void()> done);

 private:
  struct Waiter {
    absl::AnyInvocable<void()> done;
    uint64_t index;
    std::unique_ptr<Timer> time_limit;
    std::unique_ptr<Timer> poll;
  };

  void AwaitIndex(uint64_t waiter);
  void AwaitCatchUp(uint64_t waiter, absl::Duration left_with_leader);
  void Release(uint64_t waiter);

  MemberKernel& kernel_;
  std::map<uint64_t, Waiter> waiters_;
  uint64_t last_waiter_ = 0;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_ACCESS_CATCH_UPS_H_
