#include <unistd.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/offline/commands.h"
#include "client/offline/etcd_status.h"
#include "client/offline/etcdutl_options.h"
#include "client/offline/folder_commands.h"
#include "client/offline/operator_input.h"
#include "client/offline/plan.h"
#include "client/offline/secret_keys_note.h"
#include "client/terminal/progress.h"
#include "client/terminal/runs.h"
#include "client/terminal/table.h"
#include "client/terminal/text.h"
#include "storage/recovery/restore.h"

namespace cairn::client {
namespace {

struct StatusArguments {
  std::string file;
  std::string scratch;
  const CLI::App* command = nullptr;
};

struct RestoreArguments {
  std::string file;
  PointArguments point;
  PlanArguments plan;
  EtcdutlOptions etcdutl;
};

std::string ScratchOf(const StatusArguments& arguments) {
  return arguments.scratch.empty() ? absl::StrCat(arguments.file, ".", getpid(), ".scratch")
                                   : absl::StrCat(arguments.scratch, "/cairn-", getpid(), ".scratch");
}

std::string SumOf(const storage::BackupInfo& info) { return absl::BytesToHexString(info.sha256); }

Json MemberRecordJson(const internal::MemberRecord& member) {
  return {{"id", FormatId(member.member_id())},
          {"name", member.name()},
          {"peer_urls", std::vector<std::string>(member.peer_urls().begin(), member.peer_urls().end())},
          {"is_learner", member.learner()},
          {"is_observer", member.observer()}};
}

int Status(Session& session, const StatusArguments& arguments) {
  if (IsFolder(arguments.file)) return ShowBackupFolder(session, arguments.file);
  if (absl::Status plain = RefuseCompressed(arguments.file); !plain.ok()) return session.Fail(plain);
  const std::string write_out = WriteOutOf(*arguments.command);
  if (storage::IsEtcdSnapshot(arguments.file)) return ShowEtcdSnapshot(session, arguments.file, write_out);
  absl::StatusOr<storage::BackupContents> contents;
  {
    Progress progress(session.progress());
    contents = storage::InspectBackup(
        arguments.file, ScratchOf(arguments),
        [&](uint64_t done, uint64_t total) { progress.Bytes("reading", done, total); });
  }
  if (!contents.ok()) return session.Fail(contents.status());
  const std::vector<std::string> secret_keys = NoteSecretKeys(session, contents->secret_keys);
  if (!write_out.empty()) return ShowAsEtcdutl(session, *contents, write_out);
  const storage::SnapshotManifest& manifest = contents->info.manifest;
  if (session.json()) {
    Json members = Json::array();
    for (const internal::MemberRecord& member : contents->members) {
      if (!member.removed()) members.push_back(MemberRecordJson(member));
    }
    session.PrintJson({{"file", arguments.file},
                       {"bytes", contents->info.bytes},
                       {"sha256", SumOf(contents->info)},
                       {"cluster_id", FormatId(manifest.cluster_id)},
                       {"revision", manifest.revision.value()},
                       {"compact_revision", manifest.compact_revision.value()},
                       {"index", manifest.meta.index.value()},
                       {"term", manifest.meta.term.value()},
                       {"state_hash", FormatId(manifest.state_hash)},
                       {"keys", contents->keys},
                       {"feature_level", storage::NumberOf(manifest.level)},
                       {"secret_keys", secret_keys},
                       {"members", std::move(members)}});
    return kExitOk;
  }
  session.out() << arguments.file << " is whole: " << FormatBytes(static_cast<int64_t>(contents->info.bytes))
                << ", sha256 " << SumOf(contents->info) << "\n"
                << "Feature level " << storage::NumberOf(manifest.level) << "\n\n";
  std::vector<std::string> names;
  for (const internal::MemberRecord& member : contents->members) {
    if (!member.removed()) names.push_back(Printable(member.name()));
  }
  Table facts({">KEYS", ">REVISION", ">COMPACTED", ">LOG INDEX", ">TERM", "CLUSTER", "MEMBERS"});
  facts.Add({absl::StrCat(contents->keys), absl::StrCat(manifest.revision.value()),
             absl::StrCat(manifest.compact_revision.value()), absl::StrCat(manifest.meta.index.value()),
             absl::StrCat(manifest.meta.term.value()), FormatId(manifest.cluster_id),
             absl::StrJoin(names, " ")});
  facts.Print(session.out());
  return kExitOk;
}

int Restore(Session& session, const RestoreArguments& given) {
  RestoreArguments arguments = given;
  const absl::StatusOr<storage::RestorePlan> plan = arguments.etcdutl.ToPlan(session, &arguments.plan);
  if (!plan.ok()) return session.FailUsage(plan.status());
  if (IsFolder(arguments.file) || arguments.point.given())
    return RestoreBackupFolder(session, arguments.file, arguments.point, arguments.plan, *plan);
  if (absl::Status plain = RefuseCompressed(arguments.file); !plain.ok()) return session.Fail(plain);
  absl::StatusOr<storage::Restored> restored;
  {
    Progress progress(session.progress());
    restored = storage::RestoreBackup(
        arguments.file, arguments.plan.data_dir, *plan,
        [&](uint64_t done, uint64_t total) { progress.Bytes("restoring", done, total); });
  }
  if (!restored.ok()) return session.Fail(restored.status());
  PrintRestored(session, arguments.plan, "the same backup", *restored);
  return kExitOk;
}

}  // namespace

void AddBackupCommands(CLI::App& snapshot, Action* action) {
  auto status_arguments = std::make_shared<StatusArguments>();
  CLI::App* status = snapshot.add_subcommand("status", "Show what a backup holds, and that it is whole");
  status->footer(
      "Reads the whole file, which is a backup of cairn or a snapshot of etcd. For cairn's form, it opens\n"
      "a temporary copy beside the file, or where --scratch says. -w prints the fields of etcdutl.\n\n"
      "Examples:\n  cairn snapshot status backup.db\n  cairn snapshot status etcd.db -w table");
  status_arguments->command = status;
  status->add_option("file", status_arguments->file, "The backup, or the folder of cairn backup run")
      ->required();
  status->add_option("--scratch", status_arguments->scratch, "A folder with as much room as the file takes")
      ->check(CLI::ExistingDirectory);
  Runs(status, action, status_arguments, Status);

  auto restore_arguments = std::make_shared<RestoreArguments>();
  CLI::App* restore = snapshot.add_subcommand(
      "restore", "Make a member's data directory from a backup, or from a snapshot of etcd");
  restore->footer(
      "The new cluster has the keys, leases, users and roles of the backup. It has other ids and other "
      "members, and\nclients must log in again. --without-auth drops the users and roles.\nRevisions go on "
      "far above the backup's, so that no client sees one twice, and watches "
      "of old clients are\ncancelled, so that they read anew. Run it once for each member, with the same "
      "file, --initial-cluster and --restored-at.\n\n"
      "Examples:\n"
      "  cairn snapshot restore backup.db --data-dir m1.cairn --name m1 --initial-cluster "
      "m1=http://10.0.0.1:2380\n"
      "  cairn snapshot restore backup.db --data-dir m2.cairn --name m2 \\\n"
      "    --initial-cluster m1=http://10.0.0.1:2380,m2=http://10.0.0.2:2380,m3=http://10.0.0.3:2380 \\\n"
      "    --restored-at 2027-01-31T12:00:00Z");
  restore->add_option("file", restore_arguments->file, "The backup, or the folder of cairn backup run")
      ->required();
  restore_arguments->point.AddTo(*restore);
  restore_arguments->plan.AddTo(*restore, /*required=*/false);
  restore_arguments->etcdutl.AddTo(*restore);
  Runs(restore, action, restore_arguments, Restore);
}

}  // namespace cairn::client
