// Who the client of one connection is, and what its grants allow.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_ZOOKEEPER_CLIENT_ACCESS_H_
#define CAIRN_SERVER_API_ZOOKEEPER_CLIENT_ACCESS_H_

#include <string_view>

#include "common/zookeeper/requests.h"
#include "server/api/zookeeper/hub.h"
#include "server/api/zookeeper/link.h"
#include "storage/tables/zookeeper/node_access.h"

namespace cairn::zookeeper {

class ClientAccess {
 public:
  ClientAccess(const Hub& hub, Peer peer);

  const Peer& peer() const { return peer_; }
  bool has_caller() const { return peer_.caller.has_value(); }
  const Identities& identities() const { return identities_; }
  Asker asker() const;

  // Returns false if the identity is too long, or one too many.
  bool AddDigest(std::string_view credentials);
  void SetCaller(const Caller& caller);

  // Both count in the caller's usage, if there is a caller.
  void Count(uint64_t Usage::* counter, uint64_t amount = 1) const {
    if (peer_.caller.has_value()) peer_.caller->Count(counter, amount);
  }
  void SetWatches(size_t count) { watches_.Set(count); }
  size_t watches() const { return watches_.amount(); }
  // Null unless the client is a user with limits.
  Limiter* limiter() const { return peer_.caller.has_value() ? peer_.caller->limiter() : nullptr; }
  void ChargeAnswer(size_t bytes) const {
    if (limiter() != nullptr) limiter()->ChargeAnswer(bytes);
  }
  // The member opens, renews and closes a session with its own rights, and in the client's turn.
  Caller member() const {
    return hub_.dependencies().member.OnBehalfOf(peer_.caller.value_or(Caller::Anonymous()));
  }

  // --- These calls need a caller ---
  const Caller& caller() const;
  const server::Visible& readable() const { return readable_; }
  // Reads the grants again. The member closes the connection once it has lost any of them.
  void KeepGrants();
  bool HasGrants(const Request& request);
  void AuditReads(const Request& request);
  void AuditRefusal(const Request& request);
  bool MayWatch(std::string_view path, WatchKinds kind) const;

 private:
  void VisitNeeds(const Request& request, storage::NeedVisitor visit);

  const Hub& hub_;
  Peer peer_;
  Identities identities_;
  server::Visible readable_;
  Holding watches_ = peer_.caller.value_or(Caller::Anonymous()).Hold(&Usage::watches, 0);
};

}  // namespace cairn::zookeeper

#endif  // CAIRN_SERVER_API_ZOOKEEPER_CLIENT_ACCESS_H_
