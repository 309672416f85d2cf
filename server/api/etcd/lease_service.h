// etcdserverpb.Lease: grant, revoke, keep-alive, time to live, list.
#ifndef CAIRN_SERVER_API_ETCD_LEASE_SERVICE_H_
#define CAIRN_SERVER_API_ETCD_LEASE_SERVICE_H_

#include "server/api/etcd/door_context.h"
#include "server/wire/rpc/server.h"

namespace cairn::server {

// Returns a random id above 0.
int64_t PickLeaseId(Random& random);

void RegisterLeaseService(rpc::Server& server, const DoorContextPtr& door);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ETCD_LEASE_SERVICE_H_
