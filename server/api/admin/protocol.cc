// cairn.v1.Admin and cairn.v1.Overview.
#include "server/api/shared/protocol.h"

#include "server/api/admin/admin_service.h"
#include "server/api/admin/backup_reports.h"
#include "server/api/admin/log_stream.h"
#include "server/api/admin/overview_service.h"
#include "server/api/admin/upgrade_service.h"

namespace cairn::server {
namespace {

std::unique_ptr<Api> StartAdmin(const ApiContext& context, Listeners& listeners) {
  const AdminOptions admin{.kernel = &context.kernel,
                           .random = &context.random,
                           .syncs = &context.syncs,
                           .name = context.options.name,
                           .data_dir = context.options.data_dir,
                           .election_timeout = context.options.election_timeout,
                           .security = context.security,
                           .registry = &context.registry,
                           .backups = [&context] { return JudgeBackups(context.kernel, context.member); }};
  rpc::Server& server = listeners.grpc();
  RegisterAdminService(server, admin);
  RegisterOverviewService(
      server, admin, context.queries,
      RegisterUpgradeService(server, context.kernel, context.queries, context.upgrades),
      [&listeners] { return RequestTotals{listeners.Requests(), listeners.RequestTimes()}; });
  RegisterBackupReports(server, context.kernel);
  return RegisterLogStream(server, context.kernel);
}

}  // namespace

extern const Protocol kAdminProtocol{.start = StartAdmin};

}  // namespace cairn::server
