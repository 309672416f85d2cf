// Tells the cluster that the backup is up to date, so that `cairn doctor` can warn when it no longer is.
#include <unistd.h>

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/cli/backup/backup_run.h"
#include "client/terminal/text.h"
#include "storage/recovery/replaced_clusters.h"

namespace cairn::client {
namespace {

std::string PlaceOfBackup(const std::string& folder) {
  std::array<char, 256> host{};
  gethostname(host.data(), host.size() - 1);
  return FitPlaceOfBackup(absl::StrCat(host.data(), ":", folder));
}

void AddReplacedClusters(const std::string& folder, v1::ReportBackupRequest* request) {
  constexpr int kMost = 16;
  const absl::StatusOr<std::vector<storage::ReplacedCluster>> clusters =
      storage::ListReplacedClusters(folder);
  if (!clusters.ok()) return;
  request->clear_replaced_at();
  for (const storage::ReplacedCluster& cluster : *clusters) {
    if (request->replaced_at_size() < kMost)
      request->add_replaced_at(
          absl::StrCat(storage::FormatMoment(cluster.last_time), " (revision ", cluster.last_revision, ")"));
  }
}

}  // namespace

std::string FitPlaceOfBackup(const std::string& text) {
  constexpr size_t kMaxBytes = 256;
  std::string place = text.substr(0, kMaxBytes);
  while (Printable(place).size() > kMaxBytes) place.pop_back();
  return Printable(place);
}

absl::StatusOr<v1::ReportBackupResponse> SendReport(Client& client, const v1::ReportBackupRequest& request) {
  v1::ReportBackupResponse response;
  absl::Status status =
      client.Run(CallKind::kRepeatableWrite, [&](grpc::ClientContext& context, const Endpoint& endpoint) {
        return endpoint.admin().ReportBackup(&context, request, &response);
      });
  if (!status.ok()) return status;
  return response;
}

void SendReports(BackupRun& run, absl::Duration warn_after) {
  const std::unique_ptr<Client> client = run.NewClient();
  v1::ReportBackupRequest request;
  request.set_id(run.folder().id());
  request.set_place(PlaceOfBackup(run.folder().name()));
  request.set_warn_after_s(absl::ToInt64Seconds(warn_after));
  Trouble trouble(run, "report to cairn doctor");
  absl::Duration reported = -absl::InfiniteDuration();
  bool is_known = false;
  while (run.Sleep(absl::Milliseconds(200))) {
    const absl::Duration up_to_date_at = run.copied().up_to_date_at;
    if (!run.is_restorable() || up_to_date_at <= reported) continue;
    reported = up_to_date_at;
    const bool had_replaced = !request.replaced_at().empty();
    AddReplacedClusters(run.folder().path(), &request);
    absl::Status status = SendReport(*client, request).status();
    // The members keep the replaced clusters only in memory, and doctor may reach only one member.
    const size_t members = had_replaced || !request.replaced_at().empty() ? client->endpoints().size() : 1;
    for (size_t told = 1; told < members && status.ok() && !run.stopping(); ++told) {
      client->endpoints().MoveOnFrom(client->endpoints().current());
      status = SendReport(*client, request).status();
    }
    trouble.Set(status);
    if (status.ok() && !std::exchange(is_known, true)) {
      run.Note(absl::StrCat("the backup is up to date; cairn doctor warns if it stops for ",
                            absl::FormatDuration(warn_after)));
    }
    run.Sleep(std::min(warn_after / 6, absl::Seconds(10)));
  }
}

}  // namespace cairn::client
