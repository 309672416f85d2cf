// etcdserverpb.Cluster: who the members are, and changes of them. Answers carry a header without a revision
// and the members after the change, by id.
#ifndef CAIRN_SERVER_API_ETCD_CLUSTER_SERVICE_H_
#define CAIRN_SERVER_API_ETCD_CLUSTER_SERVICE_H_

#include "server/api/etcd/door_context.h"
#include "server/wire/rpc/server.h"

namespace cairn::server {

void RegisterClusterService(rpc::Server& server, const DoorContextPtr& door);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ETCD_CLUSTER_SERVICE_H_
