// The rights that a request needs, read from the request itself. An API therefore cannot name the wrong
// right.
//
// These rules decide what Apply writes, so a change needs a feature level (docs/hacking.md).
//
// Thread safety: free functions.
#ifndef CAIRN_STORAGE_AUTH_NEEDS_H_
#define CAIRN_STORAGE_AUTH_NEEDS_H_

#include <cstdint>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "proto/etcd/rpc.pb.h"
#include "proto/internal/command.pb.h"

namespace cairn::storage {

// The views point into the request.
struct Need {
  enum class Kind : uint8_t {
    kRead,            // `key` and `range_end`, as in etcd's API
    kWrite,           // the same
    kReadLeaseKeys,   // each key of `lease`
    kWriteLeaseKeys,  // the same
    kLogin,
    kEverything,  // role `root`, or the grant `everything`
    kRoot,
    kUserOrRoot,  // `key` is the user's name
    kRoleOrRoot,  // `key` is the role's name
    kMember,      // a member's own work
  };

  Kind kind;
  std::string_view key = {};
  std::string_view range_end = {};
  int64_t lease = 0;
};

using NeedVisitor = absl::FunctionRef<void(const Need&)>;

void NeedsOf(const internal::Command& command, NeedVisitor visit);
void NeedsOf(const etcdserverpb::RangeRequest& range, NeedVisitor visit);
// Covers both branches and all nested transactions, whichever of them would run.
void NeedsOf(const etcdserverpb::TxnRequest& txn, NeedVisitor visit);
inline void NeedsOf(const Need& need, NeedVisitor visit) { visit(need); }

// A renewal or a revocation of a lease.
struct LeaseUse {
  int64_t id;
};
void NeedsOf(const LeaseUse& use, NeedVisitor visit);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_AUTH_NEEDS_H_
