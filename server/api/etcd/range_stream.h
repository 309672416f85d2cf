// etcdserverpb.KV/RangeStream. All chunks show one revision. The member reads the next chunk only when the
// client has taken the previous one, so a stream holds about one chunk in memory.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_ETCD_RANGE_STREAM_H_
#define CAIRN_SERVER_API_ETCD_RANGE_STREAM_H_

#include "server/api/etcd/door_context.h"
#include "server/wire/rpc/server.h"

namespace cairn::server {

void RegisterRangeStream(rpc::Server& server, const DoorContextPtr& door);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ETCD_RANGE_STREAM_H_
