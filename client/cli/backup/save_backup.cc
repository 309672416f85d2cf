#include "client/cli/backup/save_backup.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "client/cli/backup/snapshot_file.h"
#include "client/error.h"
#include "client/terminal/progress.h"
#include "client/terminal/text.h"
#include "storage/recovery/backup_file.h"
#include "storage/recovery/bolt_reader.h"
#include "storage/recovery/etcd_schema.h"

namespace cairn::client {

namespace {

// Returns 0 unless the file is a sound backup.
int64_t RevisionOfBackup(const std::string& path, Progress& progress) {
  const storage::Progress show = [&progress](uint64_t done, uint64_t total) {
    progress.Bytes("comparing", done, total);
  };
  if (storage::BeginsLikeBackup(path)) {
    const absl::StatusOr<storage::BackupInfo> info = storage::ExtractBackup(path, "", show);
    return info.ok() ? info->manifest.revision.value() : 0;
  }
  const absl::StatusOr<std::unique_ptr<storage::BoltFile>> file = storage::BoltFile::Open(path, show);
  if (!file.ok()) return 0;
  int64_t revision = 0;
  for (storage::BoltCursor rows = (*file)->Rows(storage::etcd::kKeyBucket); rows.Next();) {
    if (const auto key = storage::etcd::DecodeRevisionKey(rows.key())) revision = key->position.main.value();
  }
  return revision;
}

// A cluster that has lost its data begins again at revision 1.
absl::Status CheckIsNotOlder(const std::string& saved, const std::string& replaced, Progress& progress) {
  const int64_t old_revision = RevisionOfBackup(replaced, progress);
  const int64_t revision =
      old_revision > 1 ? std::max<int64_t>(RevisionOfBackup(saved, progress), 1) : old_revision;
  if (revision >= old_revision) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(replaced, " is not replaced, because it has revision ",
                                                    old_revision, " and the cluster only ", revision,
                                                    ". The cluster may have lost its data. Name another "
                                                    "file, or run cairn snapshot save with --replace-newer"));
}

}  // namespace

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
  progress.Text("waiting for the snapshot");
  absl::Status received = client.Snapshot(take);
  if (IsNoLeader(received) && !options.needs_leader) {
    progress.Clear();
    session.Note("no member that answers knows a leader: the newest writes may be missing in this backup");
    received = client.Snapshot(take, /*needs_leader=*/false);
  }
  if (!received.ok()) return received;
  if (remaining != 0) {
    return absl::UnavailableError(
        absl::StrCat("the member ended the snapshot ", remaining, " bytes before its end; nothing was kept"));
  }
  absl::StatusOr<std::string> sum = file.Finish(
      [&](uint64_t done, uint64_t total) { progress.Bytes("verifying", done, total); },
      [&](const std::string& part) {
        return options.replace_newer ? absl::OkStatus() : CheckIsNotOlder(part, options.file, progress);
      });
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
