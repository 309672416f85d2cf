// The two checks on a request: the ACLs of ZooKeeper's nodes, and the grants of cairn's roles.
//
// These rules decide what Apply writes, so a change needs a feature level (docs/internals/hacking.md).
//
// Thread safety: free functions.
#ifndef CAIRN_STORAGE_TABLES_ZOOKEEPER_NODE_ACCESS_H_
#define CAIRN_STORAGE_TABLES_ZOOKEEPER_NODE_ACCESS_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/zookeeper/requests.h"
#include "proto/internal/zookeeper.pb.h"
#include "storage/ports/need.h"

namespace cairn::zookeeper {

inline constexpr std::string_view kDigestScheme = "digest";
inline constexpr std::string_view kIpScheme = "ip";
inline constexpr std::string_view kX509Scheme = "x509";

using Identity = internal::ZooKeeperCommand::Identity;
using Identities = google::protobuf::RepeatedPtrField<Identity>;

// Who asks, as far as ACLs are concerned.
struct Asker {
  const Identities& identities;
  bool passes_acls = false;
};

// True if `stored_acl`, as in a node's record, gives any of the permissions.
bool AclAllows(std::string_view stored_acl, int32_t permissions, const Asker& asker);

// Answers like AclAllows() for many askers, such as the watchers of a node. After the first few askers, the
// length of the ACL no longer matters.
class AclChecker {
 public:
  // `stored_acl` outlives the object.
  AclChecker(std::string_view stored_acl, int32_t permissions);
  ~AclChecker();

  bool Allows(const Asker& asker);

 private:
  class Index;

  const std::string_view stored_acl_;
  const int32_t permissions_;
  int scans_ = 0;
  std::unique_ptr<Index> index_;
};

// Returns the ACL of a request as a node's record stores it, or nothing if the ACL is invalid. An entry of
// the scheme `auth` stands for the asker's digests and certificate. The entries that this adds must fit into
// `*spare_bytes`, which falls by their size. If they do not, `*is_too_long` is set.
std::optional<std::string> StoredAcl(std::string_view requested, const Identities& identities,
                                     size_t* spare_bytes, bool* is_too_long = nullptr);

// The ACL that getACL answers. An asker who may not change the ACL sees no digests.
std::string ShownAcl(std::string_view stored_acl, const Asker& asker);

// Names the grants that a write or a multi needs.
void NeedsOfWrite(const Request& request, storage::NeedVisitor visit);

}  // namespace cairn::zookeeper

#endif  // CAIRN_STORAGE_TABLES_ZOOKEEPER_NODE_ACCESS_H_
