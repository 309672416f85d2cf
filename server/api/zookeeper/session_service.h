// ListZooKeeperSessions. The table has the sessions and their nodes, and each member knows its own clients.
//
// Thread safety: the core loop's thread.
// Lifetime:      the hub outlives this object, and this object outlives the handlers.
#ifndef CAIRN_SERVER_API_ZOOKEEPER_SESSION_SERVICE_H_
#define CAIRN_SERVER_API_ZOOKEEPER_SESSION_SERVICE_H_

#include <string>

#include "common/lifetime.h"
#include "proto/cairn/v1/zookeeper.pb.h"
#include "server/api/shared/protocol.h"
#include "server/api/zookeeper/hub.h"
#include "server/wire/rpc/call.h"

namespace cairn::zookeeper {

class SessionService {
 public:
  // `hub` is null while the port is off.
  SessionService(const server::ApiContext& context, server::Listeners& listeners, Hub* hub);
  ~SessionService();
  SessionService(const SessionService&) = delete;
  SessionService& operator=(const SessionService&) = delete;

 private:
  void List(rpc::CallPtr call, const v1::ListZooKeeperSessionsRequest& request);
  void ListAfterBarrier(const rpc::CallPtr& call, const v1::ListZooKeeperSessionsRequest& request);
  // A serialized response with the connections of this member.
  std::string OwnClients(const v1::ListZooKeeperSessionsRequest& request) const;

  const server::ApiContext& context_;
  Hub* const hub_;
  Lifetime lifetime_;
};

}  // namespace cairn::zookeeper

#endif  // CAIRN_SERVER_API_ZOOKEEPER_SESSION_SERVICE_H_
