// Applies the limits of one user at this member. docs/reference/quotas.md describes them.
//
// If the limits only report, each check counts an excess and then passes.
//
// Thread safety: the core loop's thread.
// Lifetime:      ends when the user's limits are removed. Ask the caller for the limiter in each iteration.
#ifndef CAIRN_SERVER_ACCESS_LIMITER_H_
#define CAIRN_SERVER_ACCESS_LIMITER_H_

#include <cstddef>
#include <cstdint>

#include "absl/functional/any_invocable.h"

namespace cairn {

struct Usage;

class Limiter {
 public:
  // The limit of written bytes delays only calls that can write.
  enum class Lane : uint8_t { kReads, kWrites };
  // What happens to a call that has waited for five seconds.
  enum class Late : uint8_t { kRefused, kServed };
  struct Allowance {
    size_t calls = 0;
    size_t written_bytes = 0;
  };

  // The bodies of a user's waiting calls may take this much memory. All callers share the limits on buffers.
  static constexpr size_t kMaxHeldBytes = 16 << 20;

  virtual ~Limiter() = default;

  // Charges a call and returns true, unless the call must wait.
  virtual bool TryCall(Lane lane) = 0;
  // Follows a failed TryCall(), and calls `done` in a later iteration. If the call may run, and its client is
  // still there, `done` must call ChargeCall().
  virtual void Wait(Lane lane, Late late, absl::AnyInvocable<void(bool may_run)> done) = 0;
  virtual void ChargeCall(Lane lane) = 0;
  virtual void ChargeAnswer(size_t bytes) = 0;
  virtual void ChargeWrite(size_t bytes) = 0;
  // What the user can use now without a wait.
  virtual Allowance AtHand() const = 0;

  // False if the limits only report.
  virtual bool is_enforced() const = 0;
  // `count` is `watches`, `leases` or `connections`.
  virtual bool IsFull(size_t Usage::* count) const = 0;
  // True if the user may have one more. Counts an excess.
  virtual bool MayHold(size_t Usage::* count) = 0;
  // Counts a call that exceeds a limit that this object does not know.
  virtual void CountOtherExcess() = 0;
};

}  // namespace cairn

#endif  // CAIRN_SERVER_ACCESS_LIMITER_H_
