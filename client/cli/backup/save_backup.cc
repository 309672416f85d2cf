#include "client/cli/backup/save_backup.h"

#include <unistd.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "client/cli/backup/snapshot_file.h"
#include "client/error.h"
#include "client/terminal/progress.h"
#include "client/terminal/text.h"

namespace cairn::client {

absl::StatusOr<SavedBackup> SaveBackup(Session& session, Client& client, const BackupOptions& options) {
  SnapshotFile file(options.file);
  if (absl::Status place = file.CheckPlace(); !place.ok()) return place;
  if (access(options.file.c_str(), F_OK) == 0) {
    absl::Status confirmed =
        session.Confirm(absl::StrCat(options.file, " exists and will be replaced"), options.replace);
    if (!confirmed.ok()) return confirmed;
  }
  if (absl::Status created = file.Create(); !created.ok()) return created;

  const absl::Time begun = absl::Now();
  Progress progress(session.progress());
  SavedBackup backup;
  uint64_t remaining = 0;
  const Client::OnSnapshotPart take = [&](const etcdserverpb::SnapshotResponse& part) {
    if (file.bytes() == 0) {
      backup.header = part.header();
      backup.version = part.version();
    }
    remaining = part.remaining_bytes();
    absl::Status written = file.Append(part.blob());
    progress.Bytes("receiving", file.bytes(), file.bytes() + remaining);
    return written;
  };
  absl::Status received = client.Snapshot(take);
  if (IsNoLeader(received) && !options.needs_leader) {
    session.Note("no member that answers knows a leader: the newest writes may be missing in this backup");
    received = client.Snapshot(take, /*needs_leader=*/false);
  }
  if (!received.ok()) return received;
  if (remaining != 0) {
    return absl::UnavailableError(
        absl::StrCat("the member ended the snapshot ", remaining, " bytes before its end; nothing was kept"));
  }
  absl::StatusOr<std::string> sum =
      file.Finish([&](uint64_t done, uint64_t total) { progress.Bytes("verifying", done, total); });
  if (!sum.ok()) return sum.status();
  backup.file = options.file;
  backup.bytes = file.bytes();
  backup.sha256 = *std::move(sum);
  backup.took = absl::Now() - begun;
  return backup;
}

Json BackupToJson(const SavedBackup& backup) {
  Json json = {{"file", backup.file},
               {"bytes", backup.bytes},
               {"sha256", backup.sha256},
               {"took_ms", absl::ToDoubleMilliseconds(backup.took)}};
  if (backup.header.member_id() != 0) json["header"] = ToJson(backup.header);
  if (!backup.version.empty()) json["version"] = backup.version;
  return json;
}

std::string DescribeBackup(const SavedBackup& backup) {
  return absl::StrCat("saved ", backup.file, ": ", FormatBytes(static_cast<int64_t>(backup.bytes)), " in ",
                      FormatElapsed(backup.took), ", verified (sha256 ", backup.sha256, ")");
}

}  // namespace cairn::client
