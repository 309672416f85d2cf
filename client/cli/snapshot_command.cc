#include <unistd.h>

#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "client/cli/commands.h"
#include "client/cli/snapshot_file.h"
#include "client/offline/commands.h"
#include "client/terminal/progress.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

struct SaveArguments {
  std::string file;
  bool yes = false;
};

int Save(Session& session, const SaveArguments& arguments) {
  SnapshotFile file(arguments.file);
  if (absl::Status place = file.CheckPlace(); !place.ok()) return session.Fail(place);
  if (access(arguments.file.c_str(), F_OK) == 0) {
    const absl::Status confirmed =
        session.Confirm(absl::StrCat(arguments.file, " exists and will be replaced"), arguments.yes);
    if (!confirmed.ok()) return session.Fail(confirmed);
  }
  if (absl::Status created = file.Create(); !created.ok()) return session.Fail(created);

  const absl::Time begun = absl::Now();
  Progress progress(session.progress());
  etcdserverpb::ResponseHeader header;
  std::string version;
  uint64_t remaining = 0;
  const Client::OnSnapshotPart take = [&](const etcdserverpb::SnapshotResponse& part) {
    if (file.bytes() == 0) {
      header = part.header();
      version = part.version();
    }
    remaining = part.remaining_bytes();
    absl::Status written = file.Append(part.blob());
    progress.Bytes("receiving", file.bytes(), file.bytes() + remaining);
    return written;
  };
  absl::Status received = session.client().Snapshot(take);
  if (IsNoLeader(received)) {
    session.Note("no member that answers knows a leader: the newest writes may be missing in this backup");
    received = session.client().Snapshot(take, /*needs_leader=*/false);
  }
  if (!received.ok()) return session.Fail(received);
  if (remaining != 0) {
    return session.Fail(absl::UnavailableError(absl::StrCat("the member ended the snapshot ", remaining,
                                                            " bytes before its end; nothing was kept")));
  }
  const absl::StatusOr<std::string> sum =
      file.Finish([&](uint64_t done, uint64_t total) { progress.Bytes("verifying", done, total); });
  if (!sum.ok()) return session.Fail(sum.status());
  const absl::Duration took = absl::Now() - begun;

  if (session.json()) {
    Json json = {{"file", arguments.file},
                 {"bytes", file.bytes()},
                 {"sha256", *sum},
                 {"took_ms", absl::ToDoubleMilliseconds(took)}};
    if (header.member_id() != 0) json["header"] = ToJson(header);
    if (!version.empty()) json["version"] = version;
    session.PrintJson(json);
  } else {
    session.out() << "saved " << arguments.file << ": " << FormatBytes(static_cast<int64_t>(file.bytes()))
                  << " in " << FormatElapsed(took) << ", verified (sha256 " << *sum << ")\n";
  }
  return kExitOk;
}

}  // namespace

void AddSnapshotCommands(CLI::App& app, Action* action) {
  CLI::App* snapshot = app.add_subcommand("snapshot", "Backups of the whole store");
  snapshot->footer(
      "Examples:\n"
      "  cairn snapshot save backup.db\n"
      "  cairn snapshot status backup.db\n"
      "  cairn snapshot restore backup.db --data-dir m1.cairn --name m1 --initial-cluster "
      "m1=http://10.0.0.1:2380");
  snapshot->require_subcommand(1);

  auto arguments = std::make_shared<SaveArguments>();
  CLI::App* save = snapshot->add_subcommand("save", "Write a backup of the running cluster into a file");
  save->footer(
      "From the first member that answers and knows a leader, while everything goes on; without a leader "
      "from any, and it\nsays so. The file gets its name when all of it is there, synced and verified; until "
      "then it is FILE.part. It holds\nall keys, leases, members and the history that is kept.\n\n"
      "Examples:\n"
      "  cairn snapshot save backup.db\n"
      "  cairn --endpoints 10.0.0.2:2379 snapshot save --yes /backup/cairn.db    from this member, in the "
      "place of the last");
  save->add_option("file", arguments->file, "Where to write it")->required();
  save->add_flag("--yes", arguments->yes, "Replace the file without asking");
  Runs(save, action, arguments, Save);
  AddBackupCommands(*snapshot, action);
}

}  // namespace cairn::client
