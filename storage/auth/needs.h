// The rights that a request needs, read from the request itself. An API therefore cannot name the wrong
// right.
//
// These rules decide what Apply writes, so a change needs a feature level (docs/internals/hacking.md).
//
// Thread safety: free functions.
#ifndef CAIRN_STORAGE_AUTH_NEEDS_H_
#define CAIRN_STORAGE_AUTH_NEEDS_H_

#include <compare>
#include <cstdint>
#include <string>
#include <vector>

#include "proto/etcd/rpc.pb.h"
#include "proto/internal/command.pb.h"
#include "storage/ports/need.h"

namespace cairn::storage {

// A Need that outlives its request.
struct OwnedNeed {
  explicit OwnedNeed(const Need& need)
      : kind(need.kind), key(need.key), range_end(need.range_end), lease(need.lease), right(need.right) {}
  Need view() const { return {kind, key, range_end, lease, right}; }
  auto operator<=>(const OwnedNeed&) const = default;

  Need::Kind kind;
  std::string key;
  std::string range_end;
  int64_t lease;
  internal::Right right;
};

// The rules of a table name the needs of its commands (storage/tables).
void NeedsOf(const internal::Command& command, NeedVisitor visit);
void NeedsOf(const etcdserverpb::RangeRequest& range, NeedVisitor visit);
// Covers both branches and all nested transactions, whichever of them would run.
void NeedsOf(const etcdserverpb::TxnRequest& txn, NeedVisitor visit);
inline void NeedsOf(const Need& need, NeedVisitor visit) { visit(need); }
inline void NeedsOf(const std::vector<OwnedNeed>& needs, NeedVisitor visit) {
  for (const OwnedNeed& need : needs) visit(need.view());
}

// A renewal or a revocation of a lease.
struct LeaseUse {
  int64_t id;
};
void NeedsOf(const LeaseUse& use, NeedVisitor visit);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_AUTH_NEEDS_H_
