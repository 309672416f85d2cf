// Checks callers against the rights that this member has applied, and reports changes of those rights.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_CORE_KERNEL_RIGHTS_H_
#define CAIRN_SERVER_CORE_KERNEL_RIGHTS_H_

#include <cstdint>
#include <functional>
#include <utility>

#include "proto/errors.h"
#include "server/access/caller.h"
#include "server/core/kernel/caller_log.h"
#include "server/loop/ports.h"
#include "storage/auth/authorize.h"
#include "storage/mvcc/store.h"

namespace cairn::server {

class Rights {
 public:
  // `store` returns the member's current store, which a snapshot can replace.
  Rights(Loop& loop, std::function<const storage::Store&()> store)
      : loop_(loop), store_(std::move(store)), callers_(loop.Now()) {}

  // Valid only in this iteration of the loop.
  const storage::AuthTable& table() const { return store_().auth(); }

  // `request` is anything that storage::NeedsOf() takes.
  template <typename Request>
  ClientError Check(const Caller& caller, const Request& request) {
    const storage::Store& store = store_();
    const storage::AuthTable& table = store.auth();
    if (!table.enabled()) return ClientError::kOk;
    const storage::Verdict verdict =
        storage::Authorize(table, store, {caller.is_member(), caller.user(), caller.credentials()}, request);
    if (verdict.error != ClientError::kOk) {
      ++refusals_;
    } else if (verdict.by_anonymous) {
      callers_.AddAnonymous(caller, loop_.Now());
    }
    return verdict.error;
  }

  // Rises with each change of a user, a role or a token.
  uint64_t version() const { return version_; }
  uint64_t refusals() const { return refusals_; }
  CallerLog& callers() { return callers_; }

  // The callback must check all open streams again. It runs before any event of the same or a later entry is
  // sent.
  void SetOnNarrowed(std::function<void()> callback) { on_narrowed_ = std::move(callback); }

  void OnChanged(bool narrowed) {
    ++version_;
    if (narrowed && on_narrowed_) on_narrowed_();
  }

 private:
  Loop& loop_;
  const std::function<const storage::Store&()> store_;
  CallerLog callers_;
  uint64_t version_ = 1;
  uint64_t refusals_ = 0;
  std::function<void()> on_narrowed_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_KERNEL_RIGHTS_H_
