// etcdserverpb.Maintenance.Snapshot: this member's state as one file, in cairn's form or in etcd's
// (storage/recovery/backup_file.h, etcd_export.h). A part is read off the loop while the client takes the one
// before it, so a call holds two parts in memory, beside what etcd_export.h names. A call keeps the snapshot
// on disk, so there are few at a time, and a client that takes nothing for a while is cut off.
#ifndef CAIRN_SERVER_API_ETCD_SNAPSHOT_STREAM_H_
#define CAIRN_SERVER_API_ETCD_SNAPSHOT_STREAM_H_

#include "server/api/etcd/door_context.h"
#include "server/wire/rpc/server.h"

namespace cairn::server {

void RegisterSnapshotStream(rpc::Server& server, const DoorContextPtr& door);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ETCD_SNAPSHOT_STREAM_H_
