// `cairn snapshot status` for etcd's files, and in etcdutl's forms of output.
//
// `write_out` is the value of -w. The functions return the exit code.
#ifndef CAIRN_CLIENT_OFFLINE_ETCD_STATUS_H_
#define CAIRN_CLIENT_OFFLINE_ETCD_STATUS_H_

#include <string>

#include "client/terminal/session.h"
#include "storage/recovery/restore.h"

namespace cairn::client {

// Checks the whole file, and notes what would stop its restore. Without `write_out`, the output is cairn's.
int ShowEtcdSnapshot(Session& session, const std::string& path, const std::string& write_out);

int ShowAsEtcdutl(Session& session, const storage::BackupContents& backup, const std::string& write_out);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_OFFLINE_ETCD_STATUS_H_
