// cairn backup run, end, forget
#include <algorithm>
#include <atomic>
#include <csignal>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/cli/backup/backup_run.h"
#include "client/cli/backup/commands.h"
#include "client/offline/folder_commands.h"
#include "client/terminal/queued_output.h"
#include "client/terminal/runs.h"
#include "client/terminal/stop_signals.h"
#include "client/terminal/text.h"
#include "common/held_directory.h"
#include "storage/recovery/replaced_clusters.h"

namespace cairn::client {
namespace {

struct BackupRunArguments {
  std::string folder;
  std::string keep = "7d";
  std::string base_every = "1d";
  std::string warn_after = "1m";
};

struct BackupEndArguments {
  std::string backup;
};

struct BackupForgetArguments {
  std::string folder;
  bool yes = false;
};

int RunContinuousBackup(Session& session, const BackupRunArguments& arguments) {
  const auto keep = ParseBackupPeriod("--keep", arguments.keep, absl::Seconds(1), kLongestBackupDays);
  const auto base_every =
      ParseBackupPeriod("--base-every", arguments.base_every, absl::Seconds(1), kLongestBackupDays);
  const auto warn_after = ParseBackupPeriod("--warn-after", arguments.warn_after, absl::Seconds(2), 1);
  for (const absl::Status& status : {keep.status(), base_every.status(), warn_after.status()}) {
    if (!status.ok()) return session.FailUsage(status);
  }
  const absl::StatusOr<storage::BackupFolder> folder =
      storage::BackupFolder::Open(arguments.folder, /*create=*/true);
  if (!folder.ok()) return session.Fail(folder.status());

  std::atomic<bool>& stop = StopOnSignals();
  // A closed terminal must not end a backup, and systemd would not restart one that SIGHUP has ended.
  std::signal(SIGHUP, SIG_IGN);
  const QueuedOutput log(session.err());
  BackupRun run(session, *folder, *keep, stop);
  // Files are removed base by base, so a short --keep needs frequent bases.
  std::thread bases([&] { KeepBases(run, std::min(*base_every, *keep)); });
  std::thread reports([&] { SendReports(run, *warn_after); });
  const absl::Status end = CopyLog(run);
  stop = true;
  bases.join();
  reports.join();
  if (!end.ok()) return session.Fail(WithRealPaths(end));
  session.Note("the backup has stopped; if it will not run again, run cairn backup end " + folder->name());
  return kExitOk;
}

absl::StatusOr<uint64_t> IdOfBackup(const std::string& backup) {
  if (IsFolder(backup)) {
    // A backup that still runs would report itself again.
    const absl::StatusOr<storage::BackupFolder> folder =
        storage::BackupFolder::Open(backup, /*create=*/false);
    if (!folder.ok()) return folder.status();
    return folder->id();
  }
  absl::StatusOr<uint64_t> id = ParseId(backup);
  if (id.ok()) return id;
  return absl::InvalidArgumentError(absl::StrCat(
      Quoted(backup), " is neither a folder nor an id: cairn doctor prints the id of a stopped backup"));
}

int EndContinuousBackup(Session& session, const BackupEndArguments& arguments) {
  const absl::StatusOr<uint64_t> id = IdOfBackup(arguments.backup);
  if (!id.ok())
    return absl::IsInvalidArgument(id.status()) ? session.FailUsage(id.status()) : session.Fail(id.status());
  v1::EndBackupRequest request;
  request.set_id(*id);
  v1::EndBackupResponse response;
  const absl::Status status =
      session.client().Run(CallKind::kWrite, [&](grpc::ClientContext& context, const Endpoint& endpoint) {
        return endpoint.admin().EndBackup(&context, request, &response);
      });
  if (!status.ok()) return session.FailOrNo(status);
  if (session.json()) {
    session.PrintJson({{"id", FormatId(*id)}, {"place", response.place()}});
  } else {
    session.out() << "ended the backup in " << Printable(response.place()) << "; its files stay\n";
  }
  return kExitOk;
}

int ForgetReplacedClusters(Session& session, const BackupForgetArguments& arguments) {
  const HeldDirectory folder(arguments.folder);
  const absl::StatusOr<std::vector<storage::ReplacedCluster>> clusters =
      storage::ListReplacedClusters(folder.path());
  if (!clusters.ok()) return session.Fail(WithRealPaths(clusters.status()));
  std::vector<std::string> times;
  for (const storage::ReplacedCluster& cluster : *clusters)
    times.push_back(storage::FormatMoment(cluster.last_time));
  const std::string what = absl::StrCat("the replaced clusters that ended at ", absl::StrJoin(times, ", "));
  if (!times.empty()) {
    const absl::Status confirmed =
        session.Confirm(absl::StrCat("the backup will delete ", what, " after --keep"), arguments.yes);
    if (!confirmed.ok()) return session.Fail(confirmed);
  }
  for (const storage::ReplacedCluster& cluster : *clusters) {
    if (absl::Status status = storage::ForgetReplacedCluster(cluster); !status.ok())
      return session.Fail(status);
  }
  if (session.json()) {
    session.PrintJson({{"forgotten", times}});
  } else {
    session.out() << (times.empty() ? "the backup keeps no replaced cluster"
                                    : "--keep now applies to " + what)
                  << '\n';
  }
  return kExitOk;
}

}  // namespace

absl::StatusOr<absl::Duration> ParseBackupPeriod(const char* option, const std::string& text,
                                                 absl::Duration least, int most_days) {
  const absl::Duration time = PeriodOrZero(text);
  if (time >= least && time <= absl::Hours(24) * most_days) return time;
  return absl::InvalidArgumentError(absl::StrCat(option, " ", Quoted(text), " is not a time from ",
                                                 absl::FormatDuration(least), " to ", most_days,
                                                 "d: write it like 30m, 12h or 1d"));
}

void AddContinuousBackupCommands(CLI::App& app, Action* action) {
  CLI::App* backup = app.add_subcommand("backup", "A continuous backup, which restores any past second");
  backup->footer(
      "Examples:\n"
      "  cairn backup run /backup/cairn --keep 7d\n"
      "  cairn snapshot status /backup/cairn\n"
      "  cairn snapshot restore /backup/cairn --until 2027-01-31T12:00:00Z \\\n"
      "    --data-dir m1.cairn --name m1 --initial-cluster m1=http://10.0.0.1:2380");
  backup->require_subcommand(1);

  auto run_arguments = std::make_shared<BackupRunArguments>();
  CLI::App* run = backup->add_subcommand("run", "Copy every change into a folder, until ended");
  run->footer(
      "Saves a base, which is a backup of the whole store, and then the cluster's log once a second.\n"
      "Continues where it stopped. Needs the right cluster backup. List all members in --endpoints, so that\n"
      "the backup outlives each of them. cairn snapshot status and cairn snapshot restore read the "
      "folder.\n\n"
      "Example:\n"
      "  cairn backup run /backup/cairn --keep 7d");
  run->add_option("folder", run_arguments->folder, "Where to keep the backup; created if missing")
      ->required();
  run->add_option("--keep", run_arguments->keep, "How far back a restore can go; older files are removed")
      ->capture_default_str();
  run->add_option("--base-every", run_arguments->base_every, "Time between two bases; at most --keep")
      ->capture_default_str();
  run->add_option("--warn-after", run_arguments->warn_after,
                  "cairn doctor warns if the backup stops for so long")
      ->capture_default_str();
  Runs(run, action, run_arguments, RunContinuousBackup);

  AddBackupCopyCommand(*backup, action);

  auto end_arguments = std::make_shared<BackupEndArguments>();
  CLI::App* end = backup->add_subcommand("end", "Tell the cluster that a backup was stopped on purpose");
  end->footer(
      "cairn doctor then no longer warns of the backup. The files stay. Needs the right cluster backup.\n\n"
      "Examples:\n"
      "  cairn backup end /backup/cairn\n"
      "  cairn backup end 5f3c9a1e7b2d4c68      with the id that cairn doctor prints");
  end->add_option("backup", end_arguments->backup, "The backup's folder or id")->required();
  Runs(end, action, end_arguments, EndContinuousBackup);

  auto forget_arguments = std::make_shared<BackupForgetArguments>();
  CLI::App* forget = backup->add_subcommand("forget", "Let the last state of replaced clusters expire");
  forget->footer(
      "When another cluster answers, for example an empty one after all disks were lost, the backup keeps "
      "the\n"
      "last state of the old one. This command ends that. The backup may run meanwhile.\n\n"
      "Example:\n"
      "  cairn backup forget /backup/cairn");
  forget->add_option("folder", forget_arguments->folder, "The folder of cairn backup run")->required();
  forget->add_flag("--yes", forget_arguments->yes, "Do not ask");
  Runs(forget, action, forget_arguments, ForgetReplacedClusters);
}

}  // namespace cairn::client
