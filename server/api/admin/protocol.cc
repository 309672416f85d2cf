// cairn.v1.Admin and cairn.v1.Overview.
#include "server/api/shared/protocol.h"

#include "absl/strings/str_cat.h"
#include "server/api/admin/admin_service.h"
#include "server/api/admin/backup_reports.h"
#include "server/api/admin/log_stream.h"
#include "server/api/admin/overview_service.h"
#include "server/api/admin/upgrade_service.h"
#include "server/api/admin/usage_lists.h"

namespace cairn::server {
namespace {

std::string LeaderSettingsOf(const Options& options) {
  const AutoCompaction& compaction = options.auto_compaction;
  std::string text = "no compaction";
  if (compaction.mode == AutoCompaction::Mode::kPeriodic)
    text = absl::StrCat("compaction after ", absl::FormatDuration(compaction.period));
  if (compaction.mode == AutoCompaction::Mode::kRevision)
    text = absl::StrCat("compaction after ", compaction.revisions, " revisions");
  for (const char* name : {"zookeeper-services-path", "consul-proxies"}) {
    const auto value = options.of_protocols.texts.find(name);
    if (value != options.of_protocols.texts.end() && !value->second.empty())
      absl::StrAppend(&text, " and --", name, " ", value->second);
  }
  return compaction.is_soft ? text + " (with a soft retention)" : text;
}

class AdminApi final : public Api {
 public:
  AdminApi(const ApiContext& context, rpc::Server& server)
      : log_streams_(RegisterLogStream(server, context.kernel, context.options.election_timeout)),
        backup_ages_(context.kernel, context.member),
        usage_lists_(server, context.kernel, context.queries, context.usage) {}

  void AddMetrics(MetricFamilies* out) const override { backup_ages_.AddMetrics(out); }
  void Stop() override { log_streams_->Stop(); }

 private:
  const std::unique_ptr<Api> log_streams_;
  BackupAges backup_ages_;
  UsageLists usage_lists_;
};

std::unique_ptr<Api> StartAdmin(const ApiContext& context, Listeners& listeners) {
  const auto replaced = std::make_shared<ReplacedClusters>();
  const auto judge_backups = [&context, replaced] {
    std::vector<v1::Finding> findings = JudgeBackups(context.kernel, context.member);
    replaced->Judge(context.kernel.loop().Now(), &findings);
    return findings;
  };
  const AdminOptions admin{.kernel = &context.kernel,
                           .random = &context.random,
                           .syncs = &context.syncs,
                           .name = context.options.name,
                           .data_dir = context.options.data_dir,
                           .election_timeout = context.options.election_timeout,
                           .security = context.security,
                           .registry = &context.registry,
                           .backups = judge_backups,
                           .leader_settings = LeaderSettingsOf(context.options),
                           .config = &context.config,
                           .compaction = context.options.auto_compaction,
                           .usage = &context.usage,
                           .add_findings = context.add_findings};
  rpc::Server& server = listeners.grpc();
  RegisterAdminService(server, admin);
  RegisterOverviewService(
      server, admin, context.queries,
      RegisterUpgradeService(server, context.kernel, context.queries, context.upgrades),
      [&listeners] { return RequestTotals{listeners.Requests(), listeners.RequestTimes()}; });
  RegisterBackupReports(server, context.kernel, replaced);
  return std::make_unique<AdminApi>(context, server);
}

}  // namespace

extern const Protocol kAdminProtocol{.start = StartAdmin};

}  // namespace cairn::server
