// The calls ReportBackup and EndBackup of cairn.v1.Admin, and what `cairn doctor` says about continuous
// backups. storage/tables/backups holds the state.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_ADMIN_BACKUP_REPORTS_H_
#define CAIRN_SERVER_API_ADMIN_BACKUP_REPORTS_H_

#include <vector>

#include "proto/cairn/v1/admin.pb.h"
#include "server/core/kernel/kernel.h"
#include "server/wire/rpc/server.h"

namespace cairn::server {

// `kernel` outlives the server's handlers.
void RegisterBackupReports(rpc::Server& server, Kernel& kernel);

// Returns a warning for each backup that has stopped.
std::vector<v1::Finding> JudgeBackups(Kernel& kernel, const Caller& caller);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ADMIN_BACKUP_REPORTS_H_
