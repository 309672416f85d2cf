// Counts the leases that this member has granted to each caller, for a user's limit of leases.
//
// Survives a crash: nothing. The log does not say who holds a lease.
#ifndef CAIRN_SERVER_CORE_NODE_LEASE_HOLDERS_H_
#define CAIRN_SERVER_CORE_NODE_LEASE_HOLDERS_H_

#include <cstdint>
#include <span>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "server/core/kernel/kernel.h"
#include "server/core/node/node_part.h"

namespace cairn::server {

class LeaseHolders : NodePart {
 public:
  explicit LeaseHolders(NodeContext& context) : NodePart(context) {}

  // Counts a grant from now on, and makes `done` take that back if the grant fails.
  void Add(const Caller& caller, int64_t id, Kernel::Done& done) {
    caller.MayHold(&Usage::leases);  // Counts the excess over a limit that only reports.
    if (caller.usage() == nullptr || Exists(id) || !held_.try_emplace(id, caller.Hold(&Usage::leases)).second)
      return;
    done = [this, id, done = std::move(done)](storage::Result&& result) mutable {
      if (result.error != ClientError::kOk && !Exists(id)) held_.erase(id);
      done(std::move(result));
    };
  }

  void OnApplied(std::span<const storage::LeaseChange> changes) {
    for (const storage::LeaseChange& change : changes) {
      if (change.kind == storage::LeaseChange::Kind::kRemoved) held_.erase(change.id.value());
    }
  }

  void OnStateReplaced() {
    absl::erase_if(held_, [this](const auto& lease) { return !Exists(lease.first); });
  }

 private:
  bool Exists(int64_t id) const {
    storage::LeaseInfo ignored;
    return store().FindLease(storage::LeaseId(id), &ignored);
  }

  absl::flat_hash_map<int64_t, Holding> held_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_LEASE_HOLDERS_H_
