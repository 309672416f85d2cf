// v3lockpb.Lock. lock_queue.h describes the keys behind it.
#ifndef CAIRN_SERVER_API_ETCD_LOCK_SERVICE_H_
#define CAIRN_SERVER_API_ETCD_LOCK_SERVICE_H_

#include <memory>

#include "server/api/etcd/door_context.h"
#include "server/api/etcd/waiting_calls.h"
#include "server/wire/rpc/server.h"

namespace cairn::server {

void RegisterLockService(rpc::Server& server, const DoorContextPtr& door,
                         const std::shared_ptr<WaitingCalls>& calls);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ETCD_LOCK_SERVICE_H_
