// The rights that a request needs, read from the request itself. An API therefore cannot name the wrong
// right.
//
// These rules decide what Apply writes, so a change needs a feature level (docs/hacking.md).
//
// Thread safety: free functions.
#ifndef CAIRN_STORAGE_AUTH_NEEDS_H_
#define CAIRN_STORAGE_AUTH_NEEDS_H_

#include <compare>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "proto/etcd/rpc.pb.h"
#include "proto/internal/command.pb.h"

namespace cairn::storage {

// The views point into the request.
struct Need {
  enum class Kind : uint8_t {
    kRead,              // `key` and `range_end`, as in etcd's API
    kWrite,             // the same
    kReadPrefix,        // all keys that begin with `key`
    kWritePrefix,       // the same
    kReadLeaseKeys,     // each key of `lease`
    kWriteLeaseKeys,    // the same
    kWriteSessionKeys,  // each key that Consul's session `key` holds
    kAnyKey,            // a permission on any key
    kGrant,             // `right` on the namespace `key`, and for a service on the name `range_end`
    kAnyGrant,          // `right` on anything
    kLoginOrAnyGrant,
    kLogin,
    kEverything,              // role `root`, or the grant `everything`
    kEverythingBeforeGrants,  // the same below feature level kGrants, and nothing from that level on
    kRoot,
    kUserOrRoot,  // `key` is the user's name
    kRoleOrRoot,  // `key` is the role's name
    kMember,      // a member's own work
  };

  // The namespace of a service must be written out: "default", and not "".
  static Need Service(internal::Right right, std::string_view name_space, std::string_view name) {
    return {.kind = Kind::kGrant, .key = name_space, .range_end = name, .right = right};
  }
  static Need Config(internal::Right right, std::string_view name) {
    return {.kind = Kind::kGrant, .key = name, .right = right};
  }
  static constexpr Need Cluster(internal::Right right) { return {.kind = Kind::kGrant, .right = right}; }

  Kind kind;
  std::string_view key = {};
  std::string_view range_end = {};
  int64_t lease = 0;
  internal::Right right = internal::RIGHT_UNSPECIFIED;
};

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

using NeedVisitor = absl::FunctionRef<void(const Need&)>;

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

// A path of etcd's v2 API, with all keys below it.
struct V2PathUse {
  std::string_view path;
  bool writes;
};
void NeedsOf(const V2PathUse& use, NeedVisitor visit);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_AUTH_NEEDS_H_
