// Tells the cluster that the backup is up to date, so that `cairn doctor` can warn when it no longer is.
#include <unistd.h>

#include <algorithm>
#include <array>
#include <string>

#include "absl/strings/str_cat.h"
#include "client/cli/backup/backup_run.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

// Returns "host:/folder" as UTF-8, within the limit of ReportBackupRequest.
std::string PlaceOfBackup(const std::string& folder) {
  constexpr size_t kMaxBytes = 256;
  std::array<char, kMaxBytes> host{};
  gethostname(host.data(), host.size() - 1);
  std::string place = absl::StrCat(host.data(), ":", folder).substr(0, kMaxBytes);
  while (Printable(place).size() > kMaxBytes) place.pop_back();
  return Printable(place);
}

}  // namespace

void SendReports(BackupRun& run, absl::Duration warn_after) {
  const std::unique_ptr<Client> client = run.NewClient();
  v1::ReportBackupRequest request;
  request.set_id(run.folder().id());
  request.set_place(PlaceOfBackup(run.folder().path()));
  request.set_warn_after_s(absl::ToInt64Seconds(warn_after));
  Trouble trouble(run, "report to cairn doctor");
  absl::Duration reported = -absl::InfiniteDuration();
  bool is_known = false;
  while (run.Sleep(absl::Milliseconds(200))) {
    const absl::Duration up_to_date_at = run.copied().up_to_date_at;
    if (!run.is_restorable() || up_to_date_at <= reported) continue;
    reported = up_to_date_at;
    const absl::Status status =
        client->Run(CallKind::kRepeatableWrite, [&](grpc::ClientContext& context, const Endpoint& endpoint) {
          v1::ReportBackupResponse response;
          return endpoint.admin().ReportBackup(&context, request, &response);
        });
    trouble.Set(status);
    if (status.ok() && !std::exchange(is_known, true)) {
      run.Note(absl::StrCat("the backup is up to date; cairn doctor warns if it stops for ",
                            absl::FormatDuration(warn_after)));
    }
    run.Sleep(std::min(warn_after / 6, absl::Seconds(10)));
  }
}

}  // namespace cairn::client
